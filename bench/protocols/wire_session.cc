#include "bench/protocols/wire_session.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "bench/protocols/wire_channel.h"

namespace coterie::bench {
namespace {

class WireSession final : public Session {
 public:
  WireSession(UvLoop& loop, SessionListener& listener, const WireTarget& target, KeySpace& space,
              std::size_t number)
      : listener_(listener), space_(space), target_(target) {
    if (target.route) {
      for (const Address& server : target.servers) add_channel(loop, server);
      return;
    }
    const Address& own = target.servers[number % target.servers.size()];
    while (channels_.size() < target.pool) add_channel(loop, own);
  }

  void when_ready(std::function<void(const Result<void>&)> done) override {
    ready_ = std::move(done);
    tell_if_ready();
  }

  void perform(const Flight& flight) override {
    const std::string key = space_.key(flight.operation.record).partition_key;
    WireChannel& channel = target_.route ? *channels_[target_.route(key)] : least_busy();
    const Kind kind = flight.operation.kind;
    if (kind == Kind::update || kind == Kind::insert) {
      const client::Context revision =
          target_.has_revisions ? space_.context(flight.operation.record) : client::Context();
      channel.protocol().replace(key, listener_.next_value(), revision.bytes(), channel.out());
    } else {
      channel.protocol().read(key, channel.out());
    }
    channel.expect(flight);
  }

  void flush() override {
    // Do not send while the answers from one socket read are being handled. Each answer may cause a
    // new request, and all of these are sent together after the last answer.
    if (is_in_batch_) return;
    for (const auto& channel : channels_) channel->flush();
  }

  void expire(Instant now) override {
    for (const auto& channel : channels_) {
      if (is_alive_ && !channel->waiting().empty() &&
          channel->waiting().front().begun + target_.deadline < now) {
        channel->break_off({.code = ErrorCode::expired, .message = "no answer in time"});
      }
    }
  }

  [[nodiscard]] bool is_alive() const override { return is_alive_; }

 private:
  WireChannel& least_busy() {
    return **std::ranges::min_element(
        channels_, {}, [](const auto& channel) { return channel->waiting().size(); });
  }

  void add_channel(UvLoop& loop, const Address& server) {
    ++connecting_;
    channels_.push_back(std::make_unique<WireChannel>(
        loop, server, target_.make_protocol(),
        WireChannel::Events{
            .on_connected = [this](const Result<void>& result) { on_connected(result); },
            .on_answer = [this](const Flight& flight,
                                const Answer& answer) { on_answer(flight, answer); },
            .on_batch =
                [this](bool is_begin) {
                  is_in_batch_ = is_begin;
                  flush();
                },
            .on_broken = [this](const Error& error) { on_broken(error); }}));
  }

  void on_connected(const Result<void>& result) {
    --connecting_;
    if (!result && connected_) connected_ = result;
    tell_if_ready();
  }

  void tell_if_ready() {
    if (connecting_ == 0 && ready_) std::exchange(ready_, nullptr)(connected_);
  }

  void on_answer(const Flight& flight, const Answer& answer) {
    note_end(flight);
    // A plain read leaves the revision alone, because a newer write may have overtaken it.
    if (!answer.revision.empty() && flight.operation.kind != Kind::read) {
      space_.set_context(flight.operation.record, client::Context::from_bytes(answer.revision));
    }
    if (!answer.refusal) return listener_.on_answered(flight, answer.is_missing);
    // Read the current revision, so that the next write of the record can succeed.
    if (answer.is_conflict) listener_.follow_up(flight, Kind::resolve);
    const ErrorCode code = answer.is_conflict ? ErrorCode::condition_failed : ErrorCode::refused;
    listener_.on_failed(flight, {.code = code, .message = *answer.refusal});
  }

  void note_end(const Flight& flight) {
    if (flight.operation.kind == Kind::insert) space_.on_inserted(flight.operation.record);
  }

  void on_broken(const Error& error) {
    is_alive_ = false;
    for (const auto& channel : channels_) {
      for (const Flight& flight : std::exchange(channel->waiting(), {})) {
        note_end(flight);
        listener_.on_failed(flight, error);
      }
    }
  }

  SessionListener& listener_;
  KeySpace& space_;
  const WireTarget target_;
  std::vector<std::unique_ptr<WireChannel>> channels_;
  std::size_t connecting_ = 0;
  Result<void> connected_;
  std::function<void(const Result<void>&)> ready_;
  bool is_in_batch_ = false;
  bool is_alive_ = true;
};

}  // namespace

MakeSession wire_sessions(WireTarget target, KeySpace& space) {
  return [target = std::move(target), &space](UvLoop& loop, SessionListener& listener,
                                              std::size_t number) -> std::unique_ptr<Session> {
    return std::make_unique<WireSession>(loop, listener, target, space, number);
  };
}

}  // namespace coterie::bench
