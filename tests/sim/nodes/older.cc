#include "tests/sim/nodes/older.h"

#include <cstring>
#include <utility>

namespace coterie::sim {
namespace {

/// The number of the field `is_repair` in ReplicaWrite (base/wire/peer_messages.fbs). An older
/// version of the program knows neither this field nor the later ones.
constexpr std::size_t first_newer_field = 4;

/// Removes the fields from `first_newer_field` on from a message. In FlatBuffers, a table has a
/// vtable. It contains its own size, the size of the table, and an offset for each field. If the
/// offset is 0, the field is absent.
void drop_fields(char* body, std::size_t body_bytes) {
  std::uint32_t root = 0;
  std::memcpy(&root, body, sizeof root);
  if (root + sizeof(std::int32_t) > body_bytes) return;
  std::int32_t to_vtable = 0;
  std::memcpy(&to_vtable, body + root, sizeof to_vtable);
  const std::int64_t vtable = static_cast<std::int64_t>(root) - to_vtable;
  if (vtable < 0 || vtable + 4 > static_cast<std::int64_t>(body_bytes)) return;
  std::uint16_t vtable_bytes = 0;
  std::memcpy(&vtable_bytes, body + vtable, sizeof vtable_bytes);
  if (vtable + vtable_bytes > static_cast<std::int64_t>(body_bytes)) return;
  const std::size_t from = 4 + 2 * first_newer_field;
  if (vtable_bytes > from) std::memset(body + vtable + from, 0, vtable_bytes - from);
}

}  // namespace

bool OlderProtocol::send(ConnectionId connection, Bytes&& frame) {
  if (is_older_) {
    const auto header = wire::decode_header(frame);
    if (header && header->kind == wire::Kind::replica_write) {
      drop_fields(frame.data() + wire::header_bytes, header->body_bytes);
    }
  }
  return transport_->send(connection, std::move(frame));
}

void OlderProtocol::on_frame(ConnectionId connection, const wire::FrameHeader& header,
                             BytesView body) {
  if (!is_older_ || header.kind != wire::Kind::replica_write) {
    return handler_.on_frame(connection, header, body);
  }
  // The message must stay aligned. It is too long to be stored inside the string object, so the
  // copy is on the heap and therefore aligned.
  Bytes older(body);
  drop_fields(older.data(), older.size());
  handler_.on_frame(connection, header, older);
}

}  // namespace coterie::sim
