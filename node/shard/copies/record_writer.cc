#include "node/shard/copies/record_writer.h"

#include <algorithm>

#include "base/limits.h"
#include "storage/records/record.h"
#include "storage/records/register.h"

namespace coterie {
namespace {

/// Returns true if the record is a tombstone, or a register or page whose records were all removed.
bool holds_no_data(BytesView key, BytesView record) {
  if (is_register(record)) {
    const auto contents = decode_register(key, record);
    return contents && !contents->accepted.is_none() && records_in(*contents) == 0;
  }
  const auto decoded = decode_record(key, record);
  return decoded && std::ranges::all_of(decoded->siblings, &Sibling::is_delete);
}

}  // namespace

Result<LogPosition> RecordWriter::replace(const Replacement& replacement) {
  write_.key.assign(replacement.key);
  if (!write_.value) write_.value.emplace();
  write_.value->assign(replacement.record);
  write_.old_leaf_hash = replacement.old_leaf_hash;
  write_.new_leaf_hash = replacement.new_leaf_hash;
  write_.replaces_damaged = replacement.replaces_damaged;
  auto position = write(std::span(&write_, 1));
  if (!position && position.error().code == ErrorCode::read_only) {
    write_.frees_room = is_smaller(replacement);
    write_.uses_reserve =
        !write_.frees_room &&
        (replacement.uses_reserve || holds_no_data(replacement.key, replacement.record));
    if (!needs_room(write_)) position = write(std::span(&write_, 1));
    write_.frees_room = write_.uses_reserve = false;
  }
  if (write_.value && write_.value->capacity() > limits::spare_buffer_bytes) write_.value.reset();
  return position;
}

/// Returns true if the new record is smaller than the stored one. The promise for a delete counts
/// as smaller: it adds only a ballot, and the delete must work when the reserve is spent.
bool RecordWriter::is_smaller(const Replacement& replacement) const {
  const auto stored = store_.read(Space::records, replacement.key);
  if (!stored || !stored->value) return false;
  const bool is_promise = replacement.old_leaf_hash == replacement.new_leaf_hash;
  return replacement.record.size() < stored->value->size() ||
         (is_promise && replacement.uses_reserve);
}

}  // namespace coterie
