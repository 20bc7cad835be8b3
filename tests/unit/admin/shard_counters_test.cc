#include "node/ports/admin/metrics/shard_counters.h"

#include <doctest/doctest.h>

#include <array>
#include <bit>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include <nlohmann/json.hpp>

#include "node/ports/admin/api/change_documents.h"
#include "node/ports/admin/api/documents.h"
#include "node/ports/admin/api/upkeep_admin.h"
#include "node/ports/admin/metrics/metrics.h"
#include "tests/unit/admin/samples.h"

namespace coterie::admin::counters_test {
namespace {

/// Gives each number that it sets another value.
class Numbers {
 public:
  template <class... Number>
  void set(Number&... numbers) {
    ((numbers = next()), ...);
  }
  /// Sets all fields of a struct that has only counters.
  template <class Counters>
  void set_all(Counters& counters) {
    std::array<std::uint64_t, sizeof(Counters) / 8> numbers{};
    for (auto& number : numbers) number = next();
    counters = std::bit_cast<Counters>(numbers);
  }

 private:
  std::uint64_t next() { return 1000 + ++count_; }

  std::uint64_t count_ = 0;
};

void fill_shard(ShardStatus& s, Numbers& numbers) {
  numbers.set(s.copies, s.unsure_copies, s.copies_in_doubt, s.connections, s.operations,
              s.waiting_for_log, s.refused, s.forwarded, s.hints_left, s.evicted, s.leftover_bytes,
              s.parked, s.parked_refused, s.snapshots, s.frames_undecodable,
              s.compression_saved_bytes, s.clients_cut_off, s.clock_readings_clamped);
  numbers.set(s.served.failed, s.served.passed_between_shards, s.expired, s.requests.slow_total);
  auto& store = s.store;
  numbers.set(store.records, store.overlay_bytes, store.overlay_records, store.log_bytes,
              store.map_bytes, store.checkpoints, store.syncs, store.fetches, store.file_bytes,
              store.reclaimable_bytes, store.value_bytes, store.dead_value_bytes, store.runs);
  numbers.set(store.key_index_bytes, store.rests);
  auto& handoff = s.handoff;
  handoff.targets = {{.kind = transfer::HintKind::strict}, {.kind = transfer::HintKind::record}};
  numbers.set(handoff.targets[0].hints, handoff.targets[1].hints, handoff.replayed,
              handoff.replayed_bytes, handoff.failures, handoff.needs_repair);
  auto& repair = s.anti_entropy;
  numbers.set(repair.damaged_waiting, repair.damaged_refilled, repair.rounds, repair.rounds_failed,
              repair.keys_differing, repair.bytes);
  numbers.set(s.purge.passes, s.purge.abandoned, s.purge.differing, s.streams.bytes_a_second_most,
              s.streams.records, s.streams.bytes, s.streams.failures, s.streams.serving);
  numbers.set_all(s.local);
  numbers.set_all(s.held);
  numbers.set_all(s.purged);
  numbers.set_all(s.coordinator);
  numbers.set_all(s.scrub.total);
  numbers.set_all(handoff.book);
  numbers.set_all(handoff.records);
  // These figures are not plain numbers. They differ from each other, too.
  store.is_cold = false;
  s.scrub.walk = transfer::ScrubStatus::Walk{};
  store.encryption = Encryption::on;
  store.backlog = Backlog::replicas_wait;
  repair.refilling.resize(4);
  s.requests.sibling_keys.push_back({.siblings = 5});
  s.scrub.last = transfer::ScrubPass{.ended = WallTime(std::chrono::seconds(6))};
}

NodeStatus counted_status() {
  NodeStatus status = admin_samples::status_of();
  Numbers numbers;
  for (ShardStatus& shard : status.shards) fill_shard(shard, numbers);
  return status;
}

std::map<Document, nlohmann::json> documents_of(const NodeStatus& status) {
  const auto parse = [](const std::string& text) { return nlohmann::json::parse(text); };
  const auto whole = parse(status_document(status, judge(facts_of(status)), {}));
  return {{Document::status, whole.at("nodes").at(0).at("report")},
          {Document::handoff, parse(handoff_document(status, {}))},
          {Document::repair, parse(repair_document(status, {}))},
          {Document::scrub, parse(scrub_document(status, {}))},
          {Document::compact, parse(compact_document(status))},
          {Document::transfers, parse(transfers_document(status))}};
}

}  // namespace

TEST_CASE("each row of counters reaches the metrics for each shard, and its document as a sum") {
  const NodeStatus status = counted_status();
  const std::string metrics = metrics_text(status, judge(facts_of(status)));
  const auto documents = documents_of(status);
  for (const ShardCounter& counter : shard_counters()) {
    const std::string name = "coterie_" + std::string(counter.metric);
    const std::string field(counter.field.name);
    CAPTURE(name);
    CAPTURE(field);
    const std::uint64_t first = counter.read(status.shards[0]);
    const std::uint64_t second = counter.read(status.shards[1]);
    if (!counter.metric.empty()) {
      std::string lines = "# HELP " + name;
      lines.append(" ").append(counter.help).append("\n# TYPE ").append(name);
      lines.append(name.ends_with("_total") ? " counter\n" : " gauge\n");
      lines.append(name).append("{shard=\"0\"} ").append(std::to_string(first)).append("\n");
      lines.append(name).append("{shard=\"1\"} ").append(std::to_string(second)).append("\n");
      CHECK(metrics.contains(lines));
    }
    if (counter.metric.empty() || !field.empty()) {
      CHECK(documents.at(counter.field.document).at(field) == first + second);
    }
  }
}

// If this fails for a new counter, give that counter a value in fill_shard().
TEST_CASE("no two metrics of the table of counters read the same number") {
  const NodeStatus status = counted_status();
  std::set<std::uint64_t> values;
  for (const ShardCounter& counter : shard_counters()) {
    CAPTURE(std::string(counter.metric));
    if (!counter.metric.empty()) CHECK(values.insert(counter.read(status.shards[0])).second);
  }
}

TEST_CASE("each place that a document keeps for a sum of counters is filled") {
  const auto documents = documents_of(counted_status());
  for (const Document which : {Document::status, Document::compact}) {
    const nlohmann::json& document = documents.at(which);
    for (auto field = document.begin(); field != document.end(); ++field) {
      CAPTURE(field.key());
      CHECK(field->is_null() == (field.key() == "s3"));
    }
  }
}

}  // namespace coterie::admin::counters_test
