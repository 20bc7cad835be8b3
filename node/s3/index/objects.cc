#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/s3_limits.h"
#include "node/s3/index/serve.h"

namespace coterie::s3 {
namespace {

std::vector<Part> parts_of(Index& index, const Object& object) {
  if (object.stamp.parts == 0) return {{1, object.stamp, object.upload, object.checksum}};
  return index.get<std::vector<Part>>(Kind::contents, object.upload).value_or(std::vector<Part>());
}

/// Frees the data of an object, but leaves its record.
void release(Index& index, const Object& object) {
  Sizes& sizes = index.head().sizes;
  sizes.objects -= 1;
  sizes.bytes -= object.stamp.bytes;
  if (!object.is_inline) {
    Extents uploads;
    for (Part& part : parts_of(index, object)) {
      uploads.push_back({.upload = std::move(part.upload), .bytes = part.stamp.bytes});
    }
    index.discard(uploads);
  }
  if (object.is_inline || object.stamp.parts != 0) index.remove(Kind::contents, object.upload);
}

void select_range(const Range& range, Found& found) {
  const std::uint64_t size = found.bytes;
  found.is_partial = true;
  found.offset =
      std::min(range.first.value_or(size - std::min(size, range.last.value_or(0))), size);
  const bool has_end = range.first && range.last && *range.last < size;
  found.bytes = std::max(has_end ? *range.last + 1 : size, found.offset) - found.offset;
}

Extents extents_of(const std::vector<Part>& parts, const Found& found) {
  Extents out;
  std::uint64_t begin = 0;
  for (const Part& part : parts) {
    const std::uint64_t from = std::max(begin, found.offset);
    const std::uint64_t to = std::min(begin + part.stamp.bytes, found.offset + found.bytes);
    if (from < to) out.push_back({part.upload, from - begin, to - from});
    begin += part.stamp.bytes;
  }
  return out;
}

/// Returns the first text that sorts behind all names with this prefix. Names are UTF-8, which has
/// no byte 0xff.
Bytes behind_prefix(BytesView prefix) {
  return Bytes(prefix) + '\xff';
}

}  // namespace

Outcome<void> check_visibility(Index& index, Visibility visibility) {
  if (visibility != Visibility::shown || index.head().is_public) return {};
  return refusal(Fault::not_implemented,
                 "an object can be public only in a bucket with the ACL public-read");
}

Stored replace_object(Index& index, BytesView name, const std::optional<Object>& former,
                      Object object) {
  if (former) release(index, *former);
  object.stamp.modified_ms = index.now_ms();
  index.put(Kind::object, name, object);
  Sizes& sizes = index.head().sizes;
  sizes.objects += 1;
  sizes.bytes += object.stamp.bytes;
  return {object.stamp, object.checksum, expiry_of(index, name, object)};
}

void remove_object(Index& index, BytesView name, const Object& object) {
  release(index, object);
  index.remove(Kind::object, name);
}

Outcome<Stored> serve(Index& index, const Commit& call) {
  const auto former = index.get<Object>(Kind::object, call.name);
  if (auto fine = check_conditions(call.conditions, former); !fine)
    return std::unexpected(fine.error());
  Object object = call.object;
  if (auto fine = check_visibility(index, object.attributes.visibility); !fine)
    return std::unexpected(fine.error());
  if (object.is_inline) {
    object.upload = index.new_id(hash64(call.name));
    index.put(Kind::contents, object.upload, call.data);
  } else if (auto kept = keep_upload(index, object.upload, object.stamp.bytes); !kept) {
    return std::unexpected(kept.error());
  }
  return replace_object(index, call.name, former, std::move(object));
}

Outcome<Found> serve(Index& index, const Read& call) {
  auto object = index.get<Object>(Kind::object, call.name);
  const bool is_hidden = object && object->attributes.visibility == Visibility::hidden;
  const bool is_public = index.head().is_public && !is_hidden;
  if (call.needs_public && !is_public) {
    if (!index.head().is_public) return refusal(Fault::access_denied);
    return refusal(Fault::access_denied,
                   "the object was stored with the ACL `private`; `aws s3api put-object-acl --acl "
                   "public-read` changes that");
  }
  if (!object) return refusal(Fault::no_such_key);
  Found found{.expiry = expiry_of(index, call.name, *object),
              .is_public = is_public,
              .bytes = object->stamp.bytes};
  std::vector<Part> parts;
  if (call.part != 0 || call.want != Read::Want::head) parts = parts_of(index, *object);
  if (call.part > parts.size()) return refusal(Fault::invalid_part, "the object has fewer parts");
  if (call.part != 0) {
    for (std::size_t i = 0; i + 1 < call.part; ++i) found.offset += parts[i].stamp.bytes;
    found.parts = {parts[call.part - 1]};
    found.bytes = found.parts.front().stamp.bytes;
    found.is_partial = found.bytes != 0;
  } else if (call.range && (call.if_range.empty() || call.if_range == object->stamp.etag() ||
                            call.if_range == http_date(object->stamp.modified_ms))) {
    select_range(*call.range, found);
  }
  if (call.want == Read::Want::parts) {
    found.parts = std::move(parts);
  } else if (call.want == Read::Want::bytes && object->is_inline) {
    const Bytes data = index.get<Bytes>(Kind::contents, object->upload).value_or("");
    found.data = data.substr(std::min<std::size_t>(found.offset, data.size()), found.bytes);
  } else if (call.want == Read::Want::bytes) {
    found.extents = extents_of(parts, found);
  }
  found.object = *std::move(object);
  return found;
}

Outcome<Stored> serve(Index& index, const Amend& call) {
  auto object = index.get<Object>(Kind::object, call.name);
  if (!object) return refusal(Fault::no_such_key);
  if (auto fine = check_conditions(call.conditions, object); !fine)
    return std::unexpected(fine.error());
  if (auto fine = check_visibility(index, call.visibility.value_or(Visibility::like_bucket)); !fine)
    return std::unexpected(fine.error());
  Attributes& attributes = object->attributes;
  if (call.headers) object->stamp.modified_ms = index.now_ms();
  attributes = {.headers = call.headers.value_or(attributes.headers),
                .tags = call.tags.value_or(attributes.tags),
                .visibility = call.visibility.value_or(attributes.visibility)};
  index.put(Kind::object, call.name, *object);
  return Stored{object->stamp, object->checksum, expiry_of(index, call.name, *object)};
}

Outcome<std::vector<Fault>> serve(Index& index, const Delete& call) {
  std::vector<Fault> faults;
  for (const auto& [name, conditions] : call.objects) {
    const auto object = index.get<Object>(Kind::object, name);
    const auto fine = object ? check_conditions(conditions, object) : Outcome<void>();
    if (object && fine) remove_object(index, name, *object);
    faults.push_back(fine ? Fault::none : fine.error().fault);
    if (index.is_full()) break;
  }
  return faults;
}

Outcome<Listing> serve(Index& index, const List& call) {
  if (call.needs_public && !index.head().is_public) return refusal(Fault::access_denied);
  const Kind kind = call.is_of_multiparts ? Kind::multipart : Kind::object;
  // Names have no zero bytes, so the name that follows `after` is at least `after` + "\1".
  const Bytes first = call.after_multipart.empty()
                          ? call.after + '\1'
                          : multipart_name(call.after, call.after_multipart) + '\0';
  Listing out;
  std::size_t position = index.seek(kind, std::max(first, call.prefix));
  while (const auto row = index.at(kind, position++)) {
    const auto [name, multipart] = cut_at(row->name, '\0');
    if (!name.starts_with(call.prefix) || call.most == 0) break;
    const std::size_t mark =
        call.delimiter.empty() ? BytesView::npos : name.find(call.delimiter, call.prefix.size());
    const bool is_prefix = mark != BytesView::npos;
    const BytesView shown = is_prefix ? name.substr(0, mark + call.delimiter.size()) : name;
    if (is_prefix) position = std::max(position, index.seek(kind, behind_prefix(shown)));
    if (is_prefix && shown <= call.after) continue;
    out.has_more = out.entries.size() == std::min(call.most, limits::s3_page);
    if (out.has_more) break;
    out.entries.push_back(is_prefix ? Listing::Entry{.name = Bytes(shown), .is_prefix = true}
                                    : Listing::Entry{Bytes(shown), index.decode<Stamp>(row->value),
                                                     Bytes(multipart)});
  }
  return out;
}

}  // namespace coterie::s3
