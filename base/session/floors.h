#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/small_vector.h"

namespace coterie::session {

/// Says which owners are known to hold a version: a majority in one site, or just some owner.
struct Holders {
  std::uint32_t value = 0;

  [[nodiscard]] static constexpr Holders some_owner() { return {}; }
  /// `site` is empty in a ring without sites.
  [[nodiscard]] static Holders majority_in(std::string_view site);
  auto operator<=>(const Holders&) const = default;
};

/// The time of a floor from a node without an agreed time. No horizon passes it.
inline constexpr std::uint64_t unknown_time = UINT64_MAX;

struct FloorDot {
  std::uint64_t actor = 0;
  std::uint64_t sequence = 0;

  bool operator==(const FloorDot&) const = default;
};

/// Each tag stands for a node; see tag_of().
using NodeTags = SmallVector<std::uint64_t, 1>;

/// The oldest state that a session accepts for one key, or for several.
struct Floor {
  /// The owners named by `holders` had that state at this time.
  std::uint64_t time_ms = 0;
  Holders holders = {};
  /// A record whose context covers these dots is new enough. Without dots, no context proves that.
  SmallVector<FloorDot, 2> dots = {};
  /// Only with Holders::some_owner(): an owner other than these nodes has the state, so a read need
  /// not ask them.
  NodeTags excused = {};

  /// Makes this floor demand all that `other` does, too.
  void join(const Floor& other);
  /// Returns the dots that write() writes. They also carry `excused`.
  [[nodiscard]] SmallVector<FloorDot, 2> written_dots() const;
  void write(ByteWriter& out) const;
  /// Returns false if the bytes are malformed.
  [[nodiscard]] bool read(ByteReader& in);
  bool operator==(const Floor&) const = default;
};

/// A session sends this with each request.
struct Demand {
  /// Identifies the session's cluster, see tag_of(). It is 0 until a cluster has answered.
  std::uint32_t cluster = 0;
  /// The number of the newest epoch that the session has met. A node with an older one may have
  /// been removed, so its own copy is not enough.
  std::uint64_t epoch = 0;
  std::vector<Floor> floors = {};
};

/// A node sends this with each answer to a session.
struct Receipt {
  std::uint32_t cluster = 0;  ///< as in Demand; 0 if the answer has needed no owner
  std::uint64_t epoch = 0;
  /// The lowest horizon of the answering shard. It is only advice on what to forget.
  std::uint64_t horizon_ms = 0;
  /// If true, all owners have the answer's state, so only the time of `floor` has a meaning.
  bool is_everywhere = false;
  /// If true, `floor` replaces the floors that the request has carried for its key.
  bool supersedes = false;
  Floor floor = {};
  /// Set if a query has missed an owner. That owner may have a value whose delete only one other
  /// owner has. The session then takes a second floor, which excuses only these nodes.
  std::optional<NodeTags> unheard = {};

  /// Adds the receipt of another step of the same request. The result has no dots.
  void add(const Receipt& step);
};

/// The results are never empty, so an empty field of a message means "no session".
[[nodiscard]] Bytes encode(const Demand& demand);
[[nodiscard]] Bytes encode(const Receipt& receipt);
/// Errors: invalid_argument.
[[nodiscard]] Result<Demand> decode_demand(BytesView bytes);
/// Returns 32 bits that identify the cluster in tokens. The result is never 0.
[[nodiscard]] std::uint32_t tag_of(ClusterId cluster);
/// `ring` changes whenever a partition changes its owners. Older tags then match no node.
[[nodiscard]] std::uint64_t tag_of(NodeId node, std::uint64_t ring);
/// Returns an error if the session that sent `demand` belongs to another cluster. If this cluster
/// answered, the session would forget floors that it still needs in its own cluster.
[[nodiscard]] Result<void> check_cluster(BytesView demand, ClusterId cluster);
/// Errors: corrupt; unsupported_version if `bytes` is empty, because an older node has answered.
[[nodiscard]] Result<Receipt> decode_receipt(BytesView bytes);

}  // namespace coterie::session
