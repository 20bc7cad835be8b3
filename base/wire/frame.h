#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie::wire {

/// The type of the message in a frame's body. The numbers are part of the protocol and are never
/// reused.
enum class Kind : std::uint16_t {
  hello = 1,
  error = 2,
  go_away = 3,
  packed = 4,  // another frame, compressed; only between nodes
  bundle = 5,  // this kind and the next three pass only between sites
  relay = 6,
  relay_later = 7,  // a relay for whose answers no client waits
  relayed = 8,

  get = 10,
  get_reply = 11,
  put = 12,  // a put or a delete
  put_reply = 13,
  scan = 14,
  scan_reply = 15,
  ring = 16,
  ring_reply = 17,
  apply = 18,
  apply_reply = 19,

  epoch_prepare = 20,  // Paxos phase 1 for the next epoch; the reply is an epoch_vote
  epoch_accept = 21,   // Paxos phase 2 for the next epoch; the reply is an epoch_vote
  epoch_vote = 22,

  replica_write = 30,
  replica_write_reply = 31,
  replica_read = 32,
  replica_read_reply = 33,
  replica_scan = 34,
  replica_scan_reply = 35,
  replica_inspect = 36,
  replica_inspect_reply = 37,
  register_prepare = 38,
  register_prepare_reply = 39,

  tree_roots = 40,
  tree_roots_reply = 41,
  tree_cells = 42,
  tree_cells_reply = 43,
  range_digests = 44,
  range_digests_reply = 45,
  range_pieces = 46,
  range_pieces_reply = 47,
  replica_records = 48,
  replica_records_reply = 49,

  push_pull = 50,
  push_pull_reply = 51,
  birth_info = 52,
  birth_info_reply = 53,
  birth_accept = 54,  // asks a node to store the first epoch; the reply is an epoch_reply
  epoch_fetch = 56,
  epoch_reply = 57,
  gossip_keys = 58,
  gossip_keys_reply = 59,

  purge_list = 60,
  purge_list_reply = 61,
  purge_raise = 62,
  purge_raise_reply = 63,
  purge_apply = 64,
  purge_apply_reply = 65,

  epoch_push = 66,
  epoch_push_reply = 67,

  stream_open = 70,
  stream_open_reply = 71,
  stream_batch = 72,
  stream_batch_reply = 73,
  change_evidence = 74,
  change_evidence_reply = 75,
  node_facts = 76,
  node_facts_reply = 77,
  life_mark = 78,
  life_mark_reply = 79,

  broadcast = 80,
  broadcast_reply = 81,

  notes = 90,
  notes_reply = 91,

  snapshot_step = 100,
  snapshot_step_reply = 101,
  snapshot_read = 102,
  snapshot_read_reply = 103,
  snapshot_scan = 104,
  snapshot_scan_reply = 105,
  restore_batch = 106,
  restore_batch_reply = 107,

  log_in = 110,
  log_in_reply = 111,

  glance = 120,
  glance_reply = 121,

  remove_range = 122,
  remove_range_reply = 123,

  find = 124,
  find_reply = 125,
  index_scan = 126,
  index_scan_reply = 127,
};

/// The header of every frame. It has these 24 bytes, little-endian:
///   u32 body length | u16 kind | u16 flags (0) | u64 request id | u32 deadline ms | u32 magic
/// A body of `body_bytes` bytes follows: one FlatBuffers table, padded to a multiple of 8 bytes.
struct FrameHeader {
  Kind kind = Kind::error;
  /// The requester chooses this id, and the reply echoes it. It must be unique among the requests
  /// in flight on the connection.
  std::uint64_t request_id = 0;
  /// The time remaining until the deadline when the frame was sent; 0 means no deadline. Nodes drop
  /// expired requests without executing them.
  std::uint32_t deadline_ms = 0;
  std::uint32_t body_bytes = 0;
};

inline constexpr std::size_t header_bytes = 24;
inline constexpr std::uint32_t frame_magic = 0x31544f43;  // "COT1"

/// Decodes the header at the start of `bytes`, which must have at least header_bytes. After any
/// error the connection must be closed, because the start of the next frame is unknown. Errors:
/// - corrupt: the magic number is missing, or the body's length is not a multiple of 8;
/// - too_large: the frame is longer than large_frame_bytes (a FrameReader may have a lower limit);
/// - unsupported_version: the kind or a flag is unknown.
[[nodiscard]] Result<FrameHeader> decode_header(BytesView bytes);

/// Writes `header` into the first header_bytes of `frame`.
void encode_header(const FrameHeader& header, char* frame);
/// Replaces the request id in the header of `frame`.
void set_request_id(std::uint64_t request_id, char* frame);

}  // namespace coterie::wire
