#include "tests/explore/indexes/world.h"

#include <algorithm>

#include "base/codec.h"
#include "node/index/coverage.h"

namespace coterie::explore::indexes {
namespace {

constexpr std::size_t newcomer = 3;
constexpr PartitionId only_partition{0};

/// Leaves out the counts, because no query depends on them.
void add_progress(ByteWriter& writer, const index::Progress& progress) {
  writer.u64(progress.id);
  writer.u8(std::to_underlying(progress.phase));
  writer.u8(progress.is_dropped ? 1 : 0);
  writer.sized(progress.next_key);
}

Bytes fingerprint_of(rig::Copy& copy, const std::vector<Bytes>& keys) {
  Bytes out;
  ByteWriter writer(out);
  writer.u64(copy.epoch()->hash());
  for (const Bytes& key : keys) writer.sized(copy.record_at(key));
  for (const auto& [key, value] : copy.contents(Space::hints)) writer.sized(key + value);
  writer.u8(0);
  for (const auto& [key, value] : copy.contents(Space::meta)) {
    add_progress(writer, index::decode_progress(key, value));
  }
  for (const auto& [id, kept] : copy.indexes().kept()) add_progress(writer, kept.progress);
  return out;
}

}  // namespace

Copies::Copies(Scope of) : scope(std::move(of)), epochs{rig::epoch_of(scope.resolver)} {
  epochs.push_back(rig::with_index(epochs.back(), scope.fields));
  EpochContents next = transition::following(*epochs.back());
  ++next.configurations[only_partition.value].value;
  after_handover = rig::shared(std::move(next));
  if (scope.has_drop) {
    epochs.push_back(rig::without_index(epochs.back()));
    epochs.push_back(rig::with_index(epochs.back(), {"b"}));
  }
  // The fillers have the token 1, so a build stops between the first two keys.
  for (std::size_t i = 0; i < scope.keys; ++i) {
    keys.push_back(encode_key({Token{2 * i}, rig::shop, "key", std::to_string(i)}).value());
  }
  for (const Written& value : scope.values) {
    if (!value.fields.empty()) truth.documents[value.siblings.at(0)] = value.fields;
  }
  (void)id_after({});
}

void Copies::apply(rig::Copy& copy, const Event& event) const {
  switch (event.kind) {
    case Event::Kind::merge:
      return copy.merge(keys[event.which], event.record);
    case Event::Kind::erase:
      return copy.replace(keys[event.which], {});
    case Event::Kind::learn:
      return copy.learn(epochs[event.which]);
    case Event::Kind::step:
      return copy.step();
    case Event::Kind::restart:
      return copy.restart();
    case Event::Kind::lose:
      return copy.lose_entries();
    case Event::Kind::scrub:
      return copy.indexes().begin_scrub();
  }
}

Copies::Id Copies::id_after(std::vector<Event> events) {
  auto copy = std::make_unique<rig::Copy>(epochs.front());
  if (scope.builders != 0 && scope.keys > 1) copy->add_fillers(Token{1});
  for (const Event& event : events) apply(*copy, event);
  const auto [place, is_new] = ids_.try_emplace(fingerprint_of(*copy, keys), states_.size());
  if (is_new) states_.push_back({std::move(copy), std::move(events)});
  return place->second;
}

Copies::Id Copies::after(Id before, const Event& event) {
  const auto [place, is_new] = followers_.try_emplace({before, event});
  if (is_new) {
    std::vector<Event> events = states_[before].events;
    events.push_back(event);
    place->second = id_after(std::move(events));
  }
  return place->second;
}

std::string describe(const Action& action) {
  const std::string node = "node " + std::to_string(action.node);
  if (action.kind == Action::Kind::hand_over) {
    return "node 3 replaces node 0; " + node + " does not know that yet";
  }
  if (action.kind == Action::Kind::catch_up) return node + " learns of the new owners";
  if (action.kind == Action::Kind::write) {
    constexpr std::array seen = {"all writes", "nothing", "the last write"};
    return "a client that has seen " + std::string(seen.at(std::to_underlying(action.seen))) +
           " writes " + action.value->name + " to key" + std::to_string(action.key) + "; " + node +
           " misses it";
  }
  if (action.event.kind == Event::Kind::learn) {
    return node + " learns epoch " + std::to_string(action.event.which);
  }
  if (action.event.kind == Event::Kind::step) return node + " takes a step";
  if (action.event.kind == Event::Kind::restart) return node + " restarts";
  return node + (action.event.kind == Event::Kind::lose ? " loses its entries" : " begins a scrub");
}

World::World(Scope scope)
    : copies_(std::make_shared<Copies>(std::move(scope))),
      records_(copies_->keys.size()),
      last_writes_(copies_->keys.size()) {
  for (std::size_t node = copies_->scope.builders; node < nodes_.size(); ++node) {
    apply(node, {Event::Kind::learn, 1});
    while (copies_->at(nodes_[node]).has_work()) apply(node, {Event::Kind::step});
  }
}

std::array<std::size_t, 3> World::owners(bool is_after_handover) {
  return {is_after_handover ? newcomer : 0, 1, 2};
}

void World::add_writes(std::vector<Action>& out) const {
  const Scope& scope = copies_->scope;
  // If all owners are alike, it does not matter which of them misses the first write.
  const bool is_symmetric = writes_ == 0 && scope.builders == 0 && !scope.has_handover;
  for (const std::size_t node : owners(knows_handover_[newcomer])) {
    for (std::size_t key = 0; key < scope.keys; ++key) {
      for (const Written& value : scope.values) {
        if (value.siblings.empty() && records_[key].empty()) continue;
        out.push_back({.node = node, .key = key, .value = &value});
        if (!scope.has_concurrency || records_[key].empty()) continue;
        for (const auto seen : {Action::Seen::nothing, Action::Seen::last_write}) {
          out.push_back({.node = node, .key = key, .value = &value, .seen = seen});
        }
      }
    }
    if (is_symmetric) return;
  }
}

void World::add_events(std::size_t node, std::vector<Action>& out) const {
  const auto add = [&](Event::Kind kind, std::size_t which) {
    out.push_back({.kind = Action::Kind::event, .node = node, .event = {kind, which}});
  };
  const rig::Copy& copy = copies_->at(nodes_[node]);
  for (std::size_t i = copies_->epochs.size() - 1; copies_->epochs[i] != copy.epoch(); --i) {
    add(Event::Kind::learn, i);
  }
  if (copy.has_work()) add(Event::Kind::step, 0);
  add(Event::Kind::restart, 0);
  add(Event::Kind::lose, 0);
  if (copies_->scope.has_scrubs) add(Event::Kind::scrub, 0);
}

std::vector<Action> World::actions() const {
  const Scope& scope = copies_->scope;
  std::vector<Action> out;
  if (writes_ < scope.writes) add_writes(out);
  for (std::size_t node = 0; node < scope.builders; ++node) add_events(node, out);
  for (std::size_t node = 0; scope.has_handover && node < newcomer; ++node) {
    if (knows_handover_[node]) continue;
    const auto kind = knows_handover_[newcomer] ? Action::Kind::catch_up : Action::Kind::hand_over;
    out.push_back({.kind = kind, .node = node});
  }
  return out;
}

void World::apply(std::size_t node, const Event& event) {
  nodes_[node] = copies_->after(nodes_[node], event);
}

void World::write(const Action& action) {
  const Bytes& key = copies_->keys[action.key];
  Bytes& all = records_[action.key];
  Bytes& last = last_writes_[action.key];
  VersionVector seen;
  if (action.seen != Action::Seen::nothing) {
    seen = rig::context_in(action.seen == Action::Seen::all ? all : last);
  }
  last = rig::version_of(key, ++writes_, action.value->siblings, std::move(seen));
  all = rig::merged(key, all, last, copies_->scope.resolver);
  for (const std::size_t node : owners(knows_handover_[newcomer])) {
    if (node != action.node) apply(node, {Event::Kind::merge, action.key, last});
  }
}

/// The new owner gets all records, and the old one erases them.
void World::learn_handover(std::size_t node) {
  knows_handover_[node] = true;
  for (std::size_t key = 0; key < records_.size(); ++key) {
    if (records_[key].empty()) continue;
    if (node == newcomer) apply(node, {Event::Kind::merge, key, records_[key]});
    if (node == 0) apply(node, {Event::Kind::erase, key});
  }
}

void World::perform(const Action& action) {
  if (action.kind == Action::Kind::write) return write(action);
  if (action.kind == Action::Kind::event) return apply(action.node, action.event);
  if (action.kind == Action::Kind::catch_up) return learn_handover(action.node);
  for (std::size_t node = 0; node < nodes_.size(); ++node) {
    if (node != action.node) learn_handover(node);
  }
}

Bytes World::fingerprint() const {
  Bytes out;
  ByteWriter writer(out);
  writer.varint(writes_);
  for (const Copies::Id id : nodes_) writer.varint(id);
  for (const bool knows : knows_handover_) writer.u8(knows ? 1 : 0);
  for (const Bytes& record : records_) writer.sized(record);
  if (!copies_->scope.has_concurrency || writes_ == copies_->scope.writes) return out;
  for (const Bytes& record : last_writes_) writer.sized(record);
  return out;
}

/// Joins the pieces in the same way as queries::Gatherer and queries::ShardIndexes.
Result<index::Candidates> World::gather(const View& view, const wire::IndexScan& scan) const {
  std::vector<index::Coverage::Reader> readers;
  for (const std::size_t node : owners(view.knows_handover)) {
    readers.push_back(
        {{.node = {.high = 1, .low = node}}, static_cast<std::uint8_t>(readers.size())});
  }
  index::Coverage coverage(view.epoch);
  coverage.add(std::span(&only_partition, 1), readers, transition::PlaceQuorum({2, 2}, 0b111, 0));
  index::Candidates out(scan.descends);
  while (const auto source = coverage.next()) {
    const std::size_t node = source->node.low;
    index::KeptIndex::Page page;
    if (node == view.away || !copies_->at(nodes_[node]).indexes().read(scan, page)) {
      coverage.on_failure(*source);
      continue;
    }
    out.add(page.reply);
    std::vector<std::uint64_t> configurations;
    if (knows_handover_[node] != view.knows_handover) {
      const Epoch& theirs = knows_handover_[node] ? *copies_->after_handover : *copies_->epochs[1];
      configurations.push_back(node == 0 ? 0 : theirs.configuration(only_partition).value);
    }
    coverage.on_answer(*source, std::move(configurations));
  }
  if (!coverage.is_complete()) return fail(ErrorCode::unavailable, "too few owners answer");
  return out;
}

/// Returns true if two owners know what the coordinator knows, and have built the index.
bool World::must_answer(const View& view) const {
  return std::ranges::all_of(owners(view.knows_handover), [&](std::size_t node) {
    const rig::Copy& copy = copies_->at(nodes_[node]);
    return node == view.away ||
           (knows_handover_[node] == view.knows_handover && !copy.has_work() &&
            copy.epoch()->buckets()[0].indexes == view.epoch.buckets()[0].indexes);
  });
}

std::string World::violation_in(const View& view) const {
  const Bucket& bucket = view.epoch.buckets()[0];
  const rig::Gather ask_owners = [&](const wire::IndexScan& scan) { return gather(view, scan); };
  const std::vector<rig::Question>& questions = copies_->scope.questions;
  for (std::size_t i = 0; i < questions.size(); ++i) {
    const auto found = copies_->asker.ask(bucket, questions[i], ask_owners);
    if (!found && found.error().code == ErrorCode::unavailable && !must_answer(view)) return {};
    const std::string expected = copies_->truth.expected(bucket, questions[i]).text();
    if (rig::text_of(found) == expected) continue;
    return "without node " + std::to_string(view.away) + ", query " + std::to_string(i) +
           " gives \"" + rig::text_of(found) + "\", but gets give \"" + expected + "\"";
  }
  return {};
}

std::string World::violation() const {
  copies_->truth.records.clear();
  for (std::size_t key = 0; key < records_.size(); ++key) {
    if (!records_[key].empty()) copies_->truth.records[copies_->keys[key]] = records_[key];
  }
  std::vector<rig::SharedEpoch> epochs = copies_->epochs;
  if (knows_handover_[newcomer]) epochs.push_back(copies_->after_handover);
  for (const rig::SharedEpoch& epoch : epochs) {
    if (!has_indexes(epoch->buckets())) continue;
    const bool knows = epoch == copies_->after_handover;
    for (const std::size_t away : owners(knows)) {
      if (std::string wrong = violation_in({*epoch, knows, away}); !wrong.empty()) return wrong;
    }
  }
  return {};
}

}  // namespace coterie::explore::indexes
