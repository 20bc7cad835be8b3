#include "node/shard/queries/shard_indexes.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/planted.h"
#include "node/common/background_budget.h"
#include "storage/counts/shard_counts.h"

namespace coterie::queries {
namespace {

constexpr auto step_pause = std::chrono::milliseconds(1);

/// Returns true if the copy would answer a get in its own configuration.
bool answers_gets(const replica::PartitionCopy& copy, Durability durability) {
  return (copy.state() == replica::CopyState::full &&
          (durability != Durability::interval || !copy.is_in_doubt())) ||
         is_planted("index unsure copy");
}

}  // namespace

ShardIndexes::ShardIndexes(Parts parts)
    : parts_(std::move(parts)),
      indexes_(parts_.store, parts_.self),
      steps_({.store = parts_.store,
              .indexes = indexes_,
              .fill = parts_.fill_secret,
              .on_damage =
                  [this](BytesView key) {
                    const std::uint32_t partitions = parts_.held.epoch().partitions();
                    parts_.held.note_damaged(partition_of_key(key, partitions), key);
                  },
              .tell =
                  [this](const std::string& what) {
                    parts_.log.info("index",
                                    "shard " + std::to_string(parts_.shard.value) + " " + what);
                  }}),
      walker_({parts_.clock, parts_.timers, parts_.store}, [this] { fetch(); }),
      saving_(parts_.clock, parts_.timers,
              [this] {
                if (!indexes_.save()) wake();
              }),
      eraser_(
          {parts_.timers, parts_.store, indexes_, std::move(parts_.requests), [this] { wake(); }}) {
  parts_.held.writer().set_indexes(indexes_);
  indexes_.set_work_handler([this] { wake(); });
  if (ShardCounts* counts = parts_.store.counts()) {
    counts->set_index_bytes([this](BucketId bucket) { return indexes_.bytes_of(bucket); });
  }
}

ShardIndexes::~ShardIndexes() {
  if (ShardCounts* counts = parts_.store.counts()) counts->set_index_bytes({});
}

void ShardIndexes::set_epoch(std::shared_ptr<const Epoch> epoch) {
  steps_.set_partitions(epoch->partitions());
  indexes_.set_epoch(std::move(epoch));
}

void ShardIndexes::wake() {
  saving_.set(parts_.clock.now() + limits::index_save_period);
  if (steps_.has_work()) walker_.wake_after(Duration::zero());
  eraser_.wake();
}

void ShardIndexes::fetch() {
  if (parts_.store.is_at_hand(Space::records, {})) return take_step();
  walker_.read_ahead(steps_.wanted_range(), [this] {
    walker_.read_ahead(steps_.wanted_records(), [this] { take_step(); });
  });
}

void ShardIndexes::take_step() {
  Duration pause = limits::background_pause_most;
  if (parts_.store.backlog() < Backlog::clients_wait) {
    pause = steps_.step() ? Duration(step_pause) : limits::full_retry;
  }
  if (steps_.has_work()) walker_.wake_after(pause);
  eraser_.wake();
}

wire::FieldSample ShardIndexes::sample(const Index& definition, std::size_t field) {
  using index::Content;
  const auto kept = indexes_.kept().find(definition.id);
  if (kept == indexes_.kept().end() || kept->second.progress.is_outdated ||
      definition.type_of(field) != FieldType::any) {
    return {};
  }
  const index::Counts& counts = kept->second.counts();
  const std::int64_t texts = counts.of(field, Content::text) +
                             counts.of(field, Content::number_text) +
                             counts.of(field, Content::time_text);
  const std::int64_t lacking =
      counts.missing +
      (field == 0 ? 0 : counts.of(field, Content::null) + counts.of(field, Content::unfit));
  return {.has_texts = texts > 0, .has_others = counts.values > texts + lacking};
}

std::uint64_t ShardIndexes::lowest_horizon_ms() {
  replica::Horizons& horizons = parts_.held.horizons();
  horizons.want(parts_.clock.now());
  std::uint64_t lowest = UINT64_MAX;
  for (PartitionId at; at.value < parts_.held.epoch().partitions(); ++at.value) {
    const replica::PartitionCopy* copy = parts_.held.copy(at);
    if (copy != nullptr) lowest = std::min(lowest, horizons.facts(*copy, {}).horizon_ms);
  }
  return lowest;
}

Result<void> ShardIndexes::read(const wire::IndexScan& scan, index::KeptIndex::Page& out) {
  auto done = parts_.held.check_serving();
  if (done) done = indexes_.read(scan, out);
  if (!done) return done;
  if (scan.for_session) out.reply.horizon_ms = lowest_horizon_ms();
  const Epoch& epoch = parts_.held.epoch();
  const Bucket* bucket = epoch.bucket(scan.bucket);
  const Durability durability = bucket == nullptr ? Durability::interval : bucket->durability;
  const auto& watch = indexes_.kept().at(scan.index).watch;
  if (watch != nullptr) {
    if (watch->incarnation == 0) watch->incarnation = parts_.run.value + ++incarnations_;
    out.reply.incarnation = watch->incarnation;
  }
  const auto counts = [&](const replica::PartitionCopy& copy) {
    if (watch == nullptr || is_planted("index copy without votes"))
      return answers_gets(copy, durability);
    const wire::ReplicaScope own{.partition = copy.partition(),
                                 .configuration = copy.configuration(),
                                 .generation = copy.generation()};
    // A single register may have lost its vote, too.
    return copy.lost_votes_in().value == 0 &&
           parts_.held.find_voter(own, replica::Use::read).has_value();
  };
  const std::vector<ConfigurationNumber>& expected = epoch.contents().configurations;
  bool is_as_expected = scan.epoch_hash == epoch.hash();
  for (PartitionId at; is_as_expected && at.value < expected.size(); ++at.value) {
    const replica::PartitionCopy* copy = parts_.held.copy(at);
    is_as_expected =
        copy == nullptr || (counts(*copy) && copy->configuration() == expected[at.value]);
  }
  for (PartitionId at; !is_as_expected && at.value < expected.size(); ++at.value) {
    const replica::PartitionCopy* copy = parts_.held.copy(at);
    const bool answers = copy != nullptr && counts(*copy);
    out.reply.configurations.push_back(answers ? copy->configuration().value : 0);
  }
  return {};
}

}  // namespace coterie::queries
