#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/hlc.h"
#include "base/ids.h"
#include "base/policy.h"
#include "storage/records/versions.h"

namespace coterie::test {

/// A set of writes, one bit for each. A world can therefore have at most 64 writes.
using WriteSet = std::uint64_t;

/// A few copies of one record, a few clients, and all records that were ever sent. Everything uses
/// the production code and encoded records. A simple model beside it knows, for each write, which
/// other writes its client had seen. A world can be copied, so that a test can try every order of
/// events.
class VersionWorld {
 public:
  VersionWorld(Resolver resolver, std::size_t copies, std::size_t clients);

  enum class Kind : std::uint8_t { put, remove };
  struct Options {
    Kind kind = Kind::put;
    bool blind = false;       // the client sends no context
    std::uint64_t clock = 0;  // the time that the copy's clock shows
    std::uint64_t gap = 0;    // dots that the copy minted for other keys before this one
    // A bug planted on purpose: the timestamp is the clock's time, even if that is too old.
    bool ignores_floor = false;
    // A bug planted on purpose: the client gets the context of the whole record.
    bool keeps_own_dot = false;
  };
  /// Lets the client write at the copy. The copy sends its new record to the others, and a context
  /// to the client.
  void write(std::size_t client, std::size_t copy, const Options& options);
  /// Lets the client read from two copies. It gets the context of their merged record.
  void read(std::size_t client, std::size_t copy, std::size_t other);
  /// Delivers a record that was sent earlier. It may be late, or arrive a second time.
  void deliver(std::size_t message, std::size_t copy);
  /// Sends the current record of copy `from` to copy `to`.
  void exchange(std::size_t from, std::size_t to);
  /// Restores the copy from a backup: the record of `message`, or nothing. The copy gets a new
  /// actor. If `keeps_actor` is set, it keeps the old one, which is a bug planted on purpose.
  void restore(std::size_t copy, const std::size_t* message, bool keeps_actor = false);

  [[nodiscard]] std::size_t writes() const { return writes_.size(); }
  [[nodiscard]] std::size_t restores() const { return restores_; }
  [[nodiscard]] std::size_t messages() const { return messages_.size(); }
  [[nodiscard]] std::size_t copies() const { return copies_.size(); }
  [[nodiscard]] std::size_t clients() const { return clients_.size(); }

  /// Returns what is wrong, or an empty text. Each copy must hold exactly the values that its
  /// writes leave. If all records that were ever sent are merged, every value must remain that no
  /// client has seen and replaced. `order` decides the order of the merge.
  [[nodiscard]] std::string violation(std::uint64_t order) const;
  /// Checks the laws of merging for three records that were sent: neither their order nor
  /// repetition may matter. Returns what is wrong, or an empty text.
  [[nodiscard]] std::string law_violation(std::size_t a, std::size_t b, std::size_t c) const;
  /// Two worlds have the same fingerprint if the same events can follow in both.
  [[nodiscard]] Bytes fingerprint() const;

 private:
  struct Write {
    Dot dot;
    Timestamp timestamp;
    bool has_value = true;
    Bytes value;
    WriteSet replaced = 0;     // the writes that the client's context covered
    WriteSet really_seen = 0;  // the writes that the client had really seen
  };
  struct State {
    Bytes record;
    WriteSet known = 0;        // the writes that the record's context covers
    WriteSet really_seen = 0;  // the writes that arrived, and those that their clients had seen
  };
  struct Copy {
    State state;
    ActorId actor;
    std::uint64_t sequence = 0;
  };
  struct Client {
    Bytes context;
    WriteSet really_seen = 0;
  };

  [[nodiscard]] State merged(const State& a, const State& b) const;
  [[nodiscard]] WriteSet covered(const VersionVector& seen) const;
  [[nodiscard]] std::vector<Dot> survivors(WriteSet known, WriteSet Write::*past) const;
  [[nodiscard]] std::string disagreement(const State& state) const;

  Resolver resolver_;
  std::vector<Write> writes_;
  std::vector<Copy> copies_;
  std::vector<Client> clients_;
  std::vector<State> messages_;
  std::uint64_t actors_ = 0;
  std::size_t restores_ = 0;
  std::string promise_broken_;
};

}  // namespace coterie::test
