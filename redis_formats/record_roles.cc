#include "redis_formats/record_roles.h"

#include <string>

#include "base/codec.h"
#include "base/hash.h"
#include "redis_formats/element_keys.h"
#include "redis_formats/partition_key.h"
#include "redis_formats/records.h"

namespace coterie::redis {
namespace {

/// Like head_in(), but allocates no memory.
RecordRole role_of_record(BytesView key, BytesView value) {
  if (key.size() >= head_prefix_bytes && key[0] == key_mark && !value.empty() &&
      ByteReader(key.substr(1)).u64_sorted() == hash64(key.substr(head_prefix_bytes))) {
    return RecordRole::head;
  }
  const bool is_element = key.size() >= 2 && key[0] == element_mark &&
                          static_cast<std::uint8_t>(key[1]) <= sizeof(std::uint64_t);
  return is_element ? RecordRole::element : RecordRole::plain;
}

std::optional<std::uint64_t> id_owned_by(BytesView sort_key, BytesView value) {
  const auto head = head_in(sort_key, value);
  return head && !head->text ? std::optional(head->object) : std::nullopt;
}

std::string import_advice(const std::string& bucket) {
  return "to import Redis keys, first run `cluster-admin bucket set " + bucket +
         " --redis-layout tags` (or `atomic`, as the source has)";
}

}  // namespace

constinit const RecordRoles record_roles{
    .heads = {heads_from, heads_to},
    .elements = {elements_from, elements_to},
    .role_of = role_of_record,
    .has_element_form = has_element_form,
    .owned_id = id_owned_by,
    .element_prefix = element_prefix,
    .id_at = id_at,
    .hidden_head_bytes = head_prefix_bytes + 1,  // the hash before the name, and the type
    .exempt_partition_key = catalog_partition_key,
    .estimated_partition_key = atomic_partition_key,  // hidden if the bucket has the layout `tags`
    .misplaced_record =
        "Redis keys with this hash tag keep their elements under such sort keys, and "
        "FLUSHDB could erase this record; use another first byte than \"o\", or another "
        "partition key",
    .import_advice = import_advice};

}  // namespace coterie::redis
