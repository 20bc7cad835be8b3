#include "node/peers/packing_transport.h"

#include <array>
#include <utility>

#include "base/packing/compression.h"
#include "base/packing/packing_limits.h"
#include "base/spare_buffers.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"
#include "ring/bucket_kinds.h"
#include "ring/sites.h"
#include "storage/records/key.h"

namespace coterie {
namespace {

Compression method_of(const Epoch& epoch, BucketId id) {
  const Bucket* bucket = epoch.bucket(id);
  return bucket == nullptr ? Compression::none : bucket->compression;
}

Compression method_of(const Epoch& epoch, const wire::Key& key) {
  return method_of(epoch, key.bucket);
}

Compression method_of(const Epoch& epoch, BytesView stored_key) {
  const auto parts = decode_key(stored_key);
  return parts ? method_of(epoch, parts->bucket) : Compression::none;
}

/// A list may mix buckets. Its first entry of a compressed bucket decides for the whole frame.
template <class Entry>
Compression method_of(const Epoch& epoch, const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) {
    if (const auto method = method_of(epoch, entry.key); method != Compression::none) return method;
  }
  return Compression::none;
}

template <class Message, class Field>
Compression method_by(const Epoch& epoch, BytesView body, Field Message::*field) {
  const auto message = wire::decode<Message>(body);
  return message ? method_of(epoch, (*message).*field) : Compression::none;
}

/// Returns the compression of a frame that has both records and their keys.
Compression method_of_frame(const Epoch& epoch, wire::Kind kind, BytesView body) {
  using enum wire::Kind;
  if (kind == replica_write) return method_by(epoch, body, &wire::ReplicaWrite::key);
  if (kind == put) return method_by(epoch, body, &wire::Put::key);
  if (kind == apply) return method_by(epoch, body, &wire::Apply::key);
  if (kind == replica_scan_reply) return method_by(epoch, body, &wire::ReplicaScanReply::entries);
  if (kind == stream_batch_reply) return method_by(epoch, body, &wire::StreamBatchReply::entries);
  return Compression::none;
}

/// Returns how to compress the answer to a request. These answers do not name their bucket, so the
/// request decides.
Compression method_of_answer(const Epoch& epoch, wire::Kind kind, BytesView body) {
  using enum wire::Kind;
  if (kind == replica_read) return method_by(epoch, body, &wire::ReplicaRead::key);
  if (kind == register_prepare) return method_by(epoch, body, &wire::RegisterPrepare::key);
  if (kind == replica_records) return method_by(epoch, body, &wire::ReplicaRecords::wanted);
  if (kind == get) return method_by(epoch, body, &wire::Get::key);
  if (kind == apply) return method_by(epoch, body, &wire::Apply::key);
  if (kind == scan) return method_by(epoch, body, &wire::Scan::bucket);
  return Compression::none;
}

}  // namespace

void PackingTransport::set_epoch(std::shared_ptr<const Epoch> epoch) {
  epoch_ = std::move(epoch);
  has_compression_ = has_compression(epoch_->buckets());
  requests_.resize(has_compression_ ? limits::packed_requests : 0);
  for (const auto& [connection, node] : able_) {
    if (are_apart(*epoch_, self_, node)) bundles_.add(connection);
  }
}

void PackingTransport::on_open(ConnectionId connection, const wire::Hello& theirs) {
  if (theirs.role == wire::Role::peer && (theirs.features & wire::packing_feature) != 0) {
    able_[connection] = theirs.node;
    if (are_apart(*epoch_, self_, theirs.node)) bundles_.add(connection);
  }
}

PackingTransport::Request& PackingTransport::slot(ConnectionId connection,
                                                  std::uint64_t request_id) {
  constexpr std::uint64_t golden_ratio = 0x9E3779B97F4A7C15;
  const std::uint64_t hash = (connection.value * golden_ratio + request_id) * golden_ratio;
  return requests_[(hash >> 32) % requests_.size()];
}

void PackingTransport::note_request(ConnectionId connection, const wire::FrameHeader& header,
                                    BytesView body) {
  if (!able_.contains(connection)) return;
  const Compression method = method_of_answer(*epoch_, header.kind, body);
  if (method == Compression::none) return;
  slot(connection, header.request_id) = {
      .connection = connection, .id = header.request_id, .method = method};
}

bool PackingTransport::send(ConnectionId connection, Bytes&& frame) {
  if (bundles_.has(connection)) return bundles_.send(connection, std::move(frame));
  const std::size_t plain_bytes = frame.size();
  if (!has_compression_ || plain_bytes < limits::packed_frame_bytes_least ||
      !able_.contains(connection)) {
    return transport_->send(connection, std::move(frame));
  }
  Bytes sent = pack(connection, std::move(frame));
  const std::size_t saved = plain_bytes - sent.size();
  if (!transport_->send(connection, std::move(sent))) return false;
  saved_bytes_ += saved;
  return true;
}

Bytes PackingTransport::pack(ConnectionId connection, Bytes frame) {
  const auto header = wire::decode_header(frame);
  if (!header) return frame;
  const BytesView body = BytesView(frame).substr(wire::header_bytes);
  const Request& asked = slot(connection, header->request_id);
  const Compression method = asked.connection == connection && asked.id == header->request_id
                                 ? asked.method
                                 : method_of_frame(*epoch_, header->kind, body);
  if (method == Compression::none) return frame;
  const bool is_known =
      method == last_method_ && last_plain_.size() == frame.size() && last_plain_.ends_with(body);
  Bytes fresh;
  if (!is_known && !compress(method, body, fresh)) return frame;
  Bytes out = wire::encode(wire::Packed{.inner_kind = std::to_underlying(header->kind),
                                        .method = std::to_underlying(method),
                                        .body = is_known ? last_compressed_ : fresh},
                           {.request_id = header->request_id, .deadline_ms = header->deadline_ms});
  if (out.size() >= frame.size()) return frame;
  if (!is_known && frame.size() <= limits::packed_kept_bytes) {
    last_plain_.swap(frame);
    last_compressed_ = std::move(fresh);
    last_method_ = method;
  }
  give_back(std::move(frame));
  return out;
}

Result<PackingTransport::Frame> PackingTransport::unpack(ConnectionId connection,
                                                         const wire::FrameHeader& header,
                                                         BytesView body) const {
  if (!able_.contains(connection)) return fail(ErrorCode::refused, "only nodes compress frames");
  const auto packed = wire::decode<wire::Packed>(body);
  if (!packed) return std::unexpected(packed.error());
  Frame out{.header = header, .body = {}};
  out.header.kind = static_cast<wire::Kind>(packed->inner_kind);
  if (out.header.kind == wire::Kind::packed) {
    return fail(ErrorCode::corrupt, "the frame is compressed twice");
  }
  constexpr std::size_t body_bytes_most = wire::large_frame_bytes - wire::header_bytes;
  const auto method = static_cast<Compression>(packed->method);
  if (auto fine = decompress(method, packed->body, body_bytes_most, out.body); !fine) {
    return std::unexpected(fine.error());
  }
  out.header.body_bytes = static_cast<std::uint32_t>(out.body.size());
  // The header must pass the same checks as one that has come from a socket.
  std::array<char, wire::header_bytes> bytes{};
  wire::encode_header(out.header, bytes.data());
  if (const auto fine = wire::decode_header({bytes.data(), bytes.size()}); !fine) {
    return std::unexpected(fine.error());
  }
  return out;
}

}  // namespace coterie
