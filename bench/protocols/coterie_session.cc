#include "bench/protocols/coterie_session.h"

#include <utility>

#include "base/env/posix/system.h"
#include "base/env/uv/uv_transport.h"
#include "client/core/log_in.h"
#include "client/values.h"

namespace coterie::bench {
namespace {

class CoterieSession final : public Session {
 public:
  CoterieSession(UvLoop& loop, SessionListener& listener, const CoterieTarget& target,
                 KeySpace& space)
      : listener_(listener),
        space_(space),
        r_(target.r),
        w_(target.w),
        session_(target.has_sessions ? client::Session::begin() : client::Session()),
        is_adding_(target.is_adding),
        // The client's random numbers must not depend on --random-seed. Otherwise two benchmarks
        // with the same seed would use the same request ids, and nodes would mistake the second
        // one's puts for retries.
        core_({.clock = loop.clock(), .timers = loop.timers()}, target.client, target.seeds,
              Random(random_bits())),
        log_ins_(target.client.account, loop.timers(), core_),
        transport_(loop, log_ins_, {.tls = target.tls}) {
    log_ins_.attach(transport_);
    core_.attach(transport_);
  }
  ~CoterieSession() override { core_.close(); }

  void when_ready(std::function<void(const Result<void>&)> done) override {
    core_.when_ready([this, done = std::move(done)](const auto& ring) {
      const Bucket* bucket = ring ? (*ring)->bucket(space_.key(0).bucket) : nullptr;
      is_linearizable_ = bucket != nullptr && bucket->is_linearizable();
      done(ring ? Result<void>() : std::unexpected(ring.error()));
    });
  }

  void perform(const Flight& flight) override {
    const Kind kind = flight.operation.kind;
    if (kind != Kind::update && kind != Kind::insert) return read(flight);
    write(flight, space_.context(flight.operation.record));
  }

  [[nodiscard]] client::Counters counters() const override { return core_.counters(); }

 private:
  void read(const Flight& flight) {
    core_.get(
        space_.key(flight.operation.record), {.r = r_, .session = session_},
        [this, flight](Result<client::GetResult> result) { on_read(flight, std::move(result)); });
  }

  void write(const Flight& flight, const client::Context& context) {
    if (is_adding_) return is_linearizable_ ? add(flight) : add_to_counter(flight);
    // Send no context with a put to a linearizable bucket. There the context acts as a condition,
    // so concurrent puts would fail.
    core_.write(
        client::Write::put(space_.key(flight.operation.record), listener_.next_value(),
                           is_linearizable_ ? client::Context{} : context),
        {.w = w_, .session = session_},
        [this, flight](const Result<client::PutResult>& result) { on_written(flight, result); });
  }

  void add(const Flight& flight) {
    client::Key key = space_.key(flight.operation.record);
    core_.apply({.bucket = std::move(key.bucket),
                 .partition_key = std::move(key.partition_key),
                 .steps = {client::Change::add({}, 1)}},
                {}, [this, flight](const Result<client::Applied>& result) {
                  if (flight.operation.kind == Kind::insert)
                    space_.on_inserted(flight.operation.record);
                  if (!result) return listener_.on_failed(flight, result.error());
                  listener_.on_answered(flight, false);
                });
  }

  void add_to_counter(const Flight& flight) {
    core_.write(
        client::ValueChange().add(1).of(space_.key(flight.operation.record)),
        {.w = w_, .r = r_, .session = session_},
        [this, flight](const Result<client::PutResult>& result) { on_written(flight, result); });
  }

  void on_read(const Flight& flight, Result<client::GetResult> result) {
    if (!result) return listener_.on_failed(flight, result.error());
    switch (flight.operation.kind) {
      case Kind::read_modify_write:
        return write(flight, result->context);
      case Kind::resolve:
        space_.set_context(flight.operation.record, result->context);
        break;
      default:
        break;
    }
    listener_.on_answered(flight, !result->is_found());
  }

  void on_written(const Flight& flight, const Result<client::PutResult>& result) {
    const bool is_crowded =
        result ? result->siblings > 1 : result.error().code == ErrorCode::too_many_siblings;
    if (flight.operation.kind == Kind::insert) space_.on_inserted(flight.operation.record);
    if (result && !is_crowded) space_.set_context(flight.operation.record, result->context);
    // Concurrent puts have left several values. Read the key again to get their context, so that
    // the next put replaces them all.
    if (is_crowded) listener_.follow_up(flight, Kind::resolve);
    if (!result) return listener_.on_failed(flight, result.error());
    listener_.on_answered(flight, false);
  }

  SessionListener& listener_;
  KeySpace& space_;
  client::Quorum r_;
  client::Quorum w_;
  client::Session session_;
  bool is_adding_;
  bool is_linearizable_ = false;
  client::ClientCore core_;
  client::LogIns log_ins_;
  UvTransport transport_;
};

}  // namespace

MakeSession coterie_sessions(CoterieTarget target, KeySpace& space) {
  return [target = std::move(target), &space](UvLoop& loop, SessionListener& listener,
                                              std::size_t) -> std::unique_ptr<Session> {
    return std::make_unique<CoterieSession>(loop, listener, target, space);
  };
}

}  // namespace coterie::bench
