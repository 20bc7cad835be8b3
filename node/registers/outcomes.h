#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "storage/records/register.h"

namespace coterie::registers {

/// Returns true if a register can remember the answer to a change with this RequestId::low.
[[nodiscard]] bool is_change_number(std::uint64_t number);

/// The answers that a register remembers, so that no change is executed twice. In a RequestId,
/// `high` identifies the client, and `low` is the client's sequence number for the change.
class Outcomes {
 public:
  struct Outcome {
    std::uint64_t revision = 0;
    Result<Bytes> result;
  };

  /// `clients` is the register's list of clients and their stored answers. This object reads and
  /// updates the list, which must outlive it.
  Outcomes(std::vector<RegisterClient>& clients, std::uint64_t now_ms);

  /// Returns the stored answer if this change was executed before.
  [[nodiscard]] std::optional<Outcome> find(RequestId id) const;
  /// Discards the stored answers to the changes of `client` with sequence numbers up to and
  /// including `answered_through`. The client has already received these answers.
  void forget(std::uint64_t client, std::uint64_t answered_through);
  void forget_silent_clients();
  /// Makes forget_silent_clients() do nothing. Call this if the clock has jumped.
  void keep_silent_clients() { keeps_silent_ = true; }
  /// Call this if the clock may have jumped unnoticed. make_room() then keeps silent clients, and
  /// frees room by replacing their long answers with the error unknown_outcome.
  void doubt_silent_clients() { doubts_silent_ = true; }
  /// Notes that `client` has ended, and that no attempt of its changes is under way. Its answers
  /// are discarded. Its id is kept for a while, but gives way to newer clients.
  void end(std::uint64_t client);
  /// Makes end() ignore this client, because another attempt of its change may be under way. The
  /// client does not know that if a node has repeated the change.
  void pin(std::uint64_t client);
  /// Forgets the clients that are no longer needed, until a change with this id has room.
  void make_room(RequestId id);
  /// Returns true if the client already has the answer to this change. The request is then a
  /// delayed duplicate, and must not be executed.
  [[nodiscard]] bool is_answered(RequestId id) const;
  /// Returns false if there is no room to store another answer. The number of clients, the number
  /// of answers per client and the total size are all limited.
  [[nodiscard]] bool has_room(RequestId id) const;
  void remember(RequestId id, std::uint64_t revision, const Result<Bytes>& result);
  /// Replaces the stored answers by the error unknown_outcome, except those to the changes `kept`.
  void doubt_all_but(std::span<const RequestId> kept);
  /// Returns true if a new answer or the end of a client has been stored through this object.
  [[nodiscard]] bool has_news() const { return has_news_; }

 private:
  void count_bytes();
  void forget_oldest_ended();
  void shorten_silent_answers();
  [[nodiscard]] RegisterClient* find_client(std::uint64_t id) const;

  std::vector<RegisterClient>& clients_;
  std::uint64_t now_ms_;
  std::size_t bytes_ = 0;  // the size of all remembered replies
  std::forward_list<Bytes> replies_;
  bool has_news_ = false;
  bool keeps_silent_ = false;
  bool doubts_silent_ = false;
};

}  // namespace coterie::registers
