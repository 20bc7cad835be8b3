#include "node/ports/redis/redis_port.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <memory>
#include <utility>

#include "base/env/posix/system.h"
#include "node/ports/redis/commands/run.h"
#include "node/ports/redis/lua/catalog.h"
#include "node/ports/redis/lua/interpreter.h"
#include "node/ports/redis/server/server.h"
#include "node/service/large_changes.h"
#include "node/shard/shard.h"
#include "redis_formats/record_roles.h"

namespace coterie::redis {
namespace {

/// The state that the shards of a node share.
struct PortState {
  std::array<Counters, limits::shards_most> counters;
  Config config;
  accounts::Accounts* accounts = nullptr;
  /// A register remembers each client that has changed it lately. So a node counts as one client.
  std::shared_ptr<service::ChangeNumbers> numbers =
      std::make_shared<service::ChangeNumbers>(random_bits());
  std::shared_ptr<Observers> observers = std::make_shared<Observers>();
  InterimChoices interim;
  Adoption::Propose propose;
  OrderFlush order_flush;
};

Duration thread_cpu_time() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

Result<Bytes> run_with_clock(registers::Draft& draft, BytesView arguments) {
  thread_local lua::Interpreter interpreter;
  return run(draft, arguments, thread_cpu_time, &interpreter);
}

/// Off the event loop, scripts may take ten times as long, because their commands do.
Result<Bytes> run_large(registers::Draft& draft, BytesView arguments) {
  return run(
      draft, arguments, [] { return thread_cpu_time() / 10; }, nullptr);
}

std::shared_ptr<service::LargeChanges> make_large_changes(const Port::Parts& parts,
                                                          service::LocalClient& requests) {
  static constexpr registers::Function function{
      .name = function_name, .run = run_large, .only_reads = only_reads};
  service::LargeChanges::Parts large{
      .roles = record_roles,
      .clock = parts.shard.clock(),
      .timers = parts.timers,
      .requests = requests,
      .function = function,
      .make_worker = [make = parts.make_worker] { return make("large changes", 1); },
      .seed = parts.seed + 2};
  if (const std::uint64_t limit = parts.shard.options().memory.node_bytes; limit != 0) {
    large.sizes.read_bytes =
        std::min(large.sizes.read_bytes,
                 std::max(limit / limits::large_change_memory_parts, limits::register_work_bytes));
  }
  return std::make_shared<service::LargeChanges>(std::move(large));
}

Result<Bytes> run_catalog_with_clock(registers::Draft& draft, BytesView arguments) {
  return run_catalog(draft, arguments, thread_cpu_time);
}

/// Returns the error reply for a refused connection. Both messages below are standard Redis errors,
/// which clients recognize and retry.
Bytes refuse_connection(const Error& why) {
  return error_reply(why.code == ErrorCode::overloaded ? "ERR max number of clients reached"
                                                       : "LOADING " + why.message);
}

std::unique_ptr<PortServer> make_server(PortState& state, const Port::Parts& parts) {
  Shard& shard = parts.shard;
  auto requests = shard.make_local_client("redis", parts.seed, state.numbers);
  Context context{.clock = shard.clock(),
                  .timers = parts.timers,
                  .requests = *requests,
                  .config = state.config,
                  .self = shard.options().node,
                  .shard = shard.options().shard,
                  .counters = std::span(state.counters).first(shard.options().shards),
                  .random = Random(parts.seed),
                  .view = [&shard]() -> const RingView& { return shard.view(); },
                  .accounts = state.accounts,
                  .mailbox = parts.mailbox};
  context.interim_choice = [&state](BucketId bucket) { return state.interim.of(bucket); };
  context.memory = shard.options().memory;
  context.observers = state.observers;
  context.order_flush = state.order_flush;
  context.large_changes = make_large_changes(parts, *requests);
  auto server = std::make_unique<Server>(
      std::move(context), std::move(requests), parts.streams,
      [&](Context& kept) { return make_extensions(kept, shard, state.numbers, thread_cpu_time); });
  server->start_adoption(shard.make_background_client(parts.seed + 1, state.numbers), state.interim,
                         state.propose);
  return server;
}

}  // namespace

std::span<const registers::Function> register_functions() {
  static constexpr auto functions = std::to_array<registers::Function>({
      {.name = function_name,
       .run = run_with_clock,
       .only_reads = only_reads,
       .callers_say_goodbye = false,
       .right = registers::Function::Right::write_bucket},
      {.name = catalog_function_name,
       .run = run_catalog_with_clock,
       .only_reads = only_reads,
       .right = registers::Function::Right::admin},
  });
  return functions;
}

Port make_port(const Config& config, accounts::Accounts& accounts, Adoption::Propose propose,
               OrderFlush order_flush) {
  const auto state = std::make_shared<PortState>();
  state->config = config;
  state->propose = std::move(propose);
  state->order_flush = std::move(order_flush);
  if (accounts.mode() != AccountsMode::off) state->accounts = &accounts;
  std::vector<Port::Listen> further;
  if (const auto& at = config.redis.sentinel_listen)
    further.push_back({"redis.sentinel_listen", *at});
  if (const auto& at = config.redis.replica_listen)
    further.push_back({"redis.replica_listen", *at});
  return {.setting = "redis.listen",
          .address = *config.redis.listen,
          .further = std::move(further),
          .refusal = refuse_connection,
          .make_server = [state](const Port::Parts& parts) { return make_server(*state, parts); }};
}

}  // namespace coterie::redis
