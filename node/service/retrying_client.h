#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/turns.h"
#include "base/random.h"
#include "node/coordinator/common/slab.h"
#include "node/service/change_numbers.h"
#include "node/service/client_protocol.h"
#include "node/service/local_client.h"
#include "node/service/retry_rules.h"
#include "node/service/service.h"

namespace coterie::service {

/// Implements LocalClient on top of a shard's Service. Like the SDK, it gives each change an id,
/// and retries requests by the rules of retry_rules.h. Requests and answers stay structs while they
/// are in this node.
class RetryingClient final : public LocalClient, public ClientProtocol {
 public:
  struct Parts {
    const Clock& clock;
    Timers& timers;
    const Turns& turns;
    Service& service;
  };

  /// `id` must be random, because it tells this client's changes from those of all other clients.
  /// If `numbers` is null, the client numbers its changes alone.
  RetryingClient(const Parts& parts, activity::Caller caller, std::uint64_t id,
                 std::shared_ptr<ChangeNumbers> numbers = nullptr);
  RetryingClient(const RetryingClient&) = delete;
  RetryingClient& operator=(const RetryingClient&) = delete;
  ~RetryingClient() override;

  void apply(Call call, Then<wire::ApplyReply> then) override;
  void get(const wire::Get& get, Then<wire::GetReply> then) override;
  void get_after_read(const wire::Get& read, Then<wire::GetReply> then) override;
  void put(const wire::Put& put, Then<wire::PutReply> then) override;
  void put_after_read(const wire::Put& write, Then<wire::PutReply> then) override;
  void scan(const wire::Scan& scan, Then<wire::ScanReply> then) override;
  [[nodiscard]] bool is_in_reach(BucketId bucket, BytesView partition_key) const override {
    return parts_.service.router().is_in_reach(bucket, partition_key);
  }
  [[nodiscard]] Standing standing(Audience audience) const override {
    return parts_.service.quorums().standing(audience);
  }
  [[nodiscard]] bool is_lost(NodeId node) const override {
    return std::ranges::binary_search(parts_.service.quorums().lost(parts_.clock.now()), node);
  }

  [[nodiscard]] Result<Answer> to_answer(const wire::GetReply& reply) const override {
    return Answer::copy_of(reply);
  }
  [[nodiscard]] Result<Answer> to_answer(const wire::PutReply& reply) const override {
    return Answer::copy_of(reply);
  }
  [[nodiscard]] Result<Answer> to_answer(const wire::ScanReply& reply) const override {
    return Answer::copy_of(reply);
  }
  [[nodiscard]] Result<Answer> to_answer(const wire::ApplyReply& reply) const override {
    return Answer::copy_of(reply);
  }
  [[nodiscard]] Answer to_answer(const Error& error) const override {
    return Answer::copy_of(std::unexpected(error));
  }
  [[nodiscard]] Answer translate(const wire::FrameHeader& header, BytesView body) const override;
  void send(ConnectionId connection, std::uint64_t request_id, Answer&& answer) override;
  [[nodiscard]] ConnectionLoad* load(ConnectionId connection) override;

 private:
  /// The part of a request's state that begins with default values.
  struct Attempts : RetryState {
    // The sequence number of a request that changes a register. Owners use it to recognise retries.
    // It is 0 until `numbers` assigns it, and stays 0 for other requests.
    std::uint64_t number = 0;
    ChangeNumbers* numbers = nullptr;
    WriteNames::Taken taken;   // the lane of a put with a name
    RequestId put_id;          // of the put's last attempt
    bool stays_here = false;   // true if this node was to coordinate that attempt
    bool may_stay = true;      // false once a shard has wanted to forward the put
    bool takes_turns = false;  // true if its retries wait in turn_queue_
    bool has_turn = false;
    Instant overloaded_until = {};          // the value of overloaded_until_ when its turn began
    Duration excused{};                     // the waiting time that does not count as retry time
    Followers followers = Followers::none;  // as in service::Call, for the current attempt
    TimerId pause;
    ConnectionLoad load;
  };
  struct Pending : Attempts {
    Call call;                          // the function call to send, for an apply
    std::optional<OwnedRequest> plain;  // the request to send, for a get, put or scan
    std::variant<Then<wire::GetReply>, Then<wire::PutReply>, Then<wire::ScanReply>,
                 Then<wire::ApplyReply>>
        then;
    bool runs_once = false;  // a change that no second attempt can replace
    // start() sets the other members.
    void reset() { static_cast<Attempts&>(*this) = {}; }
  };
  struct Arrived {
    std::uint64_t id = 0;
    Answer answer;
  };

  template <class Reply>
  void start(Call call, std::optional<OwnedRequest> plain, Then<Reply> then);
  [[nodiscard]] OwnedRequest with_new_id(wire::Put put);
  void take_number(Pending& pending);
  [[nodiscard]] bool is_hopeless(const Pending& pending) const;
  void try_once(std::uint64_t id);
  void try_after_pause(std::uint64_t id);
  /// Decides whether the retries of a failed read must take turns.
  void note_overload(Pending& pending, const Error& error);
  /// Extends the request's deadline by the time that has passed since `since`.
  void excuse(Pending& pending, Instant since) const;
  void begin_turn();
  /// Lets the next queued read begin when an attempt has ended. If the attempt needed little memory
  /// (`was_light`), two reads begin.
  void end_turn(Pending& pending, bool was_light);
  void serve(std::uint64_t id, Pending& pending);
  void choose_repeat(Pending& pending);
  void name_attempt(wire::Put& put, Pending& pending, Duration patience) const;
  [[nodiscard]] WriteNames& write_names();
  void observe_times(const AnyReply& reply);
  /// Returns the time until Call::not_after_ms.
  [[nodiscard]] Duration time_left(const Call& call) const;
  [[nodiscard]] Instant& follower_pause_of(const Call& call);
  [[nodiscard]] static BucketId bucket_of(const Pending& pending);
  void deliver();
  void on_error(std::uint64_t id, Error error);
  void finish(std::uint64_t id, Result<AnyReply> reply);

  Parts parts_;
  bool is_background_;
  ProtocolId protocol_;
  Random put_names_;  // draws RequestId::high for each put; `low` counts its attempts
  std::uint64_t id_;
  WriteNames* write_names_ = nullptr;              // null until a put needs a name
  const registers::Function* function_ = nullptr;  // saves the lookup if a function repeats
  std::shared_ptr<ChangeNumbers> shared_numbers_;
  std::unique_ptr<ChangeNumbers> own_numbers_;  // made at its first use
  // A follower refuses to read a key that is being changed, and the read is then repeated at the
  // first owner. To avoid two attempts for each read of a busy key, further reads skip the follower
  // for limits::register_guest_pause. Keys are hashed into limits::register_guest_groups groups,
  // and this vector holds the end of each group's pause.
  std::vector<Instant> follower_pauses_;
  coordinator::Slab<Pending> pending_;
  // Large reads that were refused as overloaded retry one after the other. If all tried together,
  // none would get enough memory. This queue holds their ids, and since when they wait.
  std::deque<std::pair<std::uint64_t, Instant>> turn_queue_;
  std::size_t running_turns_ = 0;
  Instant overloaded_until_ = Instant::min();  // until then, a timeout is taken for an overload
  // Answers are queued here and delivered by a later event, because their callbacks may send new
  // requests, and the coordinator must not be re-entered while it is answering.
  std::vector<Arrived> arrived_;
  std::size_t arrived_bytes_ = 0;
  std::optional<Instant> steps_began_;  // set during the callback of a successful request
  Alarm delivery_;
};

}  // namespace coterie::service
