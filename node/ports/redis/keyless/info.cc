#include "node/ports/redis/keyless/info.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <string>
#include <utility>

#include "base/env/posix/system.h"
#include "base/limits/redis_limits.h"
#include "base/text/text.h"
#include "node/accounts/user.h"
#include "node/ports/redis/keyless/catalog_copy.h"
#include "node/ports/redis/keyless/facts.h"
#include "node/ports/redis/server/observer.h"
#include "node/service/activity/process_use.h"
#include "node/shard/sizes/limits.h"

namespace coterie::redis {
namespace info_text {
namespace {

constexpr auto expired_look = std::chrono::seconds(1);

enum Section : std::uint8_t {
  server,
  clients,
  memory,
  persistence,
  stats,
  replication,
  cpu,
  cluster,
  keyspace,
  layout,
  commandstats
};
constexpr auto titles =
    std::to_array<BytesView>({"Server", "Clients", "Memory", "Persistence", "Stats", "Replication",
                              "CPU", "Cluster", "Keyspace", "Layout", "Commandstats"});
// Monitors would mistake the lines of `layout` for those of `keyspace`, so it must be named.
constexpr unsigned all_sections = ((1U << titles.size()) - 1) & ~(1U << layout);
constexpr unsigned default_sections = all_sections & ~(1U << commandstats);

unsigned sections_named(BytesView word) {
  if (is_word(word, "all") || is_word(word, "everything")) return all_sections;
  if (is_word(word, "default")) return default_sections;
  for (std::size_t i = 0; i < titles.size(); ++i) {
    if (std::ranges::equal(word, titles[i], {}, lower_letter, lower_letter)) return 1U << i;
  }
  return 0;
}

Bytes field(BytesView name, BytesView value) {
  return Bytes(name).append(":").append(value).append("\r\n");
}

Bytes field(BytesView name, std::uint64_t value) {
  return field(name, std::to_string(value));
}

Bytes with_decimals(double value, int decimals) {
  std::array<char, 48> text{};
  std::snprintf(text.data(), text.size(), "%.*f", decimals, value);
  return text.data();
}

/// Returns a field in bytes, and its twin for people, such as used_memory_human:1.50M.
Bytes size_fields(const Bytes& name, std::uint64_t bytes) {
  constexpr BytesView units = "BKMGTP";
  auto value = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; value >= 1024 && unit + 1 < units.size(); ++unit) value /= 1024;
  return field(name, bytes) +
         field(name + "_human", with_decimals(value, unit == 0 ? 0 : 2) + units[unit]);
}

std::uint64_t total(const Context& context, std::atomic<std::uint64_t> Counters::*counter) {
  std::uint64_t sum = 0;
  for (const Counters& each : context.counters) sum += (each.*counter).load();
  return sum;
}

rusage own_usage() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return usage;
}

Bytes memory_fields() {
  const activity::ProcessUse use = activity::measure_process();
  const std::uint64_t resident = resident_bytes();
  const auto peak = static_cast<std::uint64_t>(own_usage().ru_maxrss) * 1024;
  return size_fields("used_memory", use.anonymous_bytes) +
         size_fields("used_memory_rss", resident) +
         size_fields("used_memory_peak", std::max(peak, resident)) +
         size_fields("total_system_memory", use.memory_limit_bytes);
}

Bytes cpu_fields() {
  const rusage usage = own_usage();
  const auto seconds = [](timeval time) {
    return with_decimals(static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6,
                         6);
  };
  return field("used_cpu_sys", seconds(usage.ru_stime)) +
         field("used_cpu_user", seconds(usage.ru_utime));
}

Bytes command_fields(const std::map<BytesView, Tally>& tallies) {
  Bytes text;
  for (const auto& [name, tally] : tallies) {
    const std::int64_t micros = tally.time / std::chrono::microseconds(1);
    const double each =
        static_cast<double>(micros) / static_cast<double>(std::max<std::uint64_t>(tally.calls, 1));
    text += field("cmdstat_" + Bytes(name),
                  "calls=" + std::to_string(tally.calls) + ",usec=" + std::to_string(micros) +
                      ",usec_per_call=" + with_decimals(each, 2) +
                      ",rejected_calls=" + std::to_string(tally.rejected) +
                      ",failed_calls=" + std::to_string(tally.failed));
  }
  return text;
}

/// Tells `coterie export` where the keys and the libraries lie in a snapshot.
Bytes layout_fields(const Context& context) {
  Bytes text;
  const std::size_t databases = context.database_names().size();
  for (std::size_t number = 0; number < databases; ++number) {
    const auto database = context.database(number);
    if (!database) continue;
    const KeyLayout kind = !database->is_linearizable ? KeyLayout::none
                           : database->is_atomic      ? KeyLayout::atomic
                                                      : KeyLayout::tags;
    text +=
        field("db" + std::to_string(number), "bucket=" + std::to_string(database->bucket.value) +
                                                 ",layout=" + Bytes(name_of(kind)));
  }
  const std::vector<BucketId> candidates = catalog_candidates(context);
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    text += field("catalog" + std::to_string(i),
                  "bucket=" + std::to_string(candidates[candidates.size() - 1 - i].value));
  }
  return text;
}

/// ioredis sends INFO to see whether a server is ready. It leaves a server with another role than
/// it wants, but takes one without a role. So the Redis port serves as its master and its replica.
bool hides_role(const Context& context, const Caller& caller) {
  return !caller.has_asked_info && !caller.has_used_data && caller.is_ioredis() &&
         context.replicas_expected_until > context.clock.now();
}

Bytes role_fields(const Context& context, const Caller& caller, bool omits_role) {
  if (context.standing() != Standing::serving) {
    return field("role", "slave") + field("master_link_status", "down");
  }
  if (caller.port != PortKind::replica) return omits_role ? "" : field("role", "master");
  const Address master = announced(context.config).redis;
  return field("role", "slave") + field("master_host", master.host) +
         field("master_port", master.port) + field("master_link_status", "up");
}

void add_section(Bytes& text, Section section, BytesView fields) {
  text.append(text.empty() ? "# " : "\r\n# ").append(titles[section]).append("\r\n").append(fields);
}

Bytes encoded(Version version, BytesView text) {
  Reply reply(version);
  reply.verbatim("txt", text);
  return reply.take();
}

/// Adds the command statistics of all shards to `text`, and answers with it.
void answer_with_commands(Observer& own, Version version, Bytes text, Done done) {
  const auto sums = std::make_shared<std::map<BytesView, Tally>>();
  own.visit_shards(
      [sums](Observer& shard) {
        for (const auto& [command, tally] : shard.tallies()) {
          Tally& sum = (*sums)[command->name];
          sum.calls += tally.calls;
          sum.time += tally.time;
          sum.rejected += tally.rejected;
          sum.failed += tally.failed;
        }
      },
      [sums, version, whole = std::move(text)]() mutable {
        add_section(whole, commandstats, command_fields(*sums));
        return encoded(version, whole);
      },
      std::move(done));
}

}  // namespace
}  // namespace info_text

Info::Info(Context& context, sizes::Surveys& surveys, const std::uint64_t& expired)
    : context_(context),
      started_(context.clock.now()),
      surveys_(surveys),
      next_survey_(context.clock, context.timers, [this] { begin_survey(); }),
      alarm_(context.clock, context.timers, [this] { answer_due(); }),
      expired_(expired),
      expired_alarm_(context.clock, context.timers, [this] { share_expired(); }) {
  share_expired();
}

/// Copies the counter to where the other shards can read it.
void Info::share_expired() {
  context_.own_counters().expired = expired_;
  expired_alarm_.set(context_.clock.now() + info_text::expired_look);
}

bool Info::execute(const Command& command, Words words, Caller& caller, Done& done) {
  if (command.name != "info") return false;
  Question question{.caller = &caller, .done = std::move(done)};
  for (const BytesView word : words.subspan(1)) {
    question.sections |= info_text::sections_named(word);
  }
  // Many clients send a bare INFO on each new connection, so that form must be quick.
  const bool is_bare = words.size() == 1;
  if (is_bare) question.sections = info_text::default_sections;
  question.omits_role = is_bare && info_text::hides_role(context_, caller);
  caller.has_asked_info = true;
  constexpr unsigned counted = 1U << info_text::keyspace | 1U << info_text::memory;
  const Instant now = context_.clock.now();
  if ((question.sections & counted) == 0 || (is_bare && now < counts_.rests_until)) {
    answer(std::move(question));
    return true;
  }
  question.due = is_bare ? now + limits::redis_info_patience : Instant::max();
  question.survey = counts_.surveys + 1;
  question.tries = is_bare ? 1 : limits::info_surveys;
  if (is_bare) alarm_.set(question.due);
  waiting_[caller.connection] = std::move(question);
  begin_survey();
  return true;
}

void Info::begin_survey() {
  if (waiting_.empty() || std::exchange(counts_.is_running, true)) return;
  ++counts_.surveys;
  std::vector<BucketId> buckets;
  for (std::size_t number = context_.database_names().size(); number-- > 0;) {
    if (const auto database = context_.database(number)) buckets.push_back(database->bucket);
  }
  surveys_.ask(
      buckets,
      lifeline_.guard([this, began = context_.clock.now()](std::vector<sizes::BucketCount> counts) {
        on_survey(std::move(counts), began);
      }));
}

void Info::on_survey(std::vector<sizes::BucketCount> buckets, Instant began) {
  const Instant now = context_.clock.now();
  Places changing;
  for (const sizes::BucketCount& count : buckets) {
    for (std::size_t i = 0; count.is_changing && i < count.partitions.size(); ++i) {
      const sizes::Doubt doubt = count.partitions[i].doubt;
      if (doubt == sizes::Doubt::passing || doubt == sizes::Doubt::flush)
        changing.emplace_back(count.bucket, i);
    }
  }
  counts_.buckets = std::move(buckets);
  counts_.began = began;
  counts_.is_running = false;
  counts_.rests_until =
      now + std::min<Duration>((now - began) * limits::redis_info_rest, limits::survey_pause);
  for (auto& [connection, question] : waiting_) {
    if (question.survey > counts_.surveys) continue;
    // A partition that was calm once shows all writes from before the question.
    if (!question.changing) question.changing = changing;
    std::erase_if(*question.changing,
                  [&](const auto& place) { return !std::ranges::binary_search(changing, place); });
    if (question.changing->empty() || --question.tries == 0) question.due = now;
  }
  next_survey_.set(changing.empty() ? now : now + limits::survey_first_retry);
  answer_due();
}

void Info::answer_due() {
  const Instant now = context_.clock.now();
  std::vector<ConnectionId> due;
  for (const auto& [connection, question] : waiting_) {
    if (question.due <= now) {
      due.push_back(connection);
    } else if (question.due != Instant::max()) {
      alarm_.set(question.due);
    }
  }
  for (const ConnectionId connection : due) {
    if (auto found = waiting_.extract(connection)) answer(std::move(found.mapped()));
  }
}

void Info::answer(Question question) {
  using enum info_text::Section;
  using info_text::field;
  const Caller& caller = *question.caller;
  const auto wants = [&question](unsigned section) {
    return (question.sections >> section & 1) != 0;
  };
  Bytes text;
  if (wants(server)) add_section(text, server, server_fields(caller));
  if (wants(clients)) {
    add_section(text, clients,
                field("connected_clients", info_text::total(context_, &Counters::connected)) +
                    field("blocked_clients", info_text::total(context_, &Counters::blocked)) +
                    field("tracking_clients", info_text::total(context_, &Counters::tracking)));
  }
  if (wants(memory)) add_section(text, memory, info_text::memory_fields() + limit_fields(caller));
  if (wants(persistence)) {
    add_section(text, persistence,
                field("loading", "0") + field("rdb_bgsave_in_progress", "0") +
                    field("aof_enabled", "1") + field("aof_rewrite_in_progress", "0"));
  }
  if (wants(stats)) add_section(text, stats, stats_fields());
  if (wants(replication)) {
    const Bytes role = info_text::role_fields(context_, caller, question.omits_role);
    add_section(text, replication, role + field("connected_slaves", "0"));
  }
  if (wants(cpu)) add_section(text, cpu, info_text::cpu_fields());
  // INFO reports both cluster_enabled:1, which cluster clients require, and redis_mode:standalone,
  // which other clients check. So both kinds of client can connect.
  if (wants(cluster)) add_section(text, cluster, field("cluster_enabled", "1"));
  if (wants(keyspace)) add_section(text, keyspace, keyspace_fields(caller));
  if (wants(layout)) add_section(text, layout, info_text::layout_fields(context_));
  if (!wants(commandstats)) return question.done(info_text::encoded(caller.version, text));
  info_text::answer_with_commands(*context_.observer, caller.version, std::move(text),
                                  std::move(question.done));
}

Bytes Info::server_fields(const Caller& caller) const {
  using info_text::field;
  const PeerView* own = context_.view().peer(context_.self);
  const MemberMeta meta = own != nullptr ? own->meta : MemberMeta();
  const Duration uptime = context_.clock.now() - started_;
  return field("redis_version", "7.4.0") +
         field("coterie_version", meta.build.substr(0, meta.build.find('+'))) +
         field("redis_mode", "standalone") + field("arch_bits", "64") +
         field("process_id", std::to_string(getpid())) +
         field("run_id", to_hex(context_.self).substr(0, 24) + to_hex(meta.run.value)) +
         field("tcp_port", caller.to.port) +
         field("uptime_in_seconds", std::to_string(uptime / std::chrono::seconds(1))) +
         field("uptime_in_days", std::to_string(uptime / std::chrono::days(1)));
}

Bytes Info::stats_fields() const {
  using info_text::field;
  const auto sum = [this](BytesView name, std::atomic<std::uint64_t> Counters::*counter) {
    return field(name, info_text::total(context_, counter));
  };
  const auto counted_at = counts_.began;
  const std::int64_t age =
      counted_at ? (context_.clock.now() - *counted_at) / std::chrono::seconds(1) : -1;
  return sum("total_connections_received", &Counters::accepted) +
         sum("total_commands_processed", &Counters::commands) +
         sum("total_net_input_bytes", &Counters::bytes_in) +
         sum("total_net_output_bytes", &Counters::bytes_out) +
         sum("evicted_clients", &Counters::cut_off) + sum("evicted_keys", &Counters::evicted) +
         sum("expired_keys", &Counters::expired) + sum("keyspace_hits", &Counters::hits) +
         sum("keyspace_misses", &Counters::misses) + sum("total_error_replies", &Counters::errors) +
         field("coterie_keyspace_age_seconds", std::to_string(age));
}

/// Returns null if the database is not counted, or if the user must not know its size.
const sizes::BucketCount* Info::count_of(const Caller& caller, std::size_t database) const {
  const auto selected = context_.database(database);
  if (!selected) return nullptr;
  const accounts::User* user = caller.account;
  const std::string& name = context_.view().epoch->bucket(selected->bucket)->name;
  if (user != nullptr && !user->may({.role = accounts::Role::monitor}) &&
      !user->may({accounts::Role::read, accounts::Scope::bucket, name})) {
    return nullptr;
  }
  const auto found =
      std::ranges::find(counts_.buckets, selected->bucket, &sizes::BucketCount::bucket);
  return found == counts_.buckets.end() ? nullptr : &*found;
}

Bytes Info::limit_fields(const Caller& caller) const {
  const Bucket& bucket = selected_bucket(context_, caller);
  const sizes::BucketCount* count = count_of(caller, caller.database);
  return info_text::field("used_memory_dataset", count == nullptr ? 0 : count->bytes) +
         info_text::size_fields("maxmemory", bucket.max_bytes) +
         info_text::field("maxmemory_policy", policy_of(bucket));
}

Bytes Info::keyspace_fields(const Caller& caller) const {
  const std::size_t databases = context_.database_names().size();
  Bytes text;
  for (std::size_t number = 0; number < databases; ++number) {
    const sizes::BucketCount* count = count_of(caller, number);
    if (count == nullptr || count->keys == 0) continue;
    text += info_text::field("db" + std::to_string(number),
                             "keys=" + std::to_string(count->keys) +
                                 ",expires=" + std::to_string(count->expiring) + ",avg_ttl=0");
  }
  return text;
}

}  // namespace coterie::redis
