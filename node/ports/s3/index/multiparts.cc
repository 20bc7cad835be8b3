#include <algorithm>
#include <utility>

#include "base/limits/s3_limits.h"
#include "node/ports/s3/index/locks.h"
#include "node/ports/s3/index/serve.h"

namespace coterie::s3 {
namespace {

Bytes part_name(BytesView multipart, std::uint32_t number) {
  Bytes name(multipart);
  ByteWriter(name).u32_sorted(number);
  return name;
}

std::vector<Part> stored_parts(Index& index, BytesView multipart, std::uint32_t first = 0,
                               std::size_t most = limits::s3_parts) {
  std::vector<Part> out;
  for (std::size_t i = index.seek(Kind::part, part_name(multipart, first)); out.size() < most;
       ++i) {
    const auto row = index.at(Kind::part, i);
    if (!row || !row->name.starts_with(multipart)) break;
    out.push_back(index.decode<Part>(row->value));
  }
  return out;
}

/// Removes a multipart upload and the records of all its `parts`. Those that are not `used` become
/// garbage. Both lists are sorted by number.
void end_multipart(Index& index, BytesView record_name, const std::vector<Part>& parts,
                   const std::vector<Part>& used) {
  Extents unused;
  for (const Part& part : parts) {
    index.head().sizes.unfinished_bytes -= part.stamp.bytes;
    if (std::ranges::binary_search(used, part.number, {}, &Part::number)) continue;
    unused.push_back({.upload = part.upload, .bytes = part.stamp.bytes});
  }
  index.discard(unused);
  const BytesView multipart = cut_at(record_name, '\0').second;
  index.draft().remove_range(sort_key(Kind::part, part_name(multipart, 0)),
                             sort_key(Kind::part, part_name(multipart, UINT32_MAX)));
  index.remove(Kind::multipart, record_name);
}

Outcome<std::vector<Part>> chosen_parts(const std::vector<Part>& stored,
                                        const std::vector<Part>& wanted) {
  if (std::ranges::adjacent_find(wanted, std::greater_equal(), &Part::number) != wanted.end()) {
    return refusal(Fault::invalid_part_order);
  }
  std::vector<Part> out;
  for (const Part& each : wanted) {
    const auto found = std::ranges::lower_bound(stored, each.number, {}, &Part::number);
    const bool has_checksum = each.checksum.algorithm != Algorithm::none;
    if (found == stored.end() || found->number != each.number ||
        found->stamp.md5 != each.stamp.md5 ||
        (has_checksum && found->checksum.digest != each.checksum.digest)) {
      return refusal(Fault::invalid_part, "part " + std::to_string(each.number) +
                                              " does not exist, or has another ETag or checksum");
    }
    if (!out.empty() && out.back().stamp.bytes < limits::s3_part_bytes_least) {
      return refusal(Fault::entity_too_small);
    }
    out.push_back(*found);
  }
  return out;
}

Checksum joined_checksum(Checksum kind, const std::vector<Part>& parts) {
  Hasher composite(kind.algorithm);
  CrcJoiner whole(kind.algorithm);
  for (const Part& part : parts) {
    if (part.checksum.algorithm != kind.algorithm) return {};
    kind.is_composite ? composite.add(part.checksum.digest)
                      : whole.add(part.checksum.digest, part.stamp.bytes);
  }
  kind.digest = kind.is_composite ? composite.finish() : whole.finish();
  return kind;
}

Outcome<Object> joined_object(const Complete& call, Multipart multipart,
                              const std::vector<Part>& parts) {
  if (multipart.checksum.algorithm == Algorithm::none && call.checksum) {
    multipart.checksum = *call.checksum;
  }
  Object object{.stamp = {.parts = static_cast<std::uint32_t>(parts.size())},
                .upload = call.multipart,
                .checksum = joined_checksum(multipart.checksum, parts),
                .attributes = std::move(multipart.attributes)};
  Hasher md5(Algorithm::md5);
  for (const Part& part : parts) {
    object.stamp.bytes += part.stamp.bytes;
    md5.add(part.stamp.md5);
  }
  object.stamp.md5 = md5.finish();
  if (object.stamp.bytes > limits::s3_object_bytes) {
    return refusal(Fault::entity_too_large, "an object may have 5 TiB");
  }
  if (call.bytes && *call.bytes != object.stamp.bytes) {
    return refusal(Fault::invalid_request, "the parts do not add up to x-amz-mp-object-size");
  }
  if (call.checksum && (call.checksum->algorithm != object.checksum.algorithm ||
                        call.checksum->digest != object.checksum.digest)) {
    return refusal(Fault::bad_digest);
  }
  return object;
}

}  // namespace

Bytes multipart_name(BytesView name, const UploadId& multipart) {
  return Bytes(name) + '\0' + multipart;
}

void abort_multipart(Index& index, BytesView record_name) {
  end_multipart(index, record_name, stored_parts(index, cut_at(record_name, '\0').second), {});
}

Outcome<UploadId> serve(Index& index, const BeginMultipart& call) {
  const auto visibility = admit_attributes(index, call.name, call.multipart.attributes);
  if (!visibility) return std::unexpected(visibility.error());
  if (*visibility == Visibility::published) (void)index.upgrade();
  UploadId id = index.new_id(call.salt);
  Multipart multipart = call.multipart;
  multipart.attributes.visibility = *visibility;
  multipart.stamp.modified_ms = index.now_ms();
  index.put(Kind::multipart, multipart_name(call.name, id), multipart);
  return id;
}

Outcome<Stored> serve(Index& index, const CommitPart& call) {
  const Bytes record_name = multipart_name(call.name, call.multipart);
  auto multipart = index.get<Multipart>(Kind::multipart, record_name);
  if (!multipart) return refusal(Fault::no_such_upload);
  Part part = call.part;
  const Bytes name = part_name(call.multipart, part.number);
  const auto former = index.get<Part>(Kind::part, name);
  const std::uint64_t freed = std::min(former ? former->stamp.bytes : 0, part.stamp.bytes);
  auto fine = check_room(index, part.stamp.bytes - freed, std::nullopt);
  if (fine) fine = keep_upload(index, part.upload, part.stamp.bytes);
  if (!fine) return std::unexpected(fine.error());
  if (call.is_hidden && multipart->attributes.visibility == Visibility::like_bucket) {
    multipart->attributes.visibility = Visibility::hidden;
    index.put(Kind::multipart, record_name, *multipart);
  }
  if (former) {
    index.head().sizes.unfinished_bytes -= former->stamp.bytes;
    index.discard({{.upload = former->upload, .bytes = former->stamp.bytes}});
  }
  part.stamp.modified_ms = index.now_ms();
  index.put(Kind::part, name, part);
  index.head().sizes.unfinished_bytes += part.stamp.bytes;
  return Stored{part.stamp, part.checksum};
}

Outcome<Stored> serve(Index& index, const Complete& call) {
  const Bytes record_name = multipart_name(call.name, call.multipart);
  auto multipart = index.get<Multipart>(Kind::multipart, record_name);
  const auto former = index.get<Object>(Kind::object, call.name);
  if (!multipart) {
    // A client that has missed the answer sends the request again.
    if (!former || former->upload != call.multipart) return refusal(Fault::no_such_upload);
    return Stored{former->stamp, former->checksum, {}, former->version.id()};
  }
  const bool publishes = multipart->attributes.visibility == Visibility::published;
  auto fine = publishes ? check_public_acl(index, call.name) : Outcome<void>();
  if (fine) fine = check_conditions(call.conditions, former);
  if (fine) fine = check_conditions(multipart->conditions, former);
  if (!fine) return std::unexpected(fine.error());
  const auto stored = stored_parts(index, call.multipart);
  const auto parts = chosen_parts(stored, call.parts);
  if (!parts) return std::unexpected(parts.error());
  if (parts->empty()) return refusal(Fault::malformed_xml, "an object needs at least one part");
  auto object = joined_object(call, *std::move(multipart), *parts);
  if (!object) return std::unexpected(object.error());
  const auto retention = retention_for(index, object->attributes.retention);
  if (!retention) return std::unexpected(retention.error());
  object->attributes.retention = *retention;
  end_multipart(index, record_name, stored, *parts);
  index.put(Kind::contents, call.multipart, *parts);
  return replace_object(index, call.name, former, *std::move(object));
}

Outcome<Done> serve(Index& index, const AbortMultipart& call) {
  const Bytes record_name = multipart_name(call.name, call.multipart);
  if (!index.has(Kind::multipart, record_name)) return refusal(Fault::no_such_upload);
  abort_multipart(index, record_name);
  return {};
}

Outcome<ReplyTo<ListParts>> serve(Index& index, const ListParts& call) {
  auto multipart = index.get<Multipart>(Kind::multipart, multipart_name(call.name, call.multipart));
  if (!multipart) return refusal(Fault::no_such_upload);
  return {{*std::move(multipart), stored_parts(index, call.multipart, call.after + 1, call.most)}};
}

}  // namespace coterie::s3
