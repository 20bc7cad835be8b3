#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "base/random.h"
#include "client/callback.h"
#include "client/core/call.h"
#include "client/core/call_table.h"
#include "client/core/causes.h"
#include "client/core/change_numbers.h"
#include "client/core/connections/links.h"
#include "client/core/connections/ring_source.h"
#include "client/core/exchange.h"
#include "client/core/goodbyes.h"
#include "client/core/node_health.h"
#include "client/core/retry_rules.h"
#include "client/core/target_choice.h"
#include "client/core/write_attempts.h"
#include "client/options.h"
#include "client/requests.h"

namespace coterie::client {

/// The logic of a client: routing, retries and deadlines. It uses only the clock, timers and
/// transport that it is given, and runs on their event loop's thread. `Client` supplies libuv
/// implementations of these; the simulator supplies simulated ones.
class ClientCore final : public TransportHandler, private LinkUser {
 public:
  struct Environment {
    const Clock& clock;
    Timers& timers;
  };

  /// `seeds` are the parsed addresses of Options::seeds.
  ClientCore(const Environment& environment, Options options, std::vector<Address> seeds,
             Random random);
  ClientCore(const ClientCore&) = delete;
  ClientCore& operator=(const ClientCore&) = delete;
  /// Calls close().
  ~ClientCore() override;

  /// Starts fetching the ring from the seed nodes. Must be called once, before any other function.
  /// The transport must stay alive until close().
  void attach(Transport& transport);
  /// Fails all calls with `closed`, and tells the registers that this client has changed that they
  /// may forget it. Calls `done` once, within limits::client_goodbye_time. Call close() afterwards.
  void say_goodbye(std::move_only_function<void()> done);
  /// Fails all calls with `closed` and closes the connections. Later calls fail at once.
  void close();

  /// Each of these functions starts a call. The callback runs later, from a timer or a network
  /// event. After close(), the callback runs immediately.
  void get(Key key, const GetOptions& options, Callback<GetResult> done);
  void write(Write write, const PutOptions& options, Callback<PutResult> done);
  void scan(Range range, const Cursor& cursor, const ScanOptions& options, Callback<ScanPage> done);
  void remove_range(Range range, const RemoveRangeOptions& options, Callback<RemovedRange> done) {
    start(RemoveRangeCall{std::move(range), options, std::move(done)}, options.deadline);
  }
  void find(Query query, Cursor cursor, const FindOptions& options, Callback<ScanPage> done) {
    start(FindCall{std::move(query), std::move(cursor), options, std::move(done), random_.next()},
          options.deadline);
  }
  void apply(Batch batch, const ApplyOptions& options, Callback<Applied> done);
  void transact(Transaction transaction, const ApplyOptions& options, Callback<Applied> done) {
    start(transaction_call(std::move(transaction), options, std::move(done)), options.deadline);
  }
  void send(BackupCall call) { start(std::move(call), std::nullopt); }
  void send(FrameCall call, std::chrono::milliseconds deadline) {
    start(std::move(call), deadline);
  }
  /// Asks for the ring now, because the caller expects the epoch `wanted` or a newer one.
  void seek_ring(EpochNumber wanted) { source_.seek(wanted); }
  /// Calls `done` when the ring is known. If all seeds have failed, `done` gets the error
  /// `unavailable`.
  void when_ready(Callback<std::shared_ptr<const Epoch>> done);

  /// Calls `done` when no call is in progress.
  void when_idle(std::move_only_function<void()> done);

  [[nodiscard]] std::size_t pending() const { return calls_.size(); }
  /// Returns the epoch that the client uses, or nullptr until the first ring has arrived.
  [[nodiscard]] std::shared_ptr<const Epoch> epoch() const { return source_.ring().epoch; }
  [[nodiscard]] const Ring& known_ring() const { return source_.ring(); }
  [[nodiscard]] const Environment& environment() const { return env_; }
  [[nodiscard]] std::chrono::milliseconds deadline() const { return options_.deadline; }
  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] bool is_seed(const Address& address) const { return source_.is_seed(address); }
  /// Returns the address that was dialled, or null if the client no longer has this connection.
  [[nodiscard]] const Address* address_of(ConnectionId connection) const {
    return links_.owns(connection) ? links_.address_of(connection) : source_.address_of(connection);
  }

  void on_open(ConnectionId connection, const wire::Hello& theirs) override;
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) override;
  void on_closed(ConnectionId connection, const Error& why) override;

 private:
  /// A scope guard that every event handler creates on entry. Handlers may call each other, so
  /// guards may nest. When the outermost guard is destroyed, ClientCore starts queued calls and
  /// flushes its links.
  class Event {
   public:
    explicit Event(ClientCore& core) : core_(core) { ++core_.events_; }
    Event(const Event&) = delete;
    Event& operator=(const Event&) = delete;
    ~Event() {
      if (core_.events_ == 1) core_.settle();
      --core_.events_;
    }

   private:
    ClientCore& core_;
  };

  // The following functions take a call from its start to its callback.
  void start(Call::Request request, std::optional<std::chrono::milliseconds> deadline,
             const Result<void>& checked = {});
  [[nodiscard]] Callback<GetResult> resolving(const Key& key, const GetOptions& options,
                                              Callback<GetResult> done);
  [[nodiscard]] Result<void> accept(const Call::Request& request, std::chrono::milliseconds time);
  void fail_all();
  void call_idle();
  void wake();
  void settle();
  [[nodiscard]] bool may_start() const;
  void start_queued();
  void on_ring();
  void on_unreachable(const Error& why);
  void on_timer(CallId id);
  void arm(Call& call, Instant at, Instant now);
  void expire(Call& call);
  void shed(Call& call);
  void finish(Call& call, Error error);
  [[nodiscard]] Call::Request take_out(Call& call);
  [[nodiscard]] Call* find(CallId id) { return calls_.find(id); }

  // The following functions handle the individual attempts of a call.
  void route(Call& call);
  [[nodiscard]] TargetChoice choice();
  void wait_for(Call& call, const Target& target);
  bool drop_late(CallId id) override;
  std::optional<Bytes> next_frame(CallId id, TryId try_id, RunId run,
                                  std::uint64_t features) override;
  void on_not_sent(CallId id, const Error& why) override;
  void on_lost(CallId id, TryId try_id, const Error& why) override;
  void on_link_due() override { const Event event(*this); }
  void on_reply(const Links::Sent& sent, const wire::FrameHeader& header, BytesView body,
                Instant now);
  void on_failure(Call& call, Error error, bool was_sent);
  void wait_for_rate_limit(Call& call);
  void on_silence(Call& call);
  void look_for_other(Call& call, Instant now);
  [[nodiscard]] Duration patience(const Target& target) const;
  [[nodiscard]] bool is_silent(const Target& target, Instant now) const;
  void try_again(Call& call, NextTry where, bool was_sent);
  void try_after(Call& call, Duration pause);
  [[nodiscard]] std::optional<Duration> next_pause(const Call& call, bool was_sent);

  Environment env_;
  Options options_;
  Random random_;
  Counters counters_;
  RetryBudget budget_;
  RingSource source_;
  Links links_;
  NodeHealth health_;
  ChangeNumbers changes_;
  Causes causes_{links_, source_};
  Goodbyes goodbyes_;
  WritesInDoubt in_doubt_;
  TimerId goodbye_timer_;
  bool is_ending_ = false;  // true once say_goodbye() or close() is called
  bool is_closed_ = false;
  int events_ = 0;  // how many nested event handlers are running; see Event
  bool is_waking_ = false;
  TimerId wake_;

  CallTable calls_;
  std::size_t bytes_ = 0;    // the memory used by all calls in progress
  std::size_t started_ = 0;  // calls that count towards the limit Options::in_flight
  std::deque<CallId> queue_;
  std::vector<Callback<std::shared_ptr<const Epoch>>> ready_;
  std::vector<std::move_only_function<void()>> idle_;
};

}  // namespace coterie::client
