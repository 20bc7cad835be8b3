#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "client/feed/register_read.h"
#include "client/feed/work.h"

namespace coterie::client::feed {

/// Tracks the open reads for one page of notes, or of a scan.
struct Ticket {
  std::optional<Target> noted_by = {};  ///< the shard that wrote the notes
  std::chrono::milliseconds patience;
  std::size_t open = 0;  ///< how many of its keys have yet to be read
  /// If a read fails, the other keys are given up. The page must then be fetched again.
  std::optional<Error> failure = {};
};

/// Reads keys and delivers their events. A key has one read at a time, so that no older state
/// follows a newer one. In a linearizable bucket that holds for each partition key.
class KeyReads {
 public:
  explicit KeyReads(Work& work) : work_(work) {}

  /// Asks for a read of the note's record, unless another copy's note has caused it already.
  void add(const std::shared_ptr<Ticket>& ticket, const wire::Note& note);
  /// Asks for a read of one key, or of all records of a register.
  void add_unsettled(const std::shared_ptr<Ticket>& ticket, const wire::ScanEntry& entry);
  /// Starts waiting reads, up to the limit.
  void advance();

 private:
  struct Wish {
    std::shared_ptr<Ticket> ticket;
    std::uint64_t note = 0;  // the hash of the note; 0 if a scan wants the read
    Bytes sort_key = {};     // only in a register
    std::uint64_t revision = 0;
    std::uint8_t flags = 0;
    /// True if a read has shown that the noted change is not decided yet.
    bool needs_own_copy = false;
  };
  using Name = std::pair<Bytes, Bytes>;
  using Keys = std::map<Name, std::vector<Wish>>;
  struct Running {
    Keys::iterator key;
    std::vector<Wish> wishes;
    RegisterRead read;
  };

  void add(Name name, Wish wish);
  void forget_collections();
  [[nodiscard]] std::vector<Wish> take_wishes(std::vector<Wish>& all);
  void get(Keys::iterator key, std::vector<Wish> wishes);
  void read_register(Keys::iterator key, std::vector<Wish> wishes);
  void end_register_read(Running& running);
  void end(Keys::iterator key, const std::vector<Wish>& wishes, const Error* failure);

  Work& work_;
  Keys keys_;  // A key is here while it waits in `ready_` or is being read.
  std::deque<Keys::iterator> ready_;
  std::size_t reads_ = 0;
  std::list<Running> registers_;
  std::map<Bytes, KnownCollections> collections_;
  std::size_t names_read_ = 0;  // bounds the size of collections_
  Memory used_notes_;
  std::uint64_t drops_ = 0;
};

/// Returns the event for a key of an eventual bucket.
[[nodiscard]] FeedEvent event_of(PartitionId partition, const wire::ScanEntry& entry);

}  // namespace coterie::client::feed
