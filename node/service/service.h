#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/env/timers.h"
#include "base/histogram.h"
#include "base/ids.h"
#include "base/wire/batch.h"
#include "base/wire/messages.h"
#include "node/common/background_budget.h"
#include "node/common/clamped_clock.h"
#include "node/coordinator/common/slab.h"
#include "node/coordinator/coordinator.h"
#include "node/registers/call.h"
#include "node/service/activity/request_meter.h"
#include "node/service/admission.h"
#include "node/service/client_protocol.h"
#include "node/service/forwards.h"
#include "node/service/mesh.h"
#include "node/service/parked_frames.h"
#include "node/service/placements.h"
#include "node/service/quorum_watch.h"
#include "node/service/request.h"
#include "node/service/router.h"
#include "storage/records/record_roles.h"

namespace coterie::service {

/// An admitted read that a follower serves. The number of its call is its ClientHandle.
struct FollowerRead {
  registers::Call call;
  Bytes key;  ///< the stored key of its register
  Instant deadline;
  bool has_others = false;
};

/// Serves the requests of clients on one shard, for all client protocols. It asks the Router where
/// a request belongs, and Admission whether it may go. It waits for records that are not in memory.
/// Then the coordinator executes the request, or it is passed on to another shard or node. Every
/// request gets exactly one answer.
///
/// A request is a struct of base/wire/messages.h. It becomes a frame only if it is forwarded to
/// another node. Used by one thread.
class Service {
 public:
  struct Parts {
    const RecordRoles& roles;
    ClampedClock& clock;
    Timers& timers;
    const Store& store;
    Mesh& mesh;
    PeerLinks& links;
    ParkedFrames& parked;
    BackgroundBudget& budget;
    Placements& placements;
    coordinator::Coordinator& coordinator;
    Admission::Parts admission;
    Log& log;
    /// Calls Shard::settle(), which must run after each event to report lost links and set the
    /// shard's timer. The service uses it after handling a request that had to wait or came from
    /// another shard.
    std::function<void()> settle;
    /// Serves a read without a coordinator. It must end with answer() or fail().
    std::function<void(FollowerRead)> read_as_follower;
    /// Describes the records that a cold store must fetch for a page of a scan.
    std::function<std::vector<Wanted>(const wire::ReplicaScan&)> wanted_by;
    /// Checks that the bucket's indexes can list the values of a batch.
    std::function<Result<void>(const wire::Batch&, const Bucket&)> check_terms = {};
  };
  struct Options {
    NodeId node;
    ShardIndex shard;
    std::uint16_t shards = 1;
    std::uint64_t value_bytes = limits::value_bytes_default;
    std::uint64_t register_value_bytes = limits::register_bytes;  ///< in linearizable buckets
    Admission::Limits admission;
    Duration slow{0};  ///< the threshold for counting a request as slow; 0 disables it
  };
  struct Counters {
    std::uint64_t gets = 0;
    std::uint64_t puts = 0;
    std::uint64_t scans = 0;
    std::uint64_t applies = 0;
    std::uint64_t failed = 0;
    std::uint64_t expired = 0;  // requests whose deadline passed while they were parked
    std::uint64_t passed_between_shards = 0;
    Histogram get_latency;
    Histogram put_latency;
  };

  Service(const Parts& parts, const Options& options);
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;
  ~Service();

  /// Registers a protocol. Call this before the first request, and in the same order on every
  /// shard. The protocol must outlive this object.
  ProtocolId add(ClientProtocol& protocol, activity::Caller caller);
  void set_view(std::shared_ptr<const RingView> view) {
    meter_.set_epoch(view->epoch);
    quorums_.set_view(view);
    router_.set_view(view);
    admission_.set_view(view);
    view_ = std::move(view);
  }
  [[nodiscard]] const Epoch& epoch() const { return *view_->epoch; }
  [[nodiscard]] const registers::Function& describe(const wire::Apply& apply) const {
    return parts_.coordinator.describe(apply);
  }
  /// Returns the time from which this node makes timestamps.
  [[nodiscard]] WallTime wall_now() const { return parts_.clock.wall_now(); }
  [[nodiscard]] coordinator::Now now() const;

  void serve(const Call& call, const wire::Get& get) { execute(from_here(call), get); }
  void serve(const Call& call, const wire::Put& put) { execute(from_here(call), put); }
  void serve(const Call& call, const wire::Scan& scan) { execute(from_here(call), scan); }
  /// `function` comes from describe().
  void serve(const Call& call, const wire::Apply& apply, const registers::Function& function);
  /// Replies with an error to a request that could not be parsed.
  void refuse(const Call& call, const Error& error) { refuse(from_here(call), error); }
  /// Lets the shard report lost links and set its timer. Call this after serve(), unless the shard
  /// itself is handling the current event.
  void settle() const { parts_.settle(); }

  // These functions receive requests and answers from other shards of this node (see Mesh).
  void on_passed(const PassedRequest& passed);
  void on_passed_answer(coordinator::ClientHandle client, Answer answer);

  // The coordinator and QuorumReads call these functions to answer a request. `waits` tells how
  // long the request waited for its owners. If it is null, the service asks the coordinator.
  template <class Reply>
  void answer(coordinator::ClientHandle client, const Reply& reply,
              const coordinator::Waits* waits = nullptr) {
    const Client* found = clients_.find(client.value);
    if (found == nullptr) return;
    auto made = protocol_of(found->call).to_answer(reply);
    if (!made) return fail(client, made.error());
    if constexpr (std::is_same_v<Reply, wire::ScanReply>) made->has_records = has_records(reply);
    Ending ending{.waits = waits};
    if constexpr (std::is_same_v<Reply, wire::GetReply>)
      ending.siblings = std::max<std::size_t>(reply.siblings.size(), 1);
    if constexpr (std::is_same_v<Reply, wire::PutReply>)
      ending.siblings = std::max<std::size_t>(reply.siblings, 1);
    send(client, *found, *std::move(made), ending);
  }
  void fail(coordinator::ClientHandle client, const Error& error);

  /// Starts a request anew if another owner is likely to answer; see Forwards::Parts::stuck.
  [[nodiscard]] bool start_anew(coordinator::ClientHandle handle, const AnyRequest& request,
                                Instant deadline);
  /// Counts a request that its client has refused without calling serve().
  void count_failure() { ++counters_.failed; }
  /// Call this about once a second (see Admission).
  void note_running() { admission_.note_running(policy()); }

  [[nodiscard]] const Router& router() const { return router_; }
  /// The shard gives this object the replies of other nodes, and tells it of lost or silent links.
  [[nodiscard]] Forwards& forwards() { return forwards_; }
  [[nodiscard]] const Forwards& forwards() const { return forwards_; }
  [[nodiscard]] QuorumWatch& quorums() { return quorums_; }
  [[nodiscard]] const QuorumWatch& quorums() const { return quorums_; }
  [[nodiscard]] Admission& admission() { return admission_; }
  [[nodiscard]] const Admission& admission() const { return admission_; }
  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] const activity::RequestMeter& meter() const { return meter_; }
  [[nodiscard]] std::size_t in_progress() const { return clients_.size(); }

 private:
  using ClientHandle = coordinator::ClientHandle;
  using Place = Router::Place;

  /// The shard to which the client is connected. If that is another one, `client` identifies the
  /// request there.
  struct Origin {
    ShardIndex shard;
    ClientHandle client = {};
  };
  struct Client {
    Call call;
    Origin from;
    Admission::Ticket ticket;
    Histogram* latency = nullptr;
    TimerId patience;  // the timer that ends the request if another shard does not answer in time
    activity::Timing timing;
    std::uint8_t moves = 0;     // how often the request was taken away from a silent owner
    bool may_have_run = false;  // true for a change that such an owner may have executed
    // Slab calls this before it reuses the object. There is nothing to clear, because admitting the
    // next request overwrites all members.
    void reset() {}
  };
  /// The outcome of a client request, for the shard's request statistics.
  struct Ending {
    const Error* error = nullptr;
    // The number of siblings of the key after a successful get or put; a missing key counts as 1. 0
    // for all other answers.
    std::size_t siblings = 0;
    bool is_dismissed = false;  // the caller asks again in another way, and only that counts
    const coordinator::Waits* waits = nullptr;
  };
  struct Incoming {
    Call call;
    Origin from;
    /// The handle of a request that was admitted before and had to wait for its records. Empty for
    /// a new request.
    std::optional<ClientHandle> client = {};
    bool may_have_run = false;  ///< as in Client
    /// The keys of the pages that it has waited for, sorted.
    std::vector<Bytes> fetched_pages = {};
    unsigned page_fetches = 0;
    Duration rehearsed{};    ///< the time that it has spent to find its pages
    bool has_share = false;  ///< true if the request has waited for its bucket's share
  };

  [[nodiscard]] Incoming from_here(const Call& call) const {
    return {.call = call, .from = {options_.shard}};
  }
  void execute(const Incoming& in, const wire::Get& get);
  void execute(const Incoming& in, const wire::Put& put);
  void execute(const Incoming& in, const wire::Scan& scan);
  void execute(const Incoming& in, const wire::Apply& apply, const registers::Function& function);
  void execute(const Incoming& in, const wire::Apply& apply) {
    execute(in, apply, describe(apply));
  }
  /// Executes a request that has waited, has left another owner, or has come from another shard.
  void execute(const Incoming& in, const AnyRequest& request);

  void relay(ClientHandle handle, const wire::FrameHeader& header, BytesView body);

  /// Returns true if this shard must execute the request, and false if the request was forwarded or
  /// refused.
  template <class Request>
  [[nodiscard]] bool is_ours(const Incoming& in, const Place& place, const Request& request);
  template <class Request>
  void forward(const Incoming& in, Place place, Request request);
  template <class Request>
  void pass_to(ShardIndex shard, const Incoming& in, const Place& place, const Request& request);
  template <class Request>
  [[nodiscard]] std::optional<ClientHandle> admit(const Incoming& in, const Place& place,
                                                  const Request& request,
                                                  activity::Route route = activity::Route::here);
  template <class Request>
  void park(const Incoming& in, const Request& request, ClientHandle client,
            std::vector<Wanted> wanted);
  template <class Request>
  [[nodiscard]] ParkedFrames::Serve resumption(const Incoming& in, const Request& request,
                                               ClientHandle client);
  template <class Request>
  [[nodiscard]] bool waits_as_background(Incoming in, const Request& request, ClientHandle client);
  template <class Request>
  void delay(const Incoming& in, const Request& request, ClientHandle client);
  template <class Request>
  [[nodiscard]] bool waits_for_share(const Incoming& in, const Place& place, const Request& request,
                                     ClientHandle client);
  [[nodiscard]] Admission::Ticket& ticket_of(ClientHandle client) {
    return clients_.find(client.value)->ticket;
  }
  [[nodiscard]] bool is_at_hand(const Incoming& in, BytesView key) const {
    return in.client.has_value() || parts_.store.is_at_hand(Space::records, key);
  }
  [[nodiscard]] bool park_for_pages(const Incoming& in,
                                    const coordinator::Coordinator::Request& request, BytesView key,
                                    const wire::Apply& apply);

  void refuse(const Incoming& in, const Error& error);
  [[nodiscard]] const autopilot::Policy& policy() const { return view_->epoch->autopilot().policy; }
  [[nodiscard]] ClientProtocol& protocol_of(const Call& call) const {
    return *protocols_[call.protocol.value];
  }
  /// Ends a request, and sends its answer to where the request came from.
  void send(ClientHandle handle, const Client& client, Answer&& answer, Ending ending);
  static bool has_records(const wire::ScanReply& page) {
    return !page.entries.empty() || page.count > 0;
  }
  void measure(const Client& client, Ending ending);

  Parts parts_;
  Options options_;
  // the protocols in which clients are answered, indexed by ProtocolId
  std::vector<ClientProtocol*> protocols_;
  std::shared_ptr<const RingView> view_;
  Admission admission_;
  Forwards forwards_;
  coordinator::Slab<Client> clients_;
  Counters counters_;
  activity::RequestMeter meter_;
  QuorumWatch quorums_;
  Router router_;
};

}  // namespace coterie::service
