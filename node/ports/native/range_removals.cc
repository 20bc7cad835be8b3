#include "node/ports/native/range_removals.h"

#include <algorithm>
#include <chrono>

#include "base/wire/codec.h"
#include "base/wire/write_window.h"
#include "node/service/file_rules.h"
#include "node/service/range_removal.h"
#include "node/service/request.h"

namespace coterie {
namespace {

/// A removal begins no further page after this time, or after half of its deadline.
constexpr auto removal_time = std::chrono::milliseconds(1000);

}  // namespace

Result<const Bucket*> RangeRemovals::check(const wire::RemoveRange& range,
                                           const Epoch& epoch) const {
  const Bucket* bucket = epoch.bucket(range.bucket);
  if (bucket == nullptr || bucket->is_system()) {
    return fail(ErrorCode::unknown_bucket, "the bucket does not exist");
  }
  if (bucket->holds_files()) return std::unexpected(service::files_refusal());
  if (bucket->is_staging()) {
    return fail(ErrorCode::refused, "only a restore may write to a staging bucket");
  }
  if (running_ >= running_most) {
    return std::unexpected(
        Error{.code = ErrorCode::overloaded,
              .message = "too many ranges are being deleted; nothing was executed",
              .retry_after_ms = 100});
  }
  const auto in_time = check_window(range.not_after_ms, service::ms_since_1970(clock_.wall_now()));
  return in_time ? Result<const Bucket*>(bucket) : std::unexpected(in_time.error());
}

void RangeRemovals::on_frame(ConnectionId connection, const wire::FrameHeader& header,
                             BytesView body, const Epoch& epoch) {
  const auto answer = [this, connection,
                       id = header.request_id](const Result<wire::RemoveRangeReply>& reply) {
    connections_.send(connection,
                      reply ? wire::encode(*reply, {.request_id = id})
                            : wire::encode(wire::to_reply(reply.error()), {.request_id = id}));
  };
  const auto range = wire::decode<wire::RemoveRange>(body);
  if (!range) return answer(std::unexpected(range.error()));
  const auto bucket = check(*range, epoch);
  if (!bucket) return answer(std::unexpected(bucket.error()));
  const auto half = std::chrono::milliseconds(header.deadline_ms / 2);
  const Duration time = header.deadline_ms == 0 ? removal_time : std::min(half, removal_time);
  ++running_;
  service::remove_range(*requests_, clock_, **bucket, epoch.replicas(), *range, clock_.now() + time,
                        [this, answer](const Result<wire::RemoveRangeReply>& reply) {
                          --running_;
                          answer(reply);
                        });
}

}  // namespace coterie
