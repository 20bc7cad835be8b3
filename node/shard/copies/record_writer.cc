#include "node/shard/copies/record_writer.h"

#include <algorithm>
#include <iterator>

#include "base/limits.h"
#include "node/index/indexes.h"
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
  // The shares of a counter have `is_delete`, too. Unlike its cancels, they have a timestamp.
  return decoded && std::ranges::all_of(decoded->siblings, [](const Sibling& sibling) {
           return sibling.is_delete && (sibling.value.empty() || sibling.timestamp == Timestamp{});
         });
}

}  // namespace

Result<LogPosition> RecordWriter::write(std::span<Write> writes,
                                        std::optional<WallTime> purge_due) {
  for (const Write& each : writes) {
    purge_schedule_.note_write(each, purge_due);
    if (each.space != Space::records || !each.value) continue;
    dead_stretches_.on_write(each.key);
    horizons_.note_write(each.key);
  }
  const bool has_indexes = indexes_ != nullptr && !indexes_->is_idle();
  auto position = has_indexes ? append_with_entries(writes) : store_.append(writes);
  if (position) return position;
  // The old records have stayed, and may be due.
  for (const Write& each : writes) {
    if (each.space == Space::records) purge_schedule_.note(each.key, WallTime());
  }
  return position;
}

Result<LogPosition> RecordWriter::append_with_entries(std::span<Write> writes) {
  indexes_->draft(writes, with_entries_);
  const bool has_entries = !with_entries_.empty();
  if (has_entries) std::ranges::move(writes, std::back_inserter(with_entries_));
  auto position = store_.append(has_entries ? with_entries_ : writes);
  if (position) indexes_->confirm();
  if (!has_entries) return position;
  std::ranges::move(std::span(with_entries_).last(writes.size()), writes.begin());
  with_entries_.clear();
  if (with_entries_.capacity() > limits::batch_writes) with_entries_.shrink_to_fit();
  return position;
}

Result<void> RecordWriter::check_value(BytesView key, BytesView value) {
  if (indexes_ == nullptr || indexes_->is_idle()) return {};
  return indexes_->check_value(key, value);
}

Result<LogPosition> RecordWriter::replace(const Replacement& replacement) {
  Write* write = writes_.data();
  write->key.assign(replacement.key);
  if (!write->value) write->value.emplace();
  write->value->assign(replacement.record);
  write->old_leaf_hash = replacement.old_leaf_hash;
  write->new_leaf_hash = replacement.new_leaf_hash;
  write->replaces_damaged = replacement.replaces_damaged;
  write->old_weight = replacement.old_weight;
  write->new_weight = replacement.new_weight;
  auto position = write_with_notes(replacement.purge_due);
  if (!position && position.error().code == ErrorCode::read_only) {
    write = writes_.data();
    write->frees_room = is_smaller(replacement);
    write->uses_reserve =
        !write->frees_room &&
        (replacement.uses_reserve || holds_no_data(replacement.key, replacement.record));
    if (!needs_room(*write)) position = write_with_notes(replacement.purge_due);
  }
  write = writes_.data();
  write->frees_room = write->uses_reserve = false;
  if (write->value && write->value->capacity() > limits::spare_buffer_bytes) write->value.reset();
  return position;
}

Result<LogPosition> RecordWriter::drop_damaged(BytesView key) {
  writes_[0] = {.key = Bytes(key), .replaces_damaged = true};
  return write_with_notes(std::nullopt);
}

Result<LogPosition> RecordWriter::write_with_notes(std::optional<WallTime> purge_due) {
  const std::size_t count = notes_ == nullptr ? 1 : notes_->draft(writes_);
  const bool is_tracked = journal_ != nullptr && journal_->is_read();
  if (is_tracked) journal_->draft(writes_[0], feed::records_in_store(store_));
  auto position = write(std::span(writes_).first(count), purge_due);
  if (position && is_tracked) journal_->confirm();
  if (position && count > 1) notes_->confirm();
  if (count > 2) writes_.resize(2);
  if (count > limits::batch_writes) writes_.shrink_to_fit();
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
