#include "node/ports/admin/inner_port.h"

#include <future>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/limits.h"
#include "base/text/text.h"
#include "node/shard/shard.h"

namespace coterie::admin {
namespace {

/// Collects an answer. The waiting thread wakes when this object ends, also if its shard drops it.
struct InnerCall {
  InnerCall() = default;
  InnerCall(const InnerCall&) = delete;
  InnerCall& operator=(const InnerCall&) = delete;
  ~InnerCall() { answer.set_value(is_whole ? std::move(bytes) : Bytes()); }

  std::promise<Bytes> answer;
  Bytes bytes;
  bool is_whole = false;
};

/// The connections of one shard's server. Each has one request. The threads of the admin port
/// limit their number.
class InnerStreams final : public ShardTask, public ByteStreams {
 public:
  InnerStreams(const Port& port, const Parts& parts)
      : closing_(parts.shard.clock(), parts.timers, [this] { report_closed(); }),
        server_(port.make_server({.shard = parts.shard,
                                  .timers = parts.timers,
                                  .turns = parts.turns,
                                  .streams = *this,
                                  .mailbox = parts.mailbox,
                                  .seed = parts.seed})) {}

  void serve(BytesView request, const StreamEnds& sender, std::unique_ptr<InnerCall> call) {
    const ConnectionId id{++last_id_};
    calls_.emplace(id, std::move(call));
    server_->on_open(id, sender);
    server_->on_bytes(id, request);
  }

  void send(ConnectionId id, Bytes bytes) override {
    if (const auto call = calls_.find(id); call != calls_.end()) call->second->bytes += bytes;
  }
  [[nodiscard]] std::size_t queued_bytes(ConnectionId /*id*/) const override { return 0; }
  void set_reading(ConnectionId /*id*/, bool /*is_reading*/) override {}
  void close(ConnectionId id) override { finish(id, true); }
  void abort(ConnectionId id) override { finish(id, false); }

 private:
  void finish(ConnectionId id, bool is_whole) {
    const auto call = calls_.find(id);
    if (call == calls_.end()) return;
    call->second->is_whole = is_whole;
    calls_.erase(call);
    // The connection is on the stack, so the server must destroy it later.
    closed_.push_back(id);
    closing_.set(Instant());
  }

  void report_closed() {
    for (const ConnectionId id : std::exchange(closed_, {})) server_->on_closed(id);
  }

  std::uint64_t last_id_ = 0;
  std::map<ConnectionId, std::unique_ptr<InnerCall>> calls_;
  std::vector<ConnectionId> closed_;
  Alarm closing_;
  std::unique_ptr<PortServer> server_;
};

Bytes inner_request_bytes(const InnerRequest& request) {
  Bytes out(request.method);
  out.append(" ").append(request.target).append(" HTTP/1.1\r\nHost: localhost\r\n");
  out.append("Connection: close\r\nContent-Length: ").append(std::to_string(request.body.size()));
  out.append("\r\n").append(request.lines).append("\r\n").append(request.body);
  return out;
}

/// Reads an answer of the node's own server. Returns nullopt if there is none.
std::optional<InnerAnswer> inner_answer_in(BytesView bytes) {
  constexpr BytesView head_end = "\r\n\r\n";
  const std::size_t head_bytes = bytes.find(head_end);
  if (head_bytes == BytesView::npos) return std::nullopt;
  const BytesView head = bytes.substr(0, head_bytes);
  const auto status = whole_number<int>(cut_at(head, ' ').second.substr(0, 3));
  const auto header = [head](BytesView start) {
    const std::size_t at = head.find(start);
    return at == BytesView::npos ? Bytes()
                                 : Bytes(cut_at(head.substr(at + start.size()), '\r').first);
  };
  return InnerAnswer{.status = status.value_or(500),
                     .context = header("\r\nCoterie-Context: "),
                     .body = Bytes(bytes.substr(head_bytes + head_end.size())),
                     .warning = header("\r\nCoterie-Warning: ")};
}

}  // namespace

InnerPort::InnerPort(Node& node, const Port& port)
    : node_(node),
      task_(node.add_task([port](const ShardTask::Parts& parts) -> std::unique_ptr<ShardTask> {
        return std::make_unique<InnerStreams>(port, parts);
      })) {}

Result<InnerAnswer> InnerPort::ask(const InnerRequest& request, StreamEnds sender) const {
  auto call = std::make_unique<InnerCall>();
  auto answer = call->answer.get_future();
  auto serve = [task = task_, bytes = inner_request_bytes(request), ends = std::move(sender),
                kept = std::move(call)](Shard& shard) mutable {
    static_cast<InnerStreams&>(shard.task(task)).serve(bytes, ends, std::move(kept));
  };
  if (!node_.post_to(PartitionId{0}, std::move(serve))) {
    return fail(ErrorCode::unavailable, "the node is too busy, or is stopping; try again");
  }
  if (answer.wait_for(limits::admin_order_patience) == std::future_status::ready) {
    if (auto out = inner_answer_in(answer.get())) return *std::move(out);
  }
  if (request.method == "GET") {
    return fail(ErrorCode::unavailable, "the node's shard did not answer; try again");
  }
  return fail(ErrorCode::unknown_outcome,
              "the node's shard did not answer; the write may have happened, so read the record");
}

}  // namespace coterie::admin
