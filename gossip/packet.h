#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <variant>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "gossip/cluster_tag.h"
#include "gossip/member.h"
#include "gossip/seal.h"

/// The wire format of gossip. UDP packets and the member tables that nodes exchange over TCP are
/// both wrapped in an envelope with these little-endian fields:
///
///   u32 magic, u8 version, u8 kind, u8 key id, u8 zero,
///   u64 cluster name hash, u64 cluster id hash, 128-bit sender, u64 sender's instance,
///   u32 + u64 + u64 epoch lineage, number and hash, body, u64 tag over all before it
///
/// The body of a packet is a list of messages. Each has a u8 kind, a varint length and its bytes. A
/// reader skips kinds that it does not know, so that nodes of different versions can talk. The body
/// of a member table is a varint count and that many entries, with the sender's own entry first.
namespace coterie::gossip {

// The format version of plaintext packets. Version 2 is taken by encrypted packets.
inline constexpr std::uint8_t packet_version = 1;
inline constexpr std::size_t envelope_bytes = 76;  // the size of a packet's header and seal
// The maximum number of accusers in a SuspectClaim. An accuser is a member that probed the
// suspected node and got no answer.
inline constexpr std::size_t accusers_most = 8;
/// Incarnations at or above this limit are rejected, so that incrementing one never overflows.
inline constexpr std::uint64_t incarnation_end = 1ULL << 63;

enum class EnvelopeKind : std::uint8_t { packet = 1, exchange_request = 2, exchange_reply = 3 };

struct Header {
  ClusterTag cluster;
  NodeId sender;
  /// A random id for this run of the sender. When a node receives a packet with its own node id,
  /// this field shows whether the packet is its own or comes from another process with the same
  /// node id.
  std::uint64_t instance = 0;
  EpochMark epoch;
};

/// Checks that the node `target` is alive. That node answers with an Ack that has the same sequence
/// number. Any other receiver does not answer.
struct Ping {
  std::uint32_t sequence = 0;
  NodeId target;
};

/// A message that confirms that `subject` is alive. It comes either from `subject` itself, or from
/// a member that probed `subject` on the receiver's behalf.
struct Ack {
  std::uint32_t sequence = 0;
  NodeId subject;
};

/// A reply to a PingRequest: the sender has pinged `subject`, but has no answer yet. A Nack also
/// shows that its sender is alive.
struct Nack {
  std::uint32_t sequence = 0;
  NodeId subject;
};

/// Asks the receiver to ping `target` on the sender's behalf.
struct PingRequest {
  std::uint32_t sequence = 0;
  NodeId target;
  Address address;
};

struct AliveClaim {
  NodeId id;
  std::uint64_t incarnation = 0;
  Address address;
  Bytes meta;
};

struct SuspectClaim {
  NodeId id;
  std::uint64_t incarnation = 0;
  /// The members that got no answer from the suspected node, sorted by id. The list has between 1
  /// and accusers_most entries.
  std::vector<NodeId> accusers;
};

struct DeadClaim {
  NodeId id;
  std::uint64_t incarnation = 0;
};

struct LeftClaim {
  NodeId id;
  std::uint64_t incarnation = 0;
};

/// The sender's wall-clock time, in milliseconds since 1970. This message accompanies an Ack and
/// has the same sequence number.
struct ClockShown {
  std::uint32_t sequence = 0;
  std::uint64_t wall_ms = 0;
};

/// The time on which most clocks of the cluster have agreed, as far as the sender knows. It follows
/// the ClockShown of the same moment. Older releases skip this message.
struct ClockAgreed {
  std::uint64_t wall_ms = 0;
};

using Message = std::variant<Ping, Ack, Nack, PingRequest, AliveClaim, SuspectClaim, DeadClaim,
                             LeftClaim, ClockShown, ClockAgreed>;

/// One entry in a member table that nodes exchange.
struct TableEntry {
  AliveClaim member;
  MemberState state = MemberState::alive;
  /// How many seconds the member has been in `state`, by the sender's clock.
  std::uint32_t age_s = 0;
};

/// Why a received gossip message was refused. Each reason has its own counter.
enum class EnvelopeFault : std::uint8_t { malformed, newer_version, other_cluster, unverified };

struct Envelope {
  EnvelopeKind kind = EnvelopeKind::packet;
  Header header;
  /// The bytes between the header and the seal. Points into the buffer passed to open_envelope().
  BytesView body;
};

/// Parses the header of a received message, and verifies its seal and that it comes from this
/// cluster.
[[nodiscard]] std::expected<Envelope, EnvelopeFault> open_envelope(BytesView bytes,
                                                                   const ClusterTag& ours,
                                                                   const PacketSeal& seal);
[[nodiscard]] Result<std::vector<Message>> decode_messages(BytesView body);
[[nodiscard]] Result<std::vector<TableEntry>> decode_table(BytesView body);

/// Encodes one message for a gossip packet, preceded by its kind and length.
[[nodiscard]] Bytes encode_message(const Message& message);
[[nodiscard]] Bytes encode_table(const std::vector<TableEntry>& entries);

/// Builds a gossip packet or a message with a member table. finish() adds the seal.
class EnvelopeWriter {
 public:
  EnvelopeWriter(EnvelopeKind kind, const Header& header, const PacketSeal& seal,
                 std::size_t limit_bytes);

  /// Appends `part` to the body. Returns false and appends nothing if the size limit would be
  /// exceeded.
  bool add(BytesView part);
  [[nodiscard]] std::size_t room() const;
  [[nodiscard]] bool empty() const { return bytes_.size() + 8 == envelope_bytes; }
  [[nodiscard]] Bytes finish();

 private:
  const PacketSeal& seal_;
  std::uint8_t key_id_;
  std::size_t limit_bytes_;
  Bytes bytes_;
};

}  // namespace coterie::gossip
