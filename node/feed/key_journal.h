#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/env/alarm.h"
#include "base/wire/messages_redis.h"
#include "node/feed/changed_records.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie::limits {

/// The memory for the journal of one shard. A reader that falls further behind has a gap.
inline constexpr std::size_t journal_bytes = 4U << 20;
inline constexpr std::size_t journal_page_bytes = 128U << 10;
/// The maximum number of readers that wait at one journal. Further readers get no answer.
inline constexpr std::size_t journal_readers = 8192;
/// A reader that has all notes waits this long for another one, and then gets an empty page.
inline constexpr auto journal_wait = std::chrono::milliseconds(500);
/// The shortest time between two answers to the waiting readers, so that pages carry many notes.
inline constexpr auto journal_gather = std::chrono::milliseconds(1);
/// A journal ends if nobody has asked for this long.
inline constexpr auto journal_lease = std::chrono::seconds(5);

}  // namespace coterie::limits

namespace coterie::feed {

/// Says that a Redis key has changed in one copy. The change may not be chosen yet.
struct KeyNote {
  static constexpr std::uint64_t unknown_revision = UINT64_MAX;
  /// Marks the note for the removal of an expired field, which leaves the key's revision as it is.
  /// Its bucket is 0 if the owner does not know the key.
  static constexpr std::uint64_t expired_field = 0;

  BucketId bucket;
  BytesView key;
  std::uint64_t revision = 0;  ///< the key's new revision; if it is gone, that of its register
  std::uint64_t digest = 0;    ///< is the same at all owners that accept the same proposal
};

struct JournalPage {
  Bytes end;                 ///< the place after which the reader asks next
  bool is_complete = false;  ///< false if notes after the asked place are missing
  std::vector<KeyNote> notes = {};
};
/// Returns nullopt if the bytes are malformed. The keys point into them.
[[nodiscard]] std::optional<JournalPage> decode_journal_page(BytesView bytes);

/// Lists the Redis keys that have lately changed in the copies of one shard, for CLIENT TRACKING
/// (docs/internals/keys-on-registers.md). It is kept in memory, and only while somebody reads it.
/// Used by one thread.
class KeyJournal {
 public:
  using Answer = std::move_only_function<void(BytesView page)>;

  /// `stamp` is a random number that is new with each start of the shard.
  KeyJournal(const Clock& clock, Timers& timers, std::uint64_t stamp)
      : clock_(clock), id_(stamp), alarm_(clock, timers, [this] { answer_due(); }) {}

  void set_epoch(std::shared_ptr<const Epoch> epoch);
  [[nodiscard]] bool is_read() const { return ends_at_.has_value(); }

  /// Makes the notes for a write that the store is about to get. Call this only if is_read().
  void draft(const Write& write, const StoredRecord& stored);
  /// Call this when the store has accepted the last draft.
  void confirm();

  /// Calls `answer` from a later event, with the notes after `place`. A new reader passes no bytes,
  /// and gets an incomplete page that ends at the latest note.
  void ask(BytesView place, Answer answer);

 private:
  struct Reader {
    std::optional<std::uint64_t> next;  // the number of its first unread note, if that is known
    Instant until;
    Answer answer;
  };

  [[nodiscard]] std::uint64_t end() const { return first_ + notes_.size(); }
  void draft_expired_fields(const Write& write, BucketId bucket, const RegisterChanges& changes);
  void add_draft(const KeyNote& note);
  [[nodiscard]] Bytes page_for(const Reader& reader) const;
  void answer_due();

  const Clock& clock_;
  std::uint64_t id_;  // changes when the journal ends
  std::shared_ptr<const Epoch> epoch_;
  std::optional<Instant> ends_at_;
  std::deque<Bytes> notes_;
  std::uint64_t first_ = 0;  // the number of the first of `notes_`
  std::size_t bytes_ = 0;
  std::vector<Bytes> drafted_;
  HeldPages last_root_;
  std::vector<Reader> readers_;
  Instant answered_at_;
  Alarm alarm_;
};

}  // namespace coterie::feed
