#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "node/feed/key_journal.h"
#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// Follows the journals of all shards of all nodes, with one request in flight for each.
class JournalReader {
 public:
  struct Source {
    NodeId node;
    ShardIndex shard;

    auto operator<=>(const Source&) const = default;
  };
  /// Gets a page of the journal, or no bytes after a failure.
  using Then = std::move_only_function<void(BytesView page)>;
  /// Calls KeyJournal::ask() at the source. Returns false if the request cannot be sent. Otherwise
  /// `then` is called from a later event of this thread, or never.
  using Ask = std::function<bool(const Source&, BytesView place, Then then)>;
  /// Is called for each page and each failure. `has_gap` is true if notes may have been missed.
  using Listener = std::function<void(std::span<const feed::KeyNote> notes, bool has_gap)>;

  JournalReader(const Context& context, Ask ask, Listener listener)
      : context_(context), ask_(std::move(ask)), listener_(std::move(listener)) {}

  /// Asks the journals that have no request in flight, and gives up late requests. The first call
  /// starts the reader.
  void look();
  void stop() { journals_.clear(); }
  /// Returns true if each journal has answered once, or counts as lost.
  [[nodiscard]] bool has_started() const;
  /// Returns true if the nodes with lost journals could choose a change among themselves.
  [[nodiscard]] bool is_blind() const;

 private:
  struct Journal {
    enum class State : std::uint8_t { unknown, heard, lost };
    State state = State::unknown;
    Bytes place = {};
    std::uint64_t request = 0;  // identifies the request in flight; 0 if there is none
    Instant due = {};
  };

  void find_journals();
  void ask(const Source& source, Journal& journal);
  void on_answer(const Source& source, std::uint64_t request, BytesView bytes);
  void lose(Journal& journal);

  const Context& context_;
  Ask ask_;
  Listener listener_;
  std::map<Source, Journal> journals_;
  std::uint64_t last_request_ = 0;
};

}  // namespace coterie::redis
