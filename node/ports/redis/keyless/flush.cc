#include "node/ports/redis/keyless/flush.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/env/mailbox.h"
#include "base/wire/stretched.h"
#include "node/ports/redis/commands/server.h"

namespace coterie::redis {
namespace {

/// In an eventual database, a flush erases the values that were written until this long after its
/// start, and begins to erase after twice this time. If the clocks differ by less, it erases every
/// earlier value, and none that was written after it had erased the first.
constexpr auto flush_clock_margin = std::chrono::milliseconds(50);
/// The control loop answers sooner, but its answer is lost if the shard's mailbox is full.
constexpr auto flush_answer_time = std::chrono::seconds(60);

}  // namespace

Flush::~Flush() {
  for (const auto& entry : running_) context_.timers.cancel(entry.second.timer);
}

bool Flush::execute(const Command& command, Words words, Caller& caller, Done& done) {
  if (command.name != "flushdb" && command.name != "flushall") return false;
  const std::chrono::milliseconds wall = context_.clock.wall_now().time_since_epoch();
  Running flush{.serial = ++last_serial_,
                .began = context_.clock.now(),
                .began_ms = static_cast<std::uint64_t>(wall.count())};
  auto planned = plan(command.name == "flushall", caller.database, flush);
  if (planned && !is_valid_flush(words)) planned = std::unexpected(Bytes(syntax_error));
  if (!planned) {
    done(error_reply(planned.error()));
    return true;
  }
  const ConnectionId connection = caller.connection;
  const std::uint64_t serial = flush.serial;
  flush.done = std::move(done);
  Running& kept = running_[connection] = std::move(flush);
  if (kept.by_epochs.empty()) {
    on_flushed(connection, serial, {});
    return true;
  }
  kept.timer = context_.timers.start(stretched(flush_answer_time), [this, connection, serial] {
    on_flushed(connection, serial, fail(ErrorCode::unknown_outcome, "the flush has not ended"));
  });
  const auto pass_on = [this, connection, serial, mailbox = context_.mailbox](Result<void> result) {
    (void)mailbox->post([this, connection, serial, outcome = std::move(result)] {
      on_flushed(connection, serial, outcome);
    });
  };
  if (!context_.order_flush(kept.by_epochs, pass_on)) {
    on_flushed(connection, serial, fail(ErrorCode::overloaded, "this node is too busy"));
  }
  return true;
}

Refusable<void> Flush::plan(bool is_all, std::size_t selected, Running& out) const {
  if (const auto own = context_.database(selected); !own) return std::unexpected(own.error());
  const std::vector<std::string> names = context_.database_names();
  std::vector<Database> linearizable;
  for (std::size_t number = 0; number < names.size(); ++number) {
    if (names[number].empty() || (!is_all && number != selected)) continue;
    const auto database = context_.database(number);
    if (!database) return std::unexpected(database.error());
    const bool has_epochs = database->is_linearizable && database->has_large_changes;
    (has_epochs ? linearizable : out.by_walks).push_back(*database);
  }
  // An atomic database is one register, so it needs epochs only to share its moment with others.
  if (linearizable.size() == 1 && linearizable[0].is_atomic) {
    out.by_walks.push_back(linearizable[0]);
    return {};
  }
  for (const Database& database : linearizable) out.by_epochs.push_back(database.bucket);
  return {};
}

void Flush::on_flushed(ConnectionId connection, std::uint64_t serial, const Result<void>& result) {
  const auto found = running_.find(connection);
  if (found == running_.end() || found->second.serial != serial) return;
  Running& flush = found->second;
  context_.timers.cancel(flush.timer);
  if (!result || flush.by_walks.empty()) {
    Done done = std::move(flush.done);
    running_.erase(found);
    return done(result ? Bytes(ok_reply) : error_reply(result.error()));
  }
  if (std::ranges::all_of(flush.by_walks, &Database::is_linearizable)) return walk(connection);
  const Duration left = flush.began + 2 * flush_clock_margin - context_.clock.now();
  flush.timer =
      context_.timers.start(std::max(left, Duration()), [this, connection] { walk(connection); });
}

void Flush::walk(ConnectionId connection) {
  Running flush = std::move(running_.extract(connection).mapped());
  const auto margin_ms = static_cast<std::uint64_t>(flush_clock_margin.count());
  walks_.erase(connection, flush.by_walks, flush.began_ms + margin_ms, std::move(flush.done));
}

void Flush::forget(Caller& caller) {
  const auto ended = running_.extract(caller.connection);
  if (!ended.empty()) context_.timers.cancel(ended.mapped().timer);
}

}  // namespace coterie::redis
