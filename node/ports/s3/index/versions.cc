#include "node/ports/s3/index/versions.h"

#include <algorithm>
#include <utility>

#include "node/ports/s3/index/locks.h"

namespace coterie::s3 {
namespace {

bool is_current(const Version& version) {
  return version.replaced_ms == 0 && !version.is_marker;
}

/// Takes a version out of the sizes. A current object keeps its record if `is_replaced` is true,
/// because the caller overwrites it.
void unlink(Index& index, BytesView name, const Object& object, bool is_replaced) {
  Sizes& sizes = index.head().sizes;
  if (is_current(object.version)) {
    if (!is_replaced) index.remove(Kind::object, name);
    sizes.objects -= 1;
    sizes.bytes -= object.stamp.bytes;
    if (object.attributes.visibility == Visibility::published) sizes.published_objects -= 1;
    return;
  }
  index.remove(Kind::version, version_name(name, object.version.number));
  if (!object.version.has_id) index.remove(Kind::null_number, name);
  sizes.old_versions -= 1;
  sizes.old_bytes -= object.stamp.bytes;
}

void release_data(Index& index, const Object& object) {
  if (object.version.is_marker) return;
  if (!object.is_inline) {
    Extents uploads;
    for (Part& part : parts_of(index, object)) {
      uploads.push_back({.upload = std::move(part.upload), .bytes = part.stamp.bytes});
    }
    index.discard(uploads);
  }
  if (object.is_inline || object.stamp.parts != 0) index.remove(Kind::contents, object.upload);
}

}  // namespace

Bytes version_name(BytesView name, std::uint64_t number) {
  Bytes out = Bytes(name) + '\0';
  ByteWriter(out).u64_sorted(~number);
  return out;
}

std::optional<Object> newest_old(Index& index, BytesView name) {
  if (index.head().sizes.old_versions == 0) return std::nullopt;
  const Bytes prefix = Bytes(name) + '\0';
  const auto row = index.at(Kind::version, index.seek(Kind::version, prefix));
  if (!row || !row->name.starts_with(prefix)) return std::nullopt;
  return index.decode<Object>(row->value);
}

std::optional<Object> find_version(Index& index, BytesView name,
                                   const std::optional<VersionId>& id) {
  auto current = index.get<Object>(Kind::object, name);
  if (current && (!id || current->version.id() == *id)) return current;
  if (!id) return newest_old(index, name);
  const auto number = *id == null_version ? index.get<std::uint64_t>(Kind::null_number, name) : id;
  auto old = number ? index.get<Object>(Kind::version, version_name(name, *number)) : std::nullopt;
  return old && old->version.id() == *id ? old : std::nullopt;
}

std::vector<Part> parts_of(Index& index, const Object& object) {
  if (object.stamp.parts == 0) return {{1, object.stamp, object.upload, object.checksum}};
  return index.get<std::vector<Part>>(Kind::contents, object.upload).value_or(std::vector<Part>());
}

void link_version(Index& index, BytesView name, const Object& object) {
  Sizes& sizes = index.head().sizes;
  if (is_current(object.version)) {
    index.put(Kind::object, name, object);
    sizes.objects += 1;
    sizes.bytes += object.stamp.bytes;
    if (object.attributes.visibility == Visibility::published) sizes.published_objects += 1;
    return;
  }
  index.put(Kind::version, version_name(name, object.version.number), object);
  if (!object.version.has_id) index.put(Kind::null_number, name, object.version.number);
  sizes.old_versions += 1;
  sizes.old_bytes += object.stamp.bytes;
}

void unlink_version(Index& index, BytesView name, const Object& object) {
  unlink(index, name, object, false);
}

void promote_version(Index& index, BytesView name) {
  auto newest = index.has(Kind::object, name) ? std::nullopt : newest_old(index, name);
  if (!newest || newest->version.replaced_ms == 0) return;
  unlink_version(index, name, *newest);
  newest->version.replaced_ms = 0;
  link_version(index, name, *newest);
}

void erase_version(Index& index, BytesView name, const Object& object) {
  release_data(index, object);
  unlink_version(index, name, object);
}

Version push_version(Index& index, BytesView name, const std::optional<Object>& former,
                     Object object) {
  Head& head = index.head();
  Version& version = object.version;
  const Versioning versioning = head.features.versioning;
  std::optional<Object> latest = former ? former : newest_old(index, name);
  const auto null = versioning == Versioning::suspended ? find_version(index, name, null_version)
                    : versioning == Versioning::never   ? former
                                                        : std::nullopt;
  // Only a restore can bring a locked version into a bucket whose versions are suspended.
  version.has_id = versioning == Versioning::enabled || (null && !check_unlocked(index, *null));
  if (null && !version.has_id) {
    release_data(index, *null);
    unlink(index, name, *null, !version.is_marker);
    if (latest && !latest->version.has_id) latest.reset();
  }
  if (latest) {
    unlink(index, name, *latest, !version.is_marker);
    latest->version.replaced_ms = std::max<std::uint64_t>(index.now_ms(), 1);
    link_version(index, name, *latest);
  }
  if (versioning != Versioning::never) {
    // Ids start from the bucket's creation time, so a new bucket with this name repeats none.
    version.number = head.last_version = std::max(head.last_version + 1, head.created_ms << 16);
  }
  object.stamp.modified_ms = index.now_ms();
  link_version(index, name, object);
  return version;
}

std::optional<VersionId> delete_current(Index& index, BytesView name,
                                        const std::optional<Object>& current) {
  if (index.head().features.versioning != Versioning::never) {
    return push_version(index, name, current, {.version = {.is_marker = true}}).id();
  }
  if (current) erase_version(index, name, *current);
  return std::nullopt;
}

}  // namespace coterie::s3
