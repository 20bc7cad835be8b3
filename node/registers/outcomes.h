#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "storage/register.h"

namespace coterie::registers {

/// The answers that a register remembers, so that no change is executed twice. In a RequestId,
/// `high` names the client, and `low` is the number that it gave to the change.
class Outcomes {
 public:
  struct Outcome {
    std::uint64_t revision = 0;
    Result<Bytes> result;
  };

  /// Works on `clients`, which must outlive this object.
  Outcomes(std::vector<RegisterClient>& clients, std::uint64_t now_ms);

  /// Returns the stored answer if this change was executed before.
  [[nodiscard]] std::optional<Outcome> find(RequestId id) const;
  /// Forgets the client's stored answers up to and including this number. It has received them.
  void forget(std::uint64_t client, std::uint64_t answered_through);
  void forget_silent_clients();
  /// Returns true if the client already has the answer to this change. The request is then a
  /// delayed duplicate, and must not be executed.
  [[nodiscard]] bool is_answered(RequestId id) const;
  /// Returns false if no further answer can be stored. There are limits on the number of clients,
  /// the answers of each client, and the total bytes.
  [[nodiscard]] bool has_room(RequestId id) const;
  void remember(RequestId id, std::uint64_t revision, const Result<Bytes>& result);
  /// Returns true if remember() was called.
  [[nodiscard]] bool has_news() const { return !replies_.empty(); }

 private:
  void count_bytes();
  [[nodiscard]] RegisterClient* find_client(std::uint64_t id) const;

  std::vector<RegisterClient>& clients_;
  std::uint64_t now_ms_;
  std::size_t bytes_ = 0;  // the size of all remembered replies
  std::forward_list<Bytes> replies_;
};

}  // namespace coterie::registers
