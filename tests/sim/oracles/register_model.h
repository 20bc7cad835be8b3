#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/bytes.h"
#include "base/instant.h"
#include "client/changes.h"

namespace coterie::sim {

/// A call on one partition key of a linearizable bucket, as its client saw it.
struct RegisterCall {
  client::Batch batch;
  Instant begin;
  /// When the client had the result. The outcome of a call without a result is unknown: it may take
  /// effect at any time after its begin, or never.
  Instant end = Instant::max();
  std::optional<client::Applied> result;
  /// The client was told that nothing was executed.
  bool is_refused = false;
};

/// The records of one partition key, as they must be after some calls in a certain order. Values
/// must not expire. The model shares no code with the nodes.
class RegisterModel {
 public:
  /// Lets the call take effect. Returns false if that contradicts what the client was told. A call
  /// without a result contradicts nothing, but returns false if it has no effect. After `false`,
  /// the model must not be used again.
  [[nodiscard]] bool take(const RegisterCall& call);

  /// The revision of the partition key, or the least that it can be.
  [[nodiscard]] std::uint64_t revision() const { return revision_.at_least; }
  /// Two models with the same encoding behave alike.
  [[nodiscard]] Bytes encode() const;

 private:
  /// Clients do not learn the revision of a change whose outcome they do not know. It gets exact
  /// when a later call shows it.
  struct Revision {
    std::uint64_t at_least = 0;
    bool is_exact = true;

    /// Returns false if the revision cannot be this one.
    [[nodiscard]] bool become(std::uint64_t revision);
  };
  struct Record {
    Bytes value;
    Revision revision;
  };

  [[nodiscard]] bool holds(const client::Change& step);
  [[nodiscard]] bool judge(const RegisterCall& call);
  [[nodiscard]] bool act(const client::Change& step, const Revision& revision);
  [[nodiscard]] bool shows(const client::Change& step, const client::Found& found, bool is_applied);

  std::map<Bytes, Record> records_;
  Revision revision_;
};

}  // namespace coterie::sim
