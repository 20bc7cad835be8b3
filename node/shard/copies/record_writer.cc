#include "node/shard/copies/record_writer.h"

#include <algorithm>
#include <iterator>
#include <utility>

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

/// A batch of writes, as the listeners see and extend it.
struct HeardWrites {
  Store& store;
  std::span<Write> writes;
  std::optional<WallTime> purge_due;
  /// The vector that holds `writes`, if they are one change of a record. Otherwise null.
  std::vector<Write>* with_notes;
  std::vector<Write>& with_entries;
  std::span<Write> without_entries = {};
};

// Each listener has a before_append(), which may add writes to the batch. If that returns true, the
// listener's after_append() follows. It learns whether the store has taken the batch.

bool before_append(feed::NoteLogs* notes, HeardWrites& batch) {
  if (batch.with_notes == nullptr || notes == nullptr || notes->is_idle()) return false;
  const std::size_t count = notes->draft(*batch.with_notes);
  batch.writes = std::span(*batch.with_notes).first(count);
  return count > 1;
}
void after_append(feed::NoteLogs* notes, HeardWrites& batch, bool is_stored) {
  if (is_stored) notes->confirm();
  if (batch.writes.size() > 2) batch.with_notes->resize(2);
  if (batch.writes.size() > limits::batch_writes) batch.with_notes->shrink_to_fit();
}

bool before_append(feed::KeyJournal* journal, HeardWrites& batch) {
  if (batch.with_notes == nullptr || journal == nullptr || !journal->is_read()) return false;
  journal->draft(batch.writes[0], feed::records_in_store(batch.store));
  return true;
}
void after_append(feed::KeyJournal* journal, HeardWrites& /*batch*/, bool is_stored) {
  if (is_stored) journal->confirm();
}

bool before_append(SliceBook& slices, HeardWrites& batch) {
  for (const Write& each : batch.writes) slices.note_write(each, batch.purge_due);
  return true;
}
void after_append(SliceBook& slices, HeardWrites& batch, bool is_stored) {
  if (is_stored) return;
  // The old records have stayed, and may be due.
  for (const Write& each : batch.writes) {
    if (each.space == Space::records) slices.schedule().note(each.key, WallTime());
  }
}

/// For the listeners that need only the keys of new records. They have no after_append().
template <class Listener>
bool before_append(Listener& listener, HeardWrites& batch) {
  for (const Write& each : batch.writes) {
    if (each.space == Space::records && each.value) listener.note_write(each.key);
  }
  return false;
}

bool before_append(index::Indexes* indexes, HeardWrites& batch) {
  if (indexes == nullptr || indexes->is_idle()) return false;
  indexes->draft(batch.writes, batch.with_entries);
  if (batch.with_entries.empty()) return true;
  std::ranges::move(batch.writes, std::back_inserter(batch.with_entries));
  batch.without_entries = std::exchange(batch.writes, std::span(batch.with_entries));
  return true;
}
void after_append(index::Indexes* indexes, HeardWrites& batch, bool is_stored) {
  if (is_stored) indexes->confirm();
  if (batch.with_entries.empty()) return;
  std::ranges::move(batch.writes.last(batch.without_entries.size()), batch.without_entries.begin());
  batch.writes = batch.without_entries;
  batch.with_entries.clear();
  if (batch.with_entries.capacity() > limits::batch_writes) batch.with_entries.shrink_to_fit();
}

/// Takes the batch through the listeners from the index `At` on, to the store, and back. The
/// compiler makes one function of all these steps.
template <std::size_t At, class Listeners>
Result<LogPosition> append_from(Listeners& listeners, HeardWrites& batch) {
  auto& listener = std::get<At>(listeners);
  [[maybe_unused]] const bool wants_outcome = before_append(listener, batch);
  Result<LogPosition> position = [&] {
    if constexpr (At + 1 < std::tuple_size_v<Listeners>) {
      return append_from<At + 1>(listeners, batch);
    } else {
      return batch.store.append(batch.writes);
    }
  }();
  if constexpr (requires { after_append(listener, batch, true); }) {
    if (wants_outcome) after_append(listener, batch, position.has_value());
  }
  return position;
}

}  // namespace

Result<LogPosition> RecordWriter::write(std::span<Write> writes,
                                        std::optional<WallTime> purge_due) {
  return append(writes, purge_due, false);
}

Result<LogPosition> RecordWriter::append(std::span<Write> writes, std::optional<WallTime> purge_due,
                                         bool is_change) {
  HeardWrites batch{.store = store_,
                    .writes = writes,
                    .purge_due = purge_due,
                    .with_notes = is_change ? &writes_ : nullptr,
                    .with_entries = with_entries_};
  return append_from<0>(listeners_, batch);
}

Result<void> RecordWriter::check_value(BytesView key, BytesView value) {
  index::Indexes* indexes = std::get<index::Indexes*>(listeners_);
  if (indexes == nullptr || indexes->is_idle()) return {};
  return indexes->check_value(key, value);
}

Result<LogPosition> RecordWriter::replace(const Replacement& replacement) {
  Write* write = writes_.data();
  write->key.assign(replacement.key);
  if (!write->value) write->value.emplace();
  write->value->assign(replacement.record);
  write->old_leaf_hash = replacement.old_leaf_hash;
  write->new_leaf_hash = replacement.new_leaf_hash;
  write->replaces_damaged = replacement.replaces_damaged;
  write->is_streamed = replacement.is_streamed;
  write->old_weight = replacement.old_weight;
  write->new_weight = replacement.new_weight;
  auto position = append({write, 1}, replacement.purge_due, true);
  if (!position && position.error().code == ErrorCode::read_only) {
    write = writes_.data();
    write->frees_room = is_smaller(replacement);
    write->uses_reserve =
        !write->frees_room &&
        (replacement.uses_reserve || holds_no_data(replacement.key, replacement.record));
    if (!needs_room(*write)) position = append({write, 1}, replacement.purge_due, true);
  }
  write = writes_.data();
  write->frees_room = write->uses_reserve = false;
  if (write->value && write->value->capacity() > limits::spare_buffer_bytes) write->value.reset();
  return position;
}

Result<LogPosition> RecordWriter::drop_damaged(BytesView key) {
  writes_[0] = {.key = Bytes(key), .replaces_damaged = true};
  return append({writes_.data(), 1}, std::nullopt, true);
}

Result<void> RecordWriter::drop(PartitionId partition) {
  if (auto* indexes = std::get<index::Indexes*>(listeners_)) indexes->note_drop(partition);
  auto dropped = store_.drop(partition);
  if (dropped) slices().note_empty(partition);
  return dropped;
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
