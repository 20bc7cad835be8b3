#include "tests/explore/merging/world.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "base/limits.h"

#include "node/replica/merge.h"
#include "node/replica/purge.h"

#include "storage/merging/changes.h"
#include "storage/merging/elements.h"
#include "storage/merging/tidying.h"
#include "storage/records/versions.h"
#include "tests/explore/world_key.h"

namespace coterie::explore::merge {
namespace {

using Step = transfer::PurgeRound::Step;
using Kind = Write::Kind;
using merging::Verb;

/// Each operation takes one millisecond, so no key expires until the world waits. After one wait it
/// reads as absent, and after two a purge may remove it.
constexpr std::uint64_t time_to_live_ms = 1000;
constexpr std::uint64_t wait_ms = 6000;
constexpr auto expired_before_purge_ms =
    static_cast<std::uint64_t>(limits::expired_before_purge.count());

constexpr std::array<std::string_view, acts> act_words = {"add",
                                                          "set",
                                                          "remove",
                                                          "remove the key",
                                                          "remove what was read",
                                                          "let the key expire",
                                                          "persist",
                                                          "repeat the set",
                                                          "read",
                                                          "send to node",
                                                          "spread all records",
                                                          "post a message",
                                                          "get message",
                                                          "stall",
                                                          "restart",
                                                          "get the fallback's hint",
                                                          "wait",
                                                          "begin a round",
                                                          "answer in round",
                                                          "obey without an answer in round",
                                                          "miss the question of round",
                                                          "run a whole round",
                                                          "come to rest"};

ActorId actor_of(std::size_t node, std::uint8_t drawn) {
  return ActorId{(node + 1) * 256 + drawn};
}

void spend(std::uint8_t& left) {
  if (left > 0) --left;
}

bool has_seen_text(const Record& record, char name, const VersionVector& seen) {
  return std::ranges::any_of(record.siblings, [&](const Sibling& sibling) {
    const merging::Element element = merging::element_of(sibling);
    return element.kind == merging::ElementKind::text && seen.covers(sibling.dot) &&
           element.slot.name == BytesView(&name, name == 0 ? 0 : 1);
  });
}

}  // namespace

std::string describe(const Action& action) {
  std::string out = "node " + std::to_string(action.node) + ": ";
  out += act_words[static_cast<std::size_t>(action.act)];
  if (action.act <= Act::remove && action.other != 0) {
    out.append(" ").push_back(static_cast<char>(action.other));
  }
  const bool has_number = action.act == Act::send || action.act == Act::deliver ||
                          (action.act >= Act::answer && action.act <= Act::lose);
  return has_number ? out + " " + std::to_string(action.other) : out;
}

World::World(const Scope& scope, Shown& shown)
    : scope_(&scope), shown_(&shown), nodes_(scope.has_fallback ? owners + 1U : owners) {
  for (const Action& action : scope.before) perform(action);
  left_ = scope.budget;
}

std::uint64_t World::now_ms() const {
  return static_cast<std::uint64_t>(wall_now.time_since_epoch().count()) + waits_ * wait_ms +
         operations_;
}

WallTime World::now() const {
  return WallTime(std::chrono::milliseconds(now_ms()));
}

replica::PartitionCopy World::copy_of(std::uint8_t node) const {
  const Node& of = nodes_[node];
  replica::PartitionCopy copy(partition, actor_of(node, of.actors), ConfigurationNumber{1},
                              of.stored.generation);
  copy.raise_purged(of.stored.purged);
  while (copy.last_sequence() < of.last_sequence) (void)copy.next_dot();
  return copy;
}

std::optional<BytesView> World::record_of(std::uint8_t node) const {
  const Records::Id record = nodes_[node].stored.record;
  return record == 0 ? std::nullopt : std::optional<BytesView>(shown_->records.bytes(record));
}

Record World::decoded(Records::Id record) const {
  return record == 0 ? Record{} : decode_record(key(), shown_->records.bytes(record)).value();
}

std::vector<Action> World::actions() const {
  std::vector<Action> out;
  for (std::uint8_t node = 0; node < static_cast<std::uint8_t>(nodes_.size()); ++node) {
    add_operations(node, out);
    add_messages(node, out);
    add_purges(node, out);
    if (left_.restarts == 0 || node >= scope_->faulty) continue;
    if (!nodes_[node].synced) out.push_back({Act::stall, node});
    out.push_back({Act::restart, node});
  }
  if (left_.waits > 0 && history_.of_kind(Kind::expiry) != 0) out.push_back({Act::pass_time});
  if (scope_->has_shortcuts && left_.sends > 0) out.push_back({Act::spread});
  if (scope_->has_shortcuts && left_.rounds > 0 && work_of(0)) out.push_back({Act::whole_round});
  if (left_.rests > 0 && left_.operations == 0) out.push_back({Act::rest});
  return out;
}

void World::add_operations(std::uint8_t node, std::vector<Action>& out) const {
  // All owners are equal at first.
  if (left_.operations == 0 || (operations_ == 0 && node > 0 && scope_->faulty > owners)) return;
  const Stored& stored = nodes_[node].stored;
  if (left_.reads > 0 && stored.record != read_.record) out.push_back({Act::read, node});
  const bool has_names =
      scope_->type == wire::ValueType::set || scope_->type == wire::ValueType::map;
  for (const Act act : scope_->operations) {
    const bool needs_value = act != Act::add && act != Act::set && act != Act::repeat;
    if (needs_value && (stored.truth.live() & history_.values()) == 0) continue;
    if (act == Act::remove_seen && read_.record == 0) continue;
    if (act == Act::repeat && attempts_.count == 0) continue;
    if (act > Act::remove || !has_names) {
      out.push_back({act, node});
      continue;
    }
    for (const char name : scope_->names) {
      out.push_back({act, node, static_cast<std::uint8_t>(name)});
    }
  }
}

void World::add_messages(std::uint8_t node, std::vector<Action>& out) const {
  const Stored& stored = nodes_[node].stored;
  for (std::uint8_t to = 0; to < static_cast<std::uint8_t>(nodes_.size()); ++to) {
    if (left_.sends > 0 && brings_news(to, stored)) out.push_back({Act::send, node, to});
  }
  if (left_.posts > 0 && node < scope_->faulty && stored.record != 0 &&
      std::ranges::count(messages_, stored) == 0) {
    out.push_back({Act::post, node});
  }
  for (std::uint8_t i = 0; i < static_cast<std::uint8_t>(messages_.size()); ++i) {
    if (brings_news(node, messages_[i])) out.push_back({Act::deliver, node, i});
  }
  if (node != fallback && scope_->has_fallback && record_of(fallback)) {
    out.push_back({Act::hand_over, node});
  }
}

void World::add_purges(std::uint8_t node, std::vector<Action>& out) const {
  if (node != fallback && left_.rounds > 0 && rounds_.size() < scope_->rounds_at_once &&
      work_of(node)) {
    out.push_back({Act::begin_round, node});
  }
  for (std::uint8_t i = 0; i < static_cast<std::uint8_t>(rounds_.size()); ++i) {
    if (rounds_[i].questions[node] == 0) continue;
    out.push_back({Act::answer, node, i});
    if (left_.timeouts == 0 || rounds_[i].state->step() == Step::list) continue;
    out.push_back({Act::time_out, node, i});
    out.push_back({Act::lose, node, i});
  }
}

void World::perform(const Action& action) {
  Node& node = nodes_[action.node];
  switch (action.act) {
    case Act::read:
      spend(left_.reads);
      read_ = node.stored;
      return;
    case Act::send:
      spend(left_.sends);
      return take(action.other, node.stored);
    case Act::spread:
      spend(left_.sends);
      return spread();
    case Act::post:
      spend(left_.posts);
      return messages_.push_back(node.stored);
    case Act::deliver:
      return take(action.node, messages_[action.other]);
    case Act::stall:
      node.synced = node.stored;
      return;
    case Act::restart:
      return restart(action.node);
    case Act::hand_over:
      return hand_over(action.node);
    case Act::pass_time:
      spend(left_.waits);
      ++waits_;
      return;
    case Act::begin_round:
      begin_round();
      return ask({Act::answer, action.node, static_cast<std::uint8_t>(rounds_.size() - 1)});
    case Act::answer:
    case Act::time_out:
    case Act::lose:
      return ask(action);
    case Act::whole_round:
      return whole_round();
    case Act::rest:
      return rest();
    default:
      return operate(action);
  }
}

merging::Change World::change_of(const Action& action, BytesView name, BytesView text) const {
  const bool is_set = scope_->type == wire::ValueType::set;
  const auto one = [](const merging::Operation& operation) {
    return merging::Change{.operations = {operation}};
  };
  switch (action.act) {
    case Act::add:
      return one({.verb = name.empty() ? Verb::add : Verb::add_to_field,
                  .name = name,
                  .number = amount_of(history_.writes().size())});
    case Act::remove:
      return one({.verb = is_set ? Verb::remove_member : Verb::remove_field, .name = name});
    case Act::remove_key:
    case Act::remove_seen:
      return {.operations = {{.verb = Verb::remove_key}},
              .only_seen = action.act == Act::remove_seen};
    case Act::expire:
      return one({.verb = Verb::expire_in, .number = time_to_live_ms});
    case Act::persist:
      return one({.verb = Verb::persist});
    default:
      if (is_set) return one({.verb = Verb::add_member, .name = name});
      if (!name.empty()) return one({.verb = Verb::set_field, .name = name, .text = text});
      return {.operations = {{.verb = Verb::remove_value}, {.verb = Verb::set_text, .text = text}}};
  }
}

/// A removal with a context takes what the read has heard of, and no other addition. The record
/// `result` may instead keep a counter whole, if that has a later addition or a later fold.
Truth World::without_seen(Truth truth, Records::Id before, Records::Id result) const {
  const Writes seen = truth.heard & read_.truth.heard & history_.values();
  const bool has_later_fold = decoded(before).context.sequence(merging::folding_actor) >
                              decoded(read_.record).context.sequence(merging::folding_actor);
  Writes may_stay = 0;
  Writes has_stayed = 0;
  for (const char name : {'\0', 'x', 'y'}) {
    const Writes additions = truth.live() & history_.named(name) & history_.of_kind(Kind::addition);
    if ((additions & (has_later_fold ? additions : ~seen)) == 0) continue;
    may_stay |= history_.named(name);
    // The value does not show a text that has stayed behind a newer one.
    if (has_seen_text(decoded(result), name, decoded(read_.record).context)) {
      has_stayed |= history_.named(name);
    }
  }
  const Writes x = may_stay & history_.named('x');
  const auto except = [&](Writes staying) {
    return Truth{.heard = truth.heard, .removed = truth.removed | (seen & ~staying & ~has_stayed)};
  };
  for (const Writes staying : {Writes{0}, x, may_stay & ~x}) {
    const Truth kept = except(staying);
    if (history_.value(kept, now_ms()) == shown_->value(result, now_ms()).text) return kept;
  }
  return except(may_stay);
}

/// A write keeps the expiry that it has heard of, even if a concurrent delete removes it.
Truth World::with_renewed_expiry(Truth truth) {
  std::optional<Write> expiry = history_.expiry(truth);
  if (!expiry) return truth;
  const Writes expiries = truth.heard & history_.of_kind(Kind::expiry);
  for (std::size_t i = 0; i < history_.writes().size(); ++i) {
    if (expiry->outvotes(history_.writes()[i])) truth.removed |= expiries & Writes{1} << i;
  }
  ++expiry->weakness;
  truth.heard |= history_.add(*expiry);
  return truth;
}

/// Says what an operation means, in the terms of truth.h.
Truth World::after(const Action& action, const Stored& before, Records::Id result) {
  Truth truth = history_.expired(before.truth, now_ms());
  const auto name = static_cast<char>(action.other);
  const auto write = [&](Kind kind, std::uint64_t expires_ms = 0) {
    const Writes added =
        history_.add({.kind = kind, .name = name, .made_ms = now_ms(), .expires_ms = expires_ms});
    truth.heard |= added;
    return added;
  };
  // A text without an expiry says so, which ends an older, concurrent expiry. The first value after
  // a delete ends only the copies of deleted expiries.
  const bool was_deleted = before.record != 0 && (before.truth.live() & history_.values()) == 0;
  const auto keep_expiry = [&](bool is_text) {
    if (history_.expiry(truth)) {
      truth = with_renewed_expiry(truth);
    } else if (is_text) {
      write(Kind::expiry);
    } else if (was_deleted) {
      truth.heard |= history_.add({.kind = Kind::expiry, .weakness = 1, .made_ms = now_ms()});
    }
  };
  const Writes expiries = history_.of_kind(Kind::expiry);
  if (action.act == Act::add) {
    write(Kind::addition);
    keep_expiry(false);
  } else if (action.act == Act::remove_key) {
    truth.removed |= truth.heard;
  } else if (action.act == Act::remove_seen) {
    truth = without_seen(truth, before.record, result);
  } else if (action.act == Act::expire || action.act == Act::persist) {
    if ((truth.live() & history_.values()) == 0) return truth;
    truth.removed |= truth.heard & expiries;
    write(Kind::expiry, action.act == Act::expire ? now_ms() + time_to_live_ms : 0);
  } else {
    truth.removed |= truth.heard & history_.named(name);
    if (action.act == Act::repeat) truth.removed |= attempts_.writes;
    if (action.act != Act::remove) {
      attempts_.writes |= write(scope_->type == wire::ValueType::set ? Kind::member : Kind::text);
      keep_expiry(name == 0);
    }
  }
  return history_.expired(truth, now_ms());
}

Result<replica::Minted> World::mint(std::uint8_t node, replica::PartitionCopy& copy,
                                    const replica::MintRequest& request) const {
  HybridClock clock;
  if ((scope_->older >> node & 1) == 0) {
    return replica::mint(copy, clock, key(), record_of(node), request);
  }
  check(request.repeats_after_ms == 0 && !scope_->always_expires, "older nodes only count");
  const Record before = decoded(nodes_[node].stored.record);
  merging::Draft draft(before, {.first = copy.next_dot(),
                                .timestamp = clock.make_above(now(), greatest_timestamp(before))});
  const auto outcomes =
      merging::run(draft, merging::decode_change(request.value).value(),
                   {.now_ms = now_ms(), .seen = decode_context(key(), request.context)->seen});
  if (!outcomes) return std::unexpected(outcomes.error());
  while (copy.last_sequence() < draft.last_dot().sequence) (void)copy.next_dot();
  return replica::Minted{.record = encode_record(key(), draft.record())};
}

void World::operate(const Action& action) {
  spend(left_.operations);
  ++operations_;
  const Bytes name(action.other == 0 ? 0 : 1, static_cast<char>(action.other));
  const Bytes text = std::to_string(text_of(history_.writes().size()));
  const Bytes change = merging::encode(change_of(action, name, text));
  const Bytes context = action.act == Act::remove_seen
                            ? encode_context(key(), {.seen = decoded(read_.record).context})
                            : Bytes();
  // A client repeats only its latest request.
  if (action.act != Act::repeat) attempts_ = {.request = operations_};
  if (action.act == Act::set || action.act == Act::repeat) ++attempts_.count;
  replica::PartitionCopy copy = copy_of(action.node);
  const auto minted = mint(action.node, copy,
                           {.id = {.high = attempts_.request, .low = attempts_.count},
                            .context = context,
                            .value = change,
                            .resolver = Resolver::merge,
                            .now = now(),
                            .repeats_after_ms = action.act == Act::repeat ? now_ms() - 1 : 0,
                            .is_change = true,
                            .default_time_to_live_ms = scope_->always_expires ? wait_ms : 0});
  if (!minted) {
    wrong_ = "an operation is refused: " + minted.error().message;
    return;
  }
  check(copy.last_sequence() <= UINT8_MAX, "an actor mints few dots");
  Node& node = nodes_[action.node];
  node.last_sequence = static_cast<std::uint8_t>(copy.last_sequence());
  const Records::Id result = shown_->records.id_of(minted->record);
  node.stored.truth = after(action, node.stored, result);
  node.stored.record = result;
}

bool World::admits(std::uint8_t node, const Stored& message) const {
  const replica::PartitionCopy copy = copy_of(node);
  const wire::ReplicaScope scope{.partition = partition,
                                 .configuration = copy.configuration(),
                                 .generation = message.generation};
  return replica::check_scope(&copy, scope, replica::Use::write).has_value();
}

bool World::brings_news(std::uint8_t node, const Stored& message) const {
  const Records::Id record = nodes_[node].stored.record;
  return shown_->merged(record, message.record) != record && admits(node, message);
}

/// Merges a record, as LocalCopies::write does in a node.
void World::take(std::uint8_t node, Stored message) {
  if (message.record == 0 || !admits(node, message)) return;
  const auto merged =
      replica::merge(copy_of(node), key(), record_of(node), shown_->records.bytes(message.record),
                     {.resolver = Resolver::merge});
  check(merged.has_value(), "undamaged records merge");
  if (merged->forgot_own_dot) redraw(node);
  Stored& stored = nodes_[node].stored;
  if (merged->outcome == replica::MergeOutcome::take_incoming) stored.record = message.record;
  if (merged->outcome == replica::MergeOutcome::take_merged) {
    stored.record = shown_->records.id_of(merged->record);
  }
  stored.truth = stored.truth | message.truth;
}

void World::spread() {
  if (scope_->has_fallback && record_of(fallback)) hand_over(0);
  for (std::uint8_t owner = 1; owner < owners; ++owner) take(0, nodes_[owner].stored);
  for (std::uint8_t owner = 1; owner < owners; ++owner) take(owner, nodes_[0].stored);
}

void World::hand_over(std::uint8_t owner) {
  Stored& hint = nodes_[fallback].stored;
  if (!admits(owner, hint)) wrong_ = "an owner refuses the writes that a fallback has acknowledged";
  take(owner, hint);
  nodes_[owner].synced.reset();
  hint.record = 0;
  hint.truth = {};
  redraw(fallback);
}

void World::restart(std::uint8_t node) {
  spend(left_.restarts);
  nodes_[node].stored = nodes_[node].synced.value_or(nodes_[node].stored);
  nodes_[node].synced.reset();
  redraw(node);
}

void World::redraw(std::uint8_t node) {
  ++nodes_[node].actors;
  nodes_[node].last_sequence = 0;
}

std::optional<transfer::PurgeEntry> World::work_of(std::uint8_t owner) const {
  if (!record_of(owner)) return std::nullopt;
  const auto due = replica::purge_for(decoded(nodes_[owner].stored.record), Resolver::merge, now());
  if (!due) return std::nullopt;
  return transfer::PurgeEntry{.key = key(), .digest = due->digest, .what = due->what};
}

void World::begin_round() {
  spend(left_.rounds);
  auto state = std::make_shared<transfer::PurgeRound>(owners, nodes_.size() - owners);
  Round& round = rounds_.emplace_back();
  for (const auto& question : state->take_questions())
    round.questions[question.owner] = question.id;
  round.state = std::move(state);
}

void World::ask(const Action& action) {
  Round& round = rounds_[action.other];
  auto state = std::make_shared<transfer::PurgeRound>(*round.state);
  if (action.act == Act::answer) {
    answer(action.node, round, *state);
    nodes_[action.node].synced.reset();
  } else {
    spend(left_.timeouts);
    transfer::PurgeRound unheard = *state;
    if (action.act == Act::time_out) answer(action.node, round, unheard);
    state->on_failed(round.questions[action.node], {.code = ErrorCode::expired, .message = "late"});
    round.has_failed = true;
  }
  round.questions[action.node] = 0;
  for (const auto& question : state->take_questions())
    round.questions[question.owner] = question.id;
  if (state->step() != Step::list) round.listed = {};
  const bool is_over = state->step() == Step::done || state->step() == Step::abandoned;
  round.state = std::move(state);
  if (is_over) rounds_.erase(rounds_.begin() + action.other);
}

/// Lets a node do a step of a purge, as CopyPurges and FallbackCopies::purge_raise do.
void World::answer(std::uint8_t node, Round& round, transfer::PurgeRound& state) {
  const std::uint64_t id = round.questions[node];
  const replica::PartitionCopy copy = copy_of(node);
  Stored& stored = nodes_[node].stored;
  if (state.step() == Step::list) {
    transfer::PurgeListing listing{
        .generation = stored.generation, .purged = stored.purged, .actor = copy.actor()};
    round.listed[node] = stored.generation.value << 8 | stored.purged.value;
    if (const auto work = work_of(node)) {
      listing.entries.push_back(*work);
      round.listed[node] += work->digest * 8 + std::to_underlying(work->what);
    }
    return state.on_listed(id, std::move(listing));
  }
  if (state.step() == Step::apply || state.step() == Step::fold) {
    return state.on_applied(id, apply(node, state));
  }
  if (node == fallback ? stored.record != 0 : !replica::check_listed(copy, state.actor(node))) {
    return state.on_failed(id, {.code = ErrorCode::unavailable, .message = "refused"});
  }
  stored.generation = std::max(stored.generation, state.generation());
  if (node == fallback) stored.purged = stored.generation;
  state.on_raised(id, stored.generation);
}

transfer::PurgeCompared World::apply(std::uint8_t owner, const transfer::PurgeRound& state) {
  Stored& stored = nodes_[owner].stored;
  check(stored.generation >= state.generation(), "all owners have synced the generation");
  stored.purged = std::max(stored.purged, state.generation());
  if (state.batch().empty()) return {};
  const transfer::PurgeEntry& entry = state.batch().front();
  const auto done = replica::purge({.key = entry.key, .digest = entry.digest, .what = entry.what},
                                   record_of(owner), Resolver::merge, now(), state.generation(), 0,
                                   state.step() == Step::fold)
                        .value();
  if (done.outcome == replica::PurgeOutcome::unchanged) return {};
  if (done.outcome == replica::PurgeOutcome::foldable) {
    return {.foldable = {0}, .actor = copy_of(owner).actor()};
  }
  ++purges_[static_cast<std::size_t>(entry.what)];
  stored.record = shown_->records.id_of(done.record);
  // No other work of a purge may change what a record means.
  if (entry.what == wire::Purging::expire) {
    stored.truth = history_.expired(stored.truth, now_ms() - expired_before_purge_ms);
  }
  return {};
}

void World::whole_round() {
  const auto round = static_cast<std::uint8_t>(rounds_.size());
  begin_round();
  for (std::size_t turn = 0; rounds_.size() > round; ++turn) {
    const auto node = static_cast<std::uint8_t>(turn % nodes_.size());
    if (rounds_[round].questions[node] != 0) ask({Act::answer, node, round});
  }
}

void World::rest() {
  rounds_.clear();
  messages_.clear();
  waits_ += 2;
  spread();
  for (int rounds = 0; rounds < 8 && work_of(0); ++rounds) whole_round();
  left_ = {};
  const Stored& first = nodes_[0].stored;
  if (first.record != nodes_[1].stored.record || first.record != nodes_[2].stored.record) {
    wrong_ = "the owners do not converge";
  } else if (work_of(0)) {
    wrong_ = "purges do not finish their work";
  } else if (first.record != 0 && history_.value(first.truth, now_ms()).empty()) {
    wrong_ = "a key without a value is not erased";
  }
}

Bytes World::fingerprint() const {
  Bytes out;
  ByteWriter writer(out);
  const auto add = [&writer](std::initializer_list<std::uint64_t> numbers) {
    for (const std::uint64_t number : numbers) writer.varint(number);
  };
  const auto add_stored = [&add](const Stored& stored) {
    add({stored.record, stored.truth.heard, stored.truth.removed, stored.generation.value,
         stored.purged.value});
  };
  add({left_.operations, left_.reads, left_.sends, left_.posts, left_.restarts, left_.rounds,
       left_.timeouts, left_.waits, left_.rests, attempts_.request, attempts_.count,
       history_.writes().size(), messages_.size(), rounds_.size(), wrong_.size()});
  for (const Write& write : history_.writes()) {
    add({std::to_underlying(write.kind), static_cast<std::uint8_t>(write.name), write.weakness,
         write.made_ms, write.expires_ms});
  }
  for (const Node& node : nodes_) {
    add_stored(node.stored);
    // A stalled disk matters only if a restart may follow.
    const bool may_lose = node.synced && left_.restarts > 0;
    add({node.actors, node.last_sequence, may_lose ? 1U : 0U});
    if (may_lose) add_stored(*node.synced);
  }
  for (const Stored& message : messages_) add_stored(message);
  add_stored(read_);
  for (const Round& round : rounds_) {
    const transfer::PurgeRound& state = *round.state;
    add({std::to_underlying(state.step()), state.generation().value, state.foldable().size(),
         state.batch().size(), round.has_failed ? 1U : 0U});
    for (const auto& entry : state.batch()) add({std::to_underlying(entry.what), entry.digest});
    for (const std::uint64_t question : round.questions) add({question});
    for (std::size_t i = 0; i < owners; ++i) add({round.listed[i], state.actor(i).value});
  }
  return out;
}

std::string World::misread(Records::Id record, const Truth& truth) const {
  const Shown::Value& shown = shown_->value(record, now_ms());
  const std::string right = history_.value(truth, now_ms());
  if (shown.text != right) return "shows \"" + shown.text + "\" instead of \"" + right + "\"";
  if (right.empty()) return {};
  if (scope_->always_expires) return shown.expires_ms == 0 ? "has lost the expiry" : "";
  const std::optional<Write> expiry = history_.expiry(history_.expired(truth, now_ms()));
  return shown.expires_ms == (expiry ? expiry->expires_ms : 0) ? "" : "shows a wrong expiry";
}

std::string World::violation() const {
  if (!wrong_.empty()) return wrong_;
  // Each bit stands for a node that the read asks.
  for (unsigned asked = 1; asked < 1U << nodes_.size(); ++asked) {
    Records::Id forwards = 0;
    Records::Id backwards = 0;
    Truth truth;
    std::string names;
    for (std::size_t node = 0; node < nodes_.size(); ++node) {
      const std::size_t from_end = nodes_.size() - 1 - node;
      if ((asked >> from_end & 1) != 0) {
        backwards = shown_->merged(backwards, nodes_[from_end].stored.record);
      }
      if ((asked >> node & 1) == 0) continue;
      forwards = shown_->merged(forwards, nodes_[node].stored.record);
      truth = truth | nodes_[node].stored.truth;
      names += static_cast<char>('0' + node);
    }
    const std::string wrong =
        forwards != backwards ? "depends on their order" : misread(forwards, truth);
    if (!wrong.empty()) return "a read of the nodes " + names.append(" ").append(wrong);
  }
  return {};
}

}  // namespace coterie::explore::merge
