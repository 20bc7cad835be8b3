#include "node/ports/native/native_protocol.h"

#include <algorithm>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"
#include "base/wire/messages_accounts.h"
#include "node/common/copy_health.h"
#include "node/service/request.h"

namespace coterie {
namespace {

Result<service::Answer> within_a_frame(Bytes&& frame) {
  if (frame.size() <= wire::large_frame_bytes) return service::Answer{std::move(frame)};
  return fail(ErrorCode::too_large, "the answer has " + std::to_string(frame.size()) +
                                        " bytes, but the protocol allows at most " +
                                        std::to_string(wire::large_frame_bytes) +
                                        "; resolve the concurrent values of the key, or delete it");
}

std::unexpected<Error> too_many_to_answer(std::size_t siblings) {
  return fail(ErrorCode::too_many_siblings,
              "the key has " + std::to_string(siblings) +
                  " concurrent values, but an answer can hold at most " +
                  std::to_string(limits::siblings_a_frame));
}

/// Serves a request that may write, unless only nodes may send it. `bucket` is null if it is
/// unknown.
template <class Request>
void serve_if_allowed(const NativeProtocol::Parts& parts, const Bucket* bucket,
                      const service::Call& call, const Request& request) {
  const service::FileRules& rules = parts.file_rules;
  const auto is_client = [&] { return parts.connections.peer(call.connection) == nullptr; };
  const bool has_rules = bucket != nullptr && bucket->holds_files() && is_client();
  if constexpr (std::is_same_v<Request, wire::Put>) {
    if (!has_rules) return parts.service.serve(call, request);
    const auto taken = rules.put ? rules.put(request) : std::nullopt;
    if (taken) return parts.service.serve(call, *taken);
  } else {
    const registers::Function& function = parts.service.describe(request);
    if (function.right == registers::Function::Right::node && is_client()) {
      return parts.service.refuse(
          call, {.code = ErrorCode::invalid_argument, .message = "only nodes call this function"});
    }
    if (!has_rules) return parts.service.serve(call, request, function);
    const auto taken = rules.apply ? rules.apply(request, function) : std::nullopt;
    if (taken) return parts.service.serve(call, *taken, parts.service.describe(*taken));
  }
  parts.service.refuse(call, service::files_refusal());
}

}  // namespace

NativeProtocol::NativeProtocol(const Parts& parts)
    : parts_(parts), id_(parts_.service.add(*this, {.name = "native"})) {}

void NativeProtocol::set_view(std::shared_ptr<const RingView> view) {
  if (view_ == nullptr || view_->epoch != view->epoch) {
    const Bucket* hidden = view->epoch->bucket(system_bucket_name);
    system_bucket_ = hidden == nullptr ? BucketId{} : hidden->id;
    has_rate_limits_ = std::ranges::any_of(view->epoch->buckets(), &Bucket::has_max_rate);
    epochs_.set(view->epoch);
  }
  view_ = std::move(view);
}

void NativeProtocol::on_frame(ConnectionId connection, const wire::FrameHeader& header,
                              BytesView body) {
  const service::Call call{
      .protocol = id_,
      .connection = connection,
      .request_id = header.request_id,
      .deadline_ms = header.deadline_ms,
      .bytes = wire::header_bytes + body.size(),
      .arrived = {.earliest = parts_.turns.waits_since(), .latest = parts_.turns.began()},
      .is_metered = has_rate_limits_ && parts_.connections.peer(connection) == nullptr};
  const auto serve = [&]<class Request>(const Result<Request>& request) {
    if (!request) return parts_.service.refuse(call, request.error());
    if (system_bucket_ != BucketId{} && service::key_of(*request).bucket == system_bucket_ &&
        parts_.connections.peer(connection) == nullptr) {
      return parts_.service.refuse(
          call, {.code = ErrorCode::unknown_bucket, .message = "the bucket does not exist"});
    }
    if constexpr (std::is_same_v<Request, wire::Put> || std::is_same_v<Request, wire::Apply>) {
      serve_if_allowed(parts_, view_->epoch->bucket(request->key.bucket), call, *request);
    } else {
      parts_.service.serve(call, *request);
    }
  };
  switch (header.kind) {
    case wire::Kind::get:
      return serve(wire::decode<wire::Get>(body));
    case wire::Kind::put:
      return serve(wire::decode<wire::Put>(body));
    case wire::Kind::scan:
      return serve(wire::decode<wire::Scan>(body));
    case wire::Kind::apply: {
      const auto apply = wire::decode<wire::Apply>(body);
      if (!apply || !apply->forwarded) return serve(apply);
      return serve(
          parts_.service.router().without_rivalry(*apply, parts_.connections.peer(connection)));
    }
    case wire::Kind::log_in:
      // If this node has accounts, ClientGuard answers a login before it gets here. Without
      // accounts, every login succeeds.
      return send(connection, header.request_id, {wire::encode(wire::LogInReply{}, {})});
    default: {
      const auto request = wire::decode<wire::RingRequest>(body);
      if (!request) return parts_.service.refuse(call, request.error());
      parts_.connections.send(connection, ring_reply(connection, *request, header.request_id));
    }
  }
}

Bytes NativeProtocol::ring_reply(ConnectionId connection, const wire::RingRequest& request,
                                 std::uint64_t request_id) {
  const auto& epoch = *view_->epoch;
  wire::RingReply reply{.number = epoch.number(), .self = parts_.self};
  // Another node asks only to see that this shard answers (PeerLinks).
  if (parts_.connections.peer(connection) != nullptr) {
    return wire::encode(reply, {.request_id = request_id});
  }
  const auto ignores_windows = [&epoch](const PeerView& peer) {
    return peer.meta.shards > 0 && epoch.member(peer.node) != nullptr &&
           (peer.meta.features & wire::write_windows_feature) == 0;
  };
  if (std::ranges::none_of(view_->peers, ignores_windows)) {
    reply.clock_ms = service::ms_since_1970(parts_.service.wall_now());
  }
  if (request.have != epoch.number()) {
    const auto* client = parts_.connections.find(connection);
    reply.epoch = epochs_.encoded_for(client == nullptr ? 0 : client->features);
  }
  const auto slow = avoided_nodes(*view_);
  std::vector<std::string> texts;
  // The reply holds views of the strings in `texts`, so the vector must never reallocate.
  texts.reserve(3 * view_->peers.size());
  for (const auto& peer : view_->peers) {
    if (epoch.member(peer.node) == nullptr) continue;
    const bool is_known = peer.meta.shards > 0;
    texts.push_back(is_known ? peer.meta.client.text() : std::string());
    texts.push_back(is_known ? peer.meta.peer.text() : std::string());
    texts.push_back(peer.meta.redis.port != 0 ? peer.meta.redis.text() : std::string());
    reply.members.push_back({.node = peer.node,
                             .liveness = peer.liveness,
                             .shards = peer.meta.shards,
                             .client_address = texts[texts.size() - 3],
                             .peer_address = texts[texts.size() - 2],
                             .redis_address = texts.back(),
                             .is_slow = has_node(slow, peer.node),
                             .features = peer.meta.features});
  }
  for (const Bucket& bucket : epoch.buckets()) {
    if (!bucket.database_number || bucket.is_staging()) continue;
    reply.redis_databases.push_back({.bucket = bucket.id, .number = *bucket.database_number});
  }
  return wire::encode(reply, {.request_id = request_id});
}

Result<service::Answer> NativeProtocol::to_answer(const wire::GetReply& reply) const {
  if (reply.siblings.size() > limits::siblings_a_frame) {
    return too_many_to_answer(reply.siblings.size());
  }
  return within_a_frame(wire::encode(reply, {}));
}

Result<service::Answer> NativeProtocol::to_answer(const wire::PutReply& reply) const {
  return within_a_frame(wire::encode(reply, {}));
}

Result<service::Answer> NativeProtocol::to_answer(const wire::ScanReply& reply) const {
  for (const auto& entry : reply.entries) {
    if (entry.siblings.size() > limits::siblings_a_frame) {
      return too_many_to_answer(entry.siblings.size());
    }
  }
  return within_a_frame(wire::encode(reply, {}));
}

Result<service::Answer> NativeProtocol::to_answer(const wire::ApplyReply& reply) const {
  return within_a_frame(wire::encode(reply, {}));
}

service::Answer NativeProtocol::to_answer(const Error& error) const {
  return {wire::encode(wire::to_reply(error), {})};
}

service::Answer NativeProtocol::translate(const wire::FrameHeader& header, BytesView body) const {
  Bytes frame(wire::header_bytes, '\0');
  wire::encode_header(header, frame.data());
  frame.append(body);
  return {std::move(frame)};
}

void NativeProtocol::send(ConnectionId connection, std::uint64_t request_id,
                          service::Answer&& answer) {
  const std::size_t bytes = answer.bytes.size();
  if (bytes > limits::frame_bytes && bytes > parts_.connections.frame_limit(connection)) {
    answer =
        to_answer(Error{.code = ErrorCode::too_large,
                        .message = "the concurrent values of a key have " + std::to_string(bytes) +
                                   " bytes, more than the release of the asking program can "
                                   "receive; read and resolve them with a newer release"});
  }
  wire::set_request_id(request_id, answer.bytes.data());
  parts_.connections.send(connection, std::move(answer.bytes));
}

ConnectionLoad* NativeProtocol::load(ConnectionId connection) {
  auto* found = parts_.connections.find(connection);
  return found == nullptr ? nullptr : &found->load;
}

}  // namespace coterie
