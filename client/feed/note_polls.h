#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "client/feed/coverage.h"
#include "client/feed/key_reads.h"

namespace coterie::client::feed {

/// Follows the notes of all shards of all members, one page of each at a time. The cursor passes a
/// page once its events are delivered.
///
/// The work goes in *rounds*. In a round, the reader asks each shard where its notes end, and reads
/// up to there. When enough nodes are passed, it has every write from before the round.
class NotePolls {
 public:
  NotePolls(Work& work, KeyReads& reads, FeedCursor& cursor)
      : work_(work), reads_(reads), cursor_(cursor) {}

  /// Takes the cursor past the pages that are done, and ends the round if it can. In the phase
  /// `starting`, that round only finds the ends. Returns true if a round has ended.
  [[nodiscard]] bool take_stock();
  /// Asks the shards for more notes.
  void poll();
  /// Begins a new round. Call this when the epoch has changed.
  void begin_round();
  /// Returns true if notes have gone missing since the last call.
  [[nodiscard]] bool take_news_of_loss() { return std::exchange(has_news_of_loss_, false); }
  /// Returns an error while too many nodes fail for the round to end.
  [[nodiscard]] std::optional<Error> trouble() const;
  /// Returns true if silent nodes and earlier losses together block the round. A new reader would
  /// not be blocked, because earlier losses do not count for it.
  [[nodiscard]] bool is_stuck() const;

 private:
  struct Source {
    bool is_asking = false;
    std::shared_ptr<Ticket> page;
    wire::NotePlace page_end;
    /// The shard's last note in this round, once it has said so.
    std::optional<wire::NotePlace> goal;
    /// True if the shard has said before this round that its copies lack nothing.
    bool is_refilled = false;
    /// The log in which the shard has reported a loss, until the reader has passed that page.
    std::uint64_t lossy_log = 0;
    Tries tries;
  };

  void ask(const FeedCursor::Node& node, const Target& target, Source& source);
  void take(const Target& target, Source& source, const wire::NotesReply& reply, bool sets_goal);
  [[nodiscard]] FeedCursor::Node* node_of(const Target& target);
  /// Returns true if `holds` is true for any shard of the node.
  template <class Test>
  [[nodiscard]] bool any_shard(const FeedCursor::Node& node, Test holds) const;
  [[nodiscard]] bool is_passed(const FeedCursor::Node& node) const;
  [[nodiscard]] bool is_failing(const FeedCursor::Node& node) const;
  void end_round();

  Work& work_;
  KeyReads& reads_;
  FeedCursor& cursor_;
  std::map<Target, Source> sources_;
  Instant begun_ = work_.now();
  std::uint64_t round_ = 0;
  bool is_urgent_ = true;  // no shard may hold a request back until the round has its goal
  bool has_news_of_loss_ = false;
};

}  // namespace coterie::client::feed
