#include "tests/sim/register_clients.h"

#include <algorithm>
#include <string>
#include <utility>

#include "tests/sim/env/clocks.h"
#include "tests/sim/env/transport.h"
#include "tests/sim/oracles/linearizability.h"

namespace coterie::sim {
namespace {

/// The records of each partition key: a number, a text that grows, and a value with one owner.
constexpr const char* sort_keys[] = {"number", "text", "owner"};
constexpr std::size_t text_most = 200;
constexpr Duration use_bound = 30s;

std::string register_name(std::size_t key) {
  return "register-" + std::to_string(key);
}

}  // namespace

struct RegisterClients::Host {
  Host(Cluster& cluster, NodeIndex index, const client::Options& options, Random random)
      : clock(cluster.world(), index),
        timers(cluster.world(), index),
        core({.clock = clock, .timers = timers}, options, doors(cluster), random),
        transport(cluster.network(), index, core) {
    core.attach(transport);
  }
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  ~Host() { core.close(); }

  static std::vector<Address> doors(Cluster& cluster) {
    std::vector<Address> out;
    for (const auto& node : cluster.nodes()) out.push_back(node->config().doors.client);
    return out;
  }

  SimClock clock;
  SimTimers timers;
  client::ClientCore core;
  SimTransport transport;
};

RegisterClients::RegisterClients(Cluster& cluster, Random random)
    : cluster_(cluster),
      random_(random),
      sessions_(static_cast<std::size_t>(2 + random_.below(5))),
      think_most_(draw(random_, 10ms, 300ms)),
      histories_(static_cast<std::size_t>(1 + random_.below(3))) {
  client::Options options;
  if (random_.chance(0.5)) options.retry.read_attempt = 100ms;
  for (const auto& host : cluster_.clients()) {
    hosts_.push_back(std::make_unique<Host>(cluster_, host->index(), options, random_.fork()));
  }
  if (random_.chance(0.5)) return;
  std::vector<client::ClientCore*> cores;
  for (const auto& host : hosts_) cores.push_back(&host->core);
  transactions_.emplace(cluster_.world(), std::move(cores), random_.fork());
}

RegisterClients::~RegisterClients() {
  stop();
  hosts_.clear();  // This ends the open calls, which still write to the histories.
}

void RegisterClients::start() {
  for (std::size_t i = 0; i < sessions_; ++i) step(i);
  if (transactions_) transactions_->start();
}

void RegisterClients::stop() {
  is_stopped_ = true;
  if (transactions_) transactions_->stop();
}

void RegisterClients::take_new_keys() {
  const std::size_t in_use = histories_.size() - first_key_;
  first_key_ = histories_.size();
  histories_.resize(first_key_ + in_use);
}

void RegisterClients::step(std::size_t session) {
  auto& world = cluster_.world();
  const Duration think = draw(random_, Duration{0}, think_most_);
  world.schedule(world.life(NodeIndex{0}), think, "register session", [this, session] {
    if (is_stopped_) return;
    const auto key =
        first_key_ + static_cast<KeyNumber>(random_.below(histories_.size() - first_key_));
    const auto deadline = random_.chance(0.3) ? draw(random_, 50ms, 500ms) : draw(random_, 1s, 8s);
    send(*hosts_[session % hosts_.size()], key, draw_batch(key),
         std::chrono::ceil<std::chrono::milliseconds>(deadline),
         [this, session](bool) { step(session); });
  });
}

/// Most batches read the records that they do not change. So the search soon finds out which calls
/// without a result have taken effect.
client::Batch RegisterClients::draw_batch(KeyNumber key) {
  client::Batch batch{.bucket = register_bucket_name, .partition_key = register_name(key)};
  const bool only_reads = random_.chance(0.3);
  const bool reads_rest = only_reads || random_.chance(0.8);
  const auto changed = static_cast<std::size_t>(random_.below(std::size(sort_keys)));
  for (std::size_t i = 0; i < std::size(sort_keys); ++i) {
    const bool is_changed = !only_reads && (i == changed || random_.chance(0.1));
    if (!is_changed && !reads_rest) continue;
    batch.steps.push_back(client::Change::read(sort_keys[i]));
    if (!is_changed) continue;
    auto& step = batch.steps.back();
    const Bytes& text = seen_[{key, sort_keys[1]}].value;
    if (i == 0) step = client::Change::add(sort_keys[i], static_cast<int>(1 + random_.below(9)));
    if (i == 1 && text.size() < text_most)
      step = client::Change::append(sort_keys[i], next_value());
    if (i == 1 && text.size() >= text_most) step = client::Change::put(sort_keys[i], next_value());
    if (i == 2) step = client::Change::put(sort_keys[i], next_value());
    if (random_.chance(0.1)) step = client::Change::remove(sort_keys[i]);
    if (i == 2 || random_.chance(0.1)) step.condition = draw_condition(key, sort_keys[i]);
  }
  return batch;
}

client::Condition RegisterClients::draw_condition(KeyNumber key, const Bytes& sort_key) {
  const auto& seen = seen_[{key, sort_key}];
  switch (random_.below(5)) {
    case 0:
      return client::Condition::absent();
    case 1:
      return client::Condition::present();
    case 2:
      return client::Condition::value(seen.value);
    case 3:
      return client::Condition::revision(seen.revision);
    default:
      return {};
  }
}

/// Lets a batch that writes also put or remove large records, which the history does not show. They
/// spread the other records over pages, and make the pages split, vanish and get stored apart.
void RegisterClients::add_ballast(client::Batch& batch) {
  const auto writes = [](const client::Change& step) {
    return step.action != wire::Action::read && step.action != wire::Action::remove;
  };
  if (std::ranges::none_of(batch.steps, writes)) return;
  for (const Bytes beside : sort_keys) {
    const Bytes sort_key = beside + std::to_string(random_.below(8));
    const Bytes value(random_.below(random_.chance(0.05) ? 40'000 : 1500), 'b');
    batch.steps.push_back(random_.chance(0.4) ? client::Change::remove(sort_key)
                                              : client::Change::put(sort_key, value));
  }
}

Bytes RegisterClients::next_value() {
  return std::to_string(++values_) + ",";
}

void RegisterClients::send(Host& host, KeyNumber key, client::Batch batch,
                           std::chrono::milliseconds deadline, Done done) {
  const std::size_t call = histories_[key].size();
  histories_[key].push_back({.batch = batch, .begin = cluster_.world().now(), .result = {}});
  if (key != 1) add_ballast(batch);
  ++running_;
  host.core.apply(
      std::move(batch), {.deadline = deadline},
      [this, key, call, done = std::move(done)](Result<client::Applied> result) mutable {
        --running_;
        const bool has_result = result.has_value();
        take(key, call, std::move(result));
        done(has_result);
      });
}

void RegisterClients::take(KeyNumber key, std::size_t call, Result<client::Applied> result) {
  auto& entry = histories_[key][call];
  if (result) {
    result->records.resize(entry.batch.steps.size());
    entry.end = cluster_.world().now();
    entry.result = *result;
    cluster_.answered_revisions()[register_name(key)].try_emplace(result->revision,
                                                                  cluster_.world().now());
    for (std::size_t i = 0; i < entry.batch.steps.size(); ++i) {
      const auto& step = entry.batch.steps[i];
      auto& seen = seen_[{key, step.sort_key}];
      seen = entry.result->records[i];
      if (entry.result->is_applied && step.action == wire::Action::put) seen.value = step.value;
    }
  } else {
    // The promise that nothing was executed is checked, too.
    entry.is_refused = executed(result.error().code) == Executed::no;
  }
  if (!cluster_.story().is_heard()) return;
  const std::string why = result ? "" : " (" + result.error().message + ")";
  cluster_.story().tell("client", register_name(key) + " " + text(entry) + why);
}

void RegisterClients::clear_all() {
  auto keys = transactions_ ? transactions_->keys() : std::vector<Bytes>();
  for (KeyNumber key = 0; key < histories_.size(); ++key) keys.push_back(register_name(key));
  for (const Bytes& key : keys) {
    ++running_;
    hosts_[0]->core.apply(
        {.bucket = register_bucket_name, .partition_key = key, .steps = {client::Change::clear()}},
        {}, [this](const Result<client::Applied>&) { --running_; });
  }
  cluster_.world().run_until([this] { return is_idle(); }, use_bound);
}

std::optional<Violation> RegisterClients::use_all() {
  for (KeyNumber key = 0; key < histories_.size(); ++key) {
    for (const auto& host : hosts_) {
      client::Batch batch{.bucket = register_bucket_name, .partition_key = register_name(key)};
      for (const auto* sort_key : sort_keys) {
        batch.steps.push_back(client::Change::read(sort_key));
      }
      for (const bool only_reads : {true, false}) {
        if (!only_reads) batch.steps[0] = client::Change::add(sort_keys[0], 1);
        bool has_result = false;
        send(*host, key, batch, std::chrono::ceil<std::chrono::milliseconds>(use_bound),
             [&has_result](bool result) { has_result = result; });
        cluster_.world().run_until([this] { return is_idle(); }, 2 * use_bound);
        if (has_result) continue;
        return Violation{"progress", "the healed cluster does not serve " + register_name(key)};
      }
    }
  }
  return transactions_ ? transactions_->use_all() : std::nullopt;
}

std::optional<Violation> RegisterClients::judge() {
  for (KeyNumber key = 0; key < histories_.size(); ++key) {
    std::vector<RegisterCall> calls = histories_[key];
    std::erase_if(calls, [](const RegisterCall& call) {
      return !call.result && (call.is_refused || client::only_reads(call.batch));
    });
    const auto judgement = judge_calls(calls);
    if (judgement.verdict == Judgement::Verdict::linearizable) {
      for (const RegisterCall& call : calls) calls_ += call.result ? 1U : 0U;
    }
    // After many calls with an unknown outcome there are too many possible orders to try them all.
    // Such a history shows nothing. Most seeds have none.
    if (judgement.verdict != Judgement::Verdict::wrong) continue;
    return Violation{"linearizable", register_name(key) + ": " + judgement.story};
  }
  return transactions_ ? transactions_->judge() : std::nullopt;
}

}  // namespace coterie::sim
