#include "node/peers/bundles.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/packing/compression.h"
#include "base/spare_buffers.h"
#include "base/wire/codec.h"
#include "base/wire/site_limits.h"

namespace coterie {

void Bundles::on_frame(ConnectionId connection, wire::Kind kind) {
  if (kind != wire::Kind::relay && kind != wire::Kind::replica_write) return;
  const auto found = far_.find(connection);
  if (found != far_.end()) found->second.hurried_until = clock_.now() + limits::owner_patience;
}

bool Bundles::send(ConnectionId connection, Bytes frame) {
  Waiting& waiting = far_.at(connection);
  const auto header = wire::decode_header(frame);
  if (!header || frame.size() > limits::bundled_frame_bytes) {
    flush(connection, waiting);
    return transport_->send(connection, std::move(frame));
  }
  // The queue is filling up. Send the frame at once, so that the caller learns of a refusal.
  if (transport_->queued_bytes(connection) >= limits::peer_queue_bytes / 4) {
    flush(connection, waiting);
    return send_now(connection, std::move(frame), 1);
  }
  using enum wire::Kind;
  const Instant now = clock_.now();
  const bool is_vote = header->kind == relayed || header->kind == replica_write_reply;
  const bool may_wait = header->kind == relay_later || (is_vote && now > waiting.hurried_until);
  waiting.due = std::min<Instant>(waiting.due, may_wait ? now + limits::bundle_wait : now);
  waiting.frames += frame;
  ++waiting.count;
  give_back(std::move(frame));
  if (waiting.frames.size() >= limits::bundle_bytes || waiting.count >= limits::bundle_frames) {
    flush(connection, waiting);
  } else {
    alarm_.set(waiting.due);
  }
  return true;
}

void Bundles::send_due() {
  const Instant now = clock_.now();
  for (auto& [connection, waiting] : far_) {
    if (waiting.due <= now) flush(connection, waiting);
    if (waiting.count > 0) alarm_.set(waiting.due);
  }
}

void Bundles::flush(ConnectionId connection, Waiting& waiting) {
  Bytes frames = std::exchange(waiting.frames, {});
  const std::size_t count = std::exchange(waiting.count, 0);
  waiting.due = Instant::max();
  // Sending fails only on a closed connection, and the transport reports the loss by itself.
  if (count > 0) static_cast<void>(send_now(connection, std::move(frames), count));
}

bool Bundles::send_now(ConnectionId connection, Bytes frames, std::size_t count) {
  Bytes packed;
  const bool is_compressed = compress(Compression::zstd, frames, packed);
  if (is_compressed || count > 1) {
    Bytes bundle = wire::encode(
        wire::Bundle{.is_compressed = is_compressed, .frames = is_compressed ? packed : frames},
        {});
    saved_bytes_ += frames.size() - std::min(frames.size(), bundle.size());
    if (count > 1 || bundle.size() < frames.size()) frames = std::move(bundle);
  }
  return transport_->send(connection, std::move(frames));
}

Result<void> Bundles::open(BytesView body, const Take& take) {
  const auto bundle = wire::decode<wire::Bundle>(body);
  if (!bundle) return std::unexpected(bundle.error());
  Bytes plain;  // a copy also aligns the frames
  constexpr std::size_t bytes_most = limits::bundle_bytes + limits::bundled_frame_bytes;
  if (!bundle->is_compressed) {
    plain = bundle->frames;
  } else if (auto fine = decompress(Compression::zstd, bundle->frames, bytes_most, plain); !fine) {
    return fine;
  }
  for (BytesView rest = plain; !rest.empty();) {
    const auto header = wire::decode_header(rest);
    if (!header) return std::unexpected(header.error());
    rest.remove_prefix(wire::header_bytes);
    if (header->body_bytes > rest.size() || header->kind == wire::Kind::bundle) {
      return fail(ErrorCode::corrupt, "the bundle is cut short, or holds another bundle");
    }
    take(*header, rest.substr(0, header->body_bytes));
    rest.remove_prefix(header->body_bytes);
  }
  return {};
}

}  // namespace coterie
