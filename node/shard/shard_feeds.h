#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "node/feed/key_journal.h"
#include "node/feed/note_logs.h"
#include "node/peers/shard_calls.h"
#include "node/shard/note_requests.h"
#include "node/shard/note_trimmer.h"

namespace coterie {

/// Joins the parts of one shard that keep, serve and drop the notes of feeds and of the journal of
/// Redis keys. Used by one thread.
class ShardFeeds {
 public:
  /// `room_bytes` is the space for the notes of all feeds.
  ShardFeeds(const NoteRequests::Parts& parts, const feed::NoteLogs::Options& options,
             std::uint64_t room_bytes)
      : notes_(parts.store, parts.clock, options),
        requests_(parts, notes_),
        trimmer_({parts.clock, parts.timers, parts.store, notes_}, room_bytes),
        journal_(parts.clock, parts.timers, options.stamp) {
    parts.held.writer().set_notes(notes_);
    parts.held.writer().set_journal(journal_);
  }

  /// A node without a Redis port serves its journal too, because it may own the keys.
  void serve_journal(ShardCalls& calls) {
    calls.serve(ShardCalls::Topic::journal, [this](const auto& message, bool, auto reply) {
      if (message->words.size() != 1) return reply({});
      journal_.ask(message->words[0], [send = std::move(reply)](BytesView page) mutable {
        send({.bytes = Bytes(page)});
      });
    });
  }
  /// Call this before the copies get the epoch.
  void set_epoch(const std::shared_ptr<const Epoch>& epoch) {
    notes_.set_epoch(epoch);
    journal_.set_epoch(epoch);
    trimmer_.wake();
  }
  void set_disk_full(bool is_full) { trimmer_.set_disk_full(is_full); }
  [[nodiscard]] const feed::NoteLogs& notes() const { return notes_; }
  [[nodiscard]] NoteRequests& requests() { return requests_; }

 private:
  feed::NoteLogs notes_;
  NoteRequests requests_;
  NoteTrimmer trimmer_;
  feed::KeyJournal journal_;
};

}  // namespace coterie
