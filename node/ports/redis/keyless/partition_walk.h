#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/server.h"
#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// The layout of a SCAN cursor. A cursor names a place on the ring, so it works at any node.
///
/// The ring is divided into *stretches*: ranges of tokens that have the same upper 32 bits. A
/// cursor's high bits select a stretch, and its low bits a position within the registers of that
/// stretch. The whole cursor has 53 bits, so that it fits into a JavaScript number.
///
/// A restore gives all keys other tokens. So a cursor between two stretches names the earlier one,
/// and has the database's *tag* as its position. Any other position lies within a register.
inline constexpr unsigned stretch_bits = 32;
inline constexpr unsigned cursor_bits = stretch_bits + register_cursor_bits;

[[nodiscard]] constexpr Token token_of_cursor(std::uint64_t cursor) {
  return Token{cursor >> register_cursor_bits << (64 - stretch_bits)};
}

[[nodiscard]] constexpr std::uint64_t position_of_cursor(std::uint64_t cursor) {
  return cursor % (std::uint64_t{1} << register_cursor_bits);
}

/// Visits the keys of a Redis database in one partition. A database with the layout
/// `atomic` has all its keys in one partition, so one walk visits them all. The walk has one
/// request in flight at a time. Destroying the object stops it.
class PartitionWalk : public std::enable_shared_from_this<PartitionWalk> {
 public:
  enum class Purpose : std::uint8_t {
    page,  ///< for SCAN: lists keys until about `search.count` keys have been visited
    list,
    count,
    erase
  };
  struct Task {
    Purpose purpose{};
    Database database = {};
    KeySearch search = {};
    /// Only for Purpose::erase: in an eventual database, keys that were written later stay.
    std::uint64_t written_until_ms = 0;
    /// True if the cursor has the tag. Its own stretch is then done, unless it has a large
    /// register.
    bool is_tagged = false;
    /// The walk ends when it has found more than this.
    std::size_t most_keys = limits::redis_keys;
    std::size_t most_bytes = limits::redis_keys_bytes;
  };
  struct Outcome {
    std::vector<Bytes> keys;
    Bytes listed;           ///< for Purpose::list, this has the keys in RESP, and `keys` is empty
    std::size_t found = 0;  ///< the number of these keys
    std::size_t bytes = 0;  ///< their total size
    /// The number of keys visited, whether or not they match the search. For SCAN (Purpose::page),
    /// it is only an estimate of the work done.
    std::size_t seen = 0;
    std::uint64_t next = 0;       ///< the cursor at which SCAN continues; 0 at the partition's end
    Bytes failure;                ///< the error that ended the walk, in RESP; empty on success
    bool has_met_cursor = false;  ///< true if the cursor's own stretch has keys

    [[nodiscard]] bool is_too_large(const Task& task) const;
  };

  /// Prepares a walk over the keys of `partition`. `ended` is called once when the walk is over,
  /// never from within start(). `task` must outlive this object.
  PartitionWalk(Context& context, const Task& task, PartitionId partition,
                std::function<void()> ended)
      : context_(context), task_(task), partition_(partition), ended_(std::move(ended)) {}

  void start();
  [[nodiscard]] Outcome& outcome() { return outcome_; }

 private:
  /// One item of a scan's result: a key, a register whose keys must be fetched by a separate
  /// request, or the end of the scan's page.
  struct Item {
    enum class Kind : std::uint8_t { key, unread_register, end_of_page };
    Kind kind{};
    std::uint64_t stretch = 0;
    Bytes partition_key = {};
    Bytes key = {};
    Type type = Type::string;
    Bytes context = {};
  };

  void go_on();
  [[nodiscard]] bool stops_before(std::uint64_t stretch) const;
  void read_page();
  void on_page(const wire::ScanReply& page);
  [[nodiscard]] bool is_spared(const wire::ScanEntry& entry) const;
  void visit();
  void erase_key();
  void list_register(std::uint64_t cursor);
  void call_register(std::vector<std::vector<BytesView>> commands);
  void on_register(const wire::ApplyReply& applied);
  void on_erased(const wire::PutReply& /*reply*/) { go_on(); }
  void keep(BytesView key);
  void end(Bytes failure = {});
  template <class Answer>
  [[nodiscard]] service::LocalClient::Then<Answer> then(void (PartitionWalk::*next)(const Answer&));

  Context& context_;
  const Task& task_;
  PartitionId partition_;
  std::function<void()> ended_;
  // the cursor of the scan's next page; nullopt after the last page
  std::optional<Bytes> page_cursor_;
  std::size_t page_records_ = 0;
  std::deque<Item> ahead_;
  Item current_;
  Outcome outcome_;
};

}  // namespace coterie::redis
