#include "node/shard/copies/record_writer.h"

#include <algorithm>

#include "base/limits.h"
#include "storage/records/record.h"

namespace coterie {

Result<LogPosition> RecordWriter::replace(const Replacement& replacement) {
  write_.key.assign(replacement.key);
  if (!write_.value) write_.value.emplace();
  write_.value->assign(replacement.record);
  write_.old_leaf_hash = replacement.old_leaf_hash;
  write_.new_leaf_hash = replacement.new_leaf_hash;
  write_.replaces_damaged = replacement.replaces_damaged;
  auto position = write(std::span(&write_, 1));
  if (!position && position.error().code == ErrorCode::read_only &&
      frees_room(replacement.key, replacement.record)) {
    write_.frees_room = true;
    position = write(std::span(&write_, 1));
    write_.frees_room = false;
  }
  if (write_.value && write_.value->capacity() > limits::spare_buffer_bytes) write_.value.reset();
  return position;
}

/// Returns true if `record` is a tombstone, or is smaller than the record now stored under `key`.
bool RecordWriter::frees_room(BytesView key, BytesView record) const {
  const auto stored = store_.read(Space::records, key);
  if (stored && stored->value && record.size() < stored->value->size()) return true;
  const auto decoded = decode_record(key, record);
  return decoded && std::ranges::all_of(decoded->siblings, &Sibling::is_delete);
}

}  // namespace coterie
