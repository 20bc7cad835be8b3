#include "tests/explore/registers/world.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/codec.h"
#include "base/limits.h"
#include "base/planted.h"
#include "base/wire/batch.h"
#include "redis_formats/record_roles.h"
#include "ring/transition/step.h"
#include "storage/records/record.h"

namespace coterie::explore::registers {
namespace {

using coterie::registers::Orders;
using Ask = Orders::Ask;

constexpr WallTime now{std::chrono::hours(1)};
constexpr WallTime much_later{std::chrono::hours(2)};

// Worlds are copied with their proposers, so a proposer's callback cannot point to its world.
thread_local const World* performing = nullptr;

wire::Step step_of(const char& letter) {
  const BytesView value(&letter, 1);
  if (letter == '?') return {};
  if (letter == '-') return {.action = wire::Action::remove};
  if (letter >= 'a') return {.action = wire::Action::append, .value = value};
  return {.condition = wire::Condition::absent, .action = wire::Action::put, .value = value};
}

/// A rival's ballot fits between two successive ballots of coordinator 0 only if its name is lower.
RunId run_of(const Scope& scope, std::size_t coordinator) {
  return RunId{scope.begins_leased ? coordinators - coordinator : coordinator + 1};
}

std::uint64_t digest_of(const std::optional<Bytes>& record) {
  return record ? digest_of_encoded(*record) : 0;
}

std::string_view name(Ask ask) {
  switch (ask) {
    case Ask::read:
      return "read";
    case Ask::prepare:
      return "prepare";
    case Ask::accept:
      return "accept";
    case Ask::fetch:
      return "fetch";
    case Ask::store:
      return "store";
    default:
      return "";
  }
}

std::vector<NodeId> nodes_in(transition::Places places) {
  std::vector<NodeId> out;
  for (std::uint64_t node = 0; node < 3; ++node) {
    if ((places >> node & 1) != 0) out.push_back({.high = 1, .low = node});
  }
  return out;
}

}  // namespace

std::string describe(const Action& action) {
  return action.what;
}

World::World(const Scope& scope) : scope_(&scope), clients_(scope.plans.size()) {
  for (std::size_t i = 0; i < owners_now(); ++i) {
    owners_.push_back({.copy = replica::PartitionCopy(PartitionId{0}, ActorId{i + 1},
                                                      ConfigurationNumber{1}, Generation{0}),
                       .record = std::nullopt});
  }
  if (scope.begins_removed) {
    const Register removed{.accepted = {ConfigurationNumber{1}, 1, RunId{9}}, .revision = 2};
    for (Owner& owner : owners_) owner.record = encode_register(key, removed);
  }
  if (scope.begins_leased) {
    const Register leased{.accepted = {ConfigurationNumber{1}, 1, run_of(scope, 0)}, .revision = 2};
    for (Owner& owner : owners_) owner.record = encode_register(key, leased);
  }
  for (std::size_t i = 0; i < coordinators; ++i) {
    coordinators_.push_back(
        {.proposer = coterie::registers::Proposer(coterie::redis::record_roles, key),
         .names = coterie::registers::BallotNames(run_of(scope, i), 1)});
  }
}

transition::Groups World::groups(std::size_t configuration) const {
  const bool resizes = scope_->to != 0;
  const transition::Places from = resizes ? scope_->from : 0b0111;
  const transition::Places to = resizes ? scope_->to : 0b1011;
  if ((!scope_->replaces && !resizes) || configuration == 0) return {.old_owners = from};
  if (configuration == 3) return {.old_owners = to};
  return {.stage = configuration == 1 ? Stage::open : Stage::cut_over,
          .old_owners = from,
          .new_owners = to};
}

bool World::may_advance() const {
  if (scope_->to != 0) return may_advance_resize();
  if (!scope_->has_change) return false;
  if (!scope_->replaces) return configuration_ == 0;
  const auto fenced = [this](std::size_t owner) {
    return owners_[owner].copy.configuration().value > configuration_;
  };
  switch (configuration_) {
    case 0:
      return true;
    case 1:
      if (is_planted("any source")) return streamed_from_ != 0;
      return (streamed_from_ & 0b100) != 0 || (streamed_from_ & 0b011) == 0b011;
    case 2:
      return fenced(0) + fenced(1) + fenced(2) >= 2 && fenced(0) + fenced(1) + fenced(3) >= 2;
    default:
      return false;
  }
}

bool World::can_matter(const Request& request) const {
  const bool is_awaited = coordinators_[request.coordinator].order == request.order;
  if (is_awaited) return true;
  if (request.ask == Ask::read || request.ask == Ask::fetch) return false;
  const Owner& owner = owners_[request.to];
  if (request.configuration < owner.copy.configuration().value) return false;
  if (!owner.record || request.ask == Ask::store) return true;
  const auto held = decode_register(key, *owner.record);
  return request.ballot >= std::max(held->promised, held->accepted);
}

std::vector<Action> World::actions() const {
  std::vector<Action> out;
  const auto add = [&out](Action::Act act, std::size_t who, std::size_t from, std::string what) {
    out.push_back({.act = act,
                   .who = static_cast<std::uint8_t>(who),
                   .from = static_cast<std::uint8_t>(from),
                   .what = std::move(what)});
  };
  for (std::size_t i = 0; i < clients_.size(); ++i) {
    const Plan& plan = scope_->plans[i];
    const bool is_due =
        plan.after < 0 || clients_[static_cast<std::size_t>(plan.after)].is_answered;
    const bool may_retry =
        plan.retries < 0 || (clients_[static_cast<std::size_t>(plan.retries)].has_begun &&
                             !clients_[static_cast<std::size_t>(plan.retries)].is_answered);
    if (!clients_[i].has_begun && is_due && may_retry) {
      add(Action::Act::submit, i, 0,
          "a client asks coordinator " + std::to_string(plan.coordinator) + " for " + plan.letter);
    }
  }
  for (std::size_t i = 0; i < coordinators; ++i) {
    const Coordinator& each = coordinators_[i];
    const std::size_t rounds = scope_->rounds + (i == 0 ? scope_->extra_rounds : 0);
    if (each.rounds < rounds && each.proposer.is_idle() && each.proposer.has_work()) {
      add(Action::Act::begin, i, 0, "coordinator " + std::to_string(i) + " begins a round");
    }
  }
  for (std::size_t i = 0; i < requests_.size(); ++i) {
    const Request& request = requests_[i];
    add(Action::Act::deliver, i, 0,
        "owner " + std::to_string(request.to) + " gets " + std::string(name(request.ask)) +
            " of attempt " + std::to_string(request.ballot.counter) + " from coordinator " +
            std::to_string(request.coordinator));
  }
  for (std::size_t to = 0; to < owners_.size(); ++to) {
    for (std::size_t from = 0; from < owners_.size(); ++from) {
      const bool is_refill = owners_[to].has_lost && from != to;
      const bool is_stream = to == 3 && from != 3 && configuration_ == 1 &&
                             owners_[from].copy.configuration().value == 2 &&
                             (streamed_from_ >> from & 1) == 0;
      // Owners are compared only within one configuration. Node 3 is none in the first one.
      const bool is_repair =
          copies_ < scope_->copies && from != to && owners_[from].record &&
          owners_[from].copy.configuration() == owners_[to].copy.configuration() &&
          (std::max(from, to) != 3 || configuration_ != 0) &&
          digest_of(owners_[from].record) != digest_of(owners_[to].record);
      if (is_refill || is_stream || is_repair) {
        add(Action::Act::copy, to, from,
            "owner " + std::to_string(to) + " takes the register of owner " + std::to_string(from));
      }
    }
  }
  if (scope_->has_purge && purge_step_ < 9) {
    add(Action::Act::purge, purge_step_ % 3, 0,
        "the purge goes on at owner " + std::to_string(purge_step_ % 3) + ", step " +
            std::to_string(purge_step_ / 3));
  }
  add_streams(out);
  if (may_advance()) add(Action::Act::advance, 0, 0, "the ring gets the next configuration");
  for (std::size_t i = 0; i < owners_.size(); ++i) {
    if (owners_[i].copy.configuration().value < configuration_ + 1U) {
      add(Action::Act::adopt, i, 0, "owner " + std::to_string(i) + " hears of the configuration");
    }
  }
  add_failures(out);
  return out;
}

void World::add_failures(std::vector<Action>& out) const {
  if (scope_->has_loss && !owners_[1].has_lost && owners_[1].mute_through == 0) {
    out.push_back({.act = Action::Act::lose, .who = 1, .what = "owner 1 loses its data"});
  }
  for (const std::uint8_t from : {std::uint8_t{0}, std::uint8_t{2}}) {
    const Owner& owner = owners_[1];
    if (!owner.copy.must_catch_up() || (owner.caught_up_with >> from & 1) != 0) continue;
    // Owners are compared only within one configuration.
    if (owners_[from].copy.configuration() != owner.copy.configuration()) continue;
    out.push_back({.act = Action::Act::catch_up,
                   .who = 1,
                   .from = from,
                   .what = "owner 1 catches up with owner " + std::to_string(from)});
  }
  const Coordinator& first = coordinators_[0];
  if (scope_->has_restart && !first.has_restarted) {
    out.push_back({.act = Action::Act::restart, .what = "coordinator 0 starts anew"});
  }
  if (scope_->has_time_outs && !first.proposer.is_idle() &&
      first.rounds < scope_->rounds + scope_->extra_rounds) {
    out.push_back({.act = Action::Act::time_out, .what = "coordinator 0 gives up its round"});
  }
}

/// An own vote that the crash has lost is a request that is never delivered.
void World::restart() {
  Coordinator& self = coordinators_[0];
  self.has_restarted = true;
  self.proposer = coterie::registers::Proposer(coterie::redis::record_roles, key);
  self.names = coterie::registers::BallotNames(RunId{coordinators + 1}, 1);
  if (is_planted("kept name")) {
    self.names = coterie::registers::BallotNames(run_of(*scope_, 0), 1);
  }
  ++self.order;
}

void World::perform(const Action& action) {
  performing = this;
  switch (action.act) {
    case Action::Act::submit:
      submit(action.who);
      break;
    case Action::Act::begin:
      begin(action.who);
      break;
    case Action::Act::deliver:
      deliver(action.who);
      break;
    case Action::Act::copy:
      copy(action.from, action.who);
      break;
    case Action::Act::stream:
      stream(action.from, action.who);
      break;
    case Action::Act::catch_up:
      catch_up(action.from, action.who);
      break;
    case Action::Act::purge:
      purge(action.who);
      break;
    case Action::Act::advance:
      ++configuration_;
      break;
    case Action::Act::adopt:
      owners_[action.who].copy.raise_configuration(ConfigurationNumber{configuration_ + 1U});
      break;
    case Action::Act::lose:
      lose(action.who);
      break;
    case Action::Act::restart:
      restart();
      break;
    case Action::Act::time_out:
      follow(0, coordinators_[0].proposer.give_up());
      break;
  }
  std::erase_if(requests_, [this](const Request& request) { return !can_matter(request); });
}

void World::submit(std::size_t plan) {
  const Plan& wanted = scope_->plans[plan];
  Client& client = clients_[plan];
  client.has_begun = true;
  if (!seen_.empty()) {
    client.seen_revision = seen_.back().revision;
    client.seen = seen_.back().value;
  }
  // Changes of one client count up from 1.
  const int earlier = std::max(wanted.retries, wanted.next_of);
  const auto first = earlier < 0 ? plan : static_cast<std::size_t>(earlier);
  const std::uint64_t number = wanted.next_of < 0 ? 1 : 2;
  wire::Batch batch;
  batch.steps.push_back(step_of(wanted.letter));
  if (scope_->has_pages && wanted.letter != '?') {
    batch.steps.push_back({.sort_key = "other", .action = batch.steps[0].action});
  }
  coordinators_[wanted.coordinator].proposer.add(
      {.request = plan,
       .function = coterie::registers::find_function("batch"),
       .arguments = wire::encode(batch),
       .id = {.high = first + 1, .low = number},
       .answered_through = number - 1,
       .only_reads = wanted.letter == '?',
       .is_retry = wanted.retries >= 0});
}

void World::begin(std::size_t coordinator) {
  Coordinator& self = coordinators_[coordinator];
  const Owner& home = owners_[coordinator];
  ++self.rounds;
  if (self.proposer.is_in_doubt()) self.names.retire(key);
  self.configuration = static_cast<std::uint8_t>(home.copy.configuration().value - 1);
  follow(coordinator,
         self.proposer.begin(
             {.configuration = home.copy.configuration(),
              .groups = groups(self.configuration),
              .floor = replica::register_floor(home.copy.generation()),
              .now = now,
              .local = home.record.value_or(""),
              .name = self.names.of(key),
              .stored_page =
                  [coordinator](BytesView name) {
                    return page_of(performing->owners_[coordinator], name);
                  },
              .page_bytes = 1,
              .held_bytes = 0,
              .lead = scope_->has_leads && self.rounds > 1 ? limits::register_lead : 0}));
}

void World::follow(std::size_t coordinator, Orders orders) {
  Coordinator& self = coordinators_[coordinator];
  for (const auto& answer : orders.answers) judge(answer);
  if (orders.ask == Ask::nothing) return;
  ++self.order;
  if (orders.ask == Ask::rest) return;
  if (orders.ask == Ask::prepare && self.proposer.leader() && self.rounds % 2 == 0) {
    return self.proposer.withdraw();
  }
  const auto all = groups(self.configuration);
  for (std::size_t i = 0; i < owners_.size(); ++i) {
    if (((all.old_owners | all.new_owners) >> i & 1) == 0) continue;
    Request request({.coordinator = static_cast<std::uint8_t>(coordinator),
                     .order = self.order,
                     .to = static_cast<std::uint8_t>(i),
                     .ask = orders.ask,
                     .ballot = orders.ballot,
                     .record = orders.record,
                     .configuration = self.configuration + 1U,
                     .generation = owners_[coordinator].copy.generation()});
    if (orders.pages.empty()) requests_.push_back(request);
    for (; request.page < orders.pages.size(); ++request.page) {
      request.page_key = orders.pages[request.page].key;
      request.record = orders.pages[request.page].record;
      requests_.push_back(request);
    }
  }
}

void World::deliver(std::size_t index) {
  const Request request = requests_[index];
  requests_.erase(requests_.begin() + static_cast<std::ptrdiff_t>(index));
  Owner& owner = owners_[request.to];
  Coordinator& asker = coordinators_[request.coordinator];
  const bool is_awaited = asker.order == request.order;
  const auto answer = [&](Orders orders) {
    if (is_awaited) follow(request.coordinator, std::move(orders));
  };
  if (request.configuration > owner.copy.configuration().value) {
    owner.copy.raise_configuration(ConfigurationNumber{request.configuration});
  }
  if (request.configuration < owner.copy.configuration().value) {
    Owner& home = owners_[request.coordinator];
    if (!is_awaited) return;
    if (owner.copy.configuration() > home.copy.configuration()) {
      home.copy.raise_configuration(owner.copy.configuration());
    }
    return answer(asker.proposer.give_up());
  }
  const bool is_mute =
      owner.has_lost || owner.mute_through >= request.configuration || owner.copy.must_catch_up();
  if (is_mute || request.generation < owner.copy.purged()) {
    if (is_awaited) answer(asker.proposer.on_refused(request.to));
    return;
  }
  const auto local = owner.record ? std::optional<BytesView>(*owner.record) : std::nullopt;
  if (request.ask == Ask::read) {
    if (is_awaited) answer(asker.proposer.on_read(request.to, digest_of(owner.record)));
    return;
  }
  if (request.ask == Ask::fetch) {
    if (!is_awaited) return;
    return answer(
        asker.proposer.on_page(request.to, request.page, page_of(owner, request.page_key)));
  }
  if (request.ask == Ask::store) {
    const bool is_stored = store_page(owner, request.page_key, request.record);
    if (!is_awaited) return;
    return answer(is_stored ? asker.proposer.on_stored(request.to, request.page)
                            : asker.proposer.on_refused(request.to));
  }
  if (request.ask == Ask::prepare) {
    const auto promise = replica::promise(owner.copy, key, local, request.ballot);
    if (promise->is_granted) owner.record = promise->record;
    if (!is_awaited) return;
    return answer(promise->is_granted ? asker.proposer.on_promise(request.to, *owner.record)
                                      : asker.proposer.on_refused(request.to, promise->promised));
  }
  const auto taken =
      replica::take_register(owner.copy, key, local, request.record, replica::Source::proposal);
  store(owner, taken, request.record);
  if (!is_awaited) return;
  if (taken && request.to == request.coordinator) asker.proposer.on_kept();
  answer(taken ? asker.proposer.on_accepted(request.to) : asker.proposer.on_refused(request.to));
}

Bytes World::page_of(const Owner& owner, BytesView name) {
  const auto found = owner.pages.find(Bytes(name));
  return found == owner.pages.end() ? Bytes() : found->second;
}

bool World::store_page(Owner& owner, const Bytes& name, BytesView record) {
  Bytes& page = owner.pages[name];
  const auto local = page.empty() ? std::nullopt : std::optional<BytesView>(page);
  const auto taken =
      replica::take_register(owner.copy, name, local, record, replica::Source::proposal);
  if (taken && taken->outcome != replica::MergeOutcome::unchanged) page = record;
  return taken.has_value();
}

void World::store(Owner& owner, const Result<replica::Merged>& merged, BytesView incoming) {
  if (!merged || merged->outcome == replica::MergeOutcome::unchanged) return;
  owner.record =
      merged->outcome == replica::MergeOutcome::take_incoming ? Bytes(incoming) : merged->record;
}

void World::copy(std::size_t from, std::size_t to) {
  Owner& owner = owners_[to];
  const bool is_stream =
      to == 3 && configuration_ == 1 && owners_[from].copy.configuration().value == 2;
  if (!is_stream && !owner.has_lost) ++copies_;
  if (is_stream || owner.has_lost) {
    for (const auto& [name, page] : owners_[from].pages) store_page(owner, name, page);
  }
  if (owners_[from].record) {
    const auto local = owner.record ? std::optional<BytesView>(*owner.record) : std::nullopt;
    const auto taken = replica::take_register(owner.copy, key, local, *owners_[from].record,
                                              replica::Source::owner);
    // A promise may forbid a register of the current configuration. The stream then waits.
    const Ballot theirs = decode_register(key, *owners_[from].record)->accepted;
    if (!taken && is_stream && theirs.configuration == owner.copy.configuration()) return;
    store(owner, taken, *owners_[from].record);
  }
  if (is_stream) streamed_from_ |= static_cast<std::uint8_t>(1U << from);
  if (owner.has_lost) {
    owner.refilled_from |= static_cast<std::uint8_t>(1U << from);
    if (std::popcount(owner.refilled_from) < 2) return;
    owner.has_lost = false;
    owner.mute_through = owner.copy.configuration().value;
    if (!scope_->skips_catch_up) owner.copy.set_lost_votes(owner.copy.configuration());
    if (is_planted("votes after loss")) owner.mute_through = 0;
  }
}

void World::catch_up(std::size_t from, std::size_t to) {
  Owner& owner = owners_[to];
  for (const auto& [name, page] : owners_[from].pages) store_page(owner, name, page);
  if (const auto& theirs = owners_[from].record) {
    store(owner,
          replica::take_register(owner.copy, key, owner.record, *theirs, replica::Source::owner),
          *theirs);
  }
  owner.caught_up_with |= static_cast<std::uint8_t>(1U << from);
  if (std::popcount(owner.caught_up_with) == 2) owner.copy.set_lost_votes({});
}

void World::lose(std::size_t owner) {
  owners_[owner].record.reset();
  owners_[owner].pages.clear();
  owners_[owner].has_lost = true;
  // A coordinator ends with its node, and nobody hears of its rounds any more.
  if (owner < coordinators) coordinators_[owner].rounds = 100;
}

/// Takes the next step of the purge: all owners list their register, then all raise their
/// generation, then all erase the register if it is still the same.
void World::purge(std::size_t owner) {
  Owner& self = owners_[owner];
  const Generation next{1};
  const auto is_erasable = [&] {
    return self.record && replica::may_erase(*decode_register(key, *self.record), next, much_later);
  };
  const std::size_t step = purge_step_ / 3;
  ++purge_step_;
  if (step == 0) {
    const std::uint64_t digest = digest_of(self.record);
    if (owner == 0) purged_digest_ = digest;
    if (digest != purged_digest_ || !is_erasable()) purge_step_ = owner == 0 ? 0 : 100;
  } else if (step == 1) {
    self.copy.raise_generation(next);
  } else {
    self.copy.raise_purged(next);
    if (digest_of(self.record) == purged_digest_ && is_erasable()) self.record.reset();
  }
}

Bytes World::fingerprint() const {
  Bytes out;
  ByteWriter writer(out);
  for (const Owner& owner : owners_) {
    writer.sized(owner.record.value_or("-"));
    writer.varint(owner.copy.configuration().value);
    writer.varint(owner.copy.generation().value);
    writer.varint(owner.copy.purged().value);
    writer.u8(owner.has_lost ? 1 : 0);
    writer.u8(owner.refilled_from);
    writer.u8(owner.caught_up_with);
    writer.varint(owner.mute_through);
    for (const auto& [name, page] : owner.pages) writer.sized(page);
  }
  for (const Coordinator& each : coordinators_) {
    writer.sized(each.proposer.fingerprint());
    writer.u8(each.configuration);
    writer.u8(each.rounds);
    writer.varint(each.names.of(key).value);
    writer.u8(each.has_restarted ? 1 : 0);
  }
  std::vector<Bytes> requests;
  for (const Request& request : requests_) {
    ByteWriter each(requests.emplace_back());
    each.u8(request.coordinator);
    each.u8(coordinators_[request.coordinator].order == request.order ? 1 : 0);
    each.u8(request.to);
    each.u8(std::to_underlying(request.ask));
    each.varint(request.configuration);
    each.varint(request.generation.value);
    each.varint(request.ballot.counter);
    each.varint(request.ballot.coordinator.value);
    each.sized(request.record);
    each.sized(request.page_key);
  }
  std::ranges::sort(requests);
  for (const Bytes& request : requests) writer.sized(request);
  for (const Client& client : clients_) {
    writer.u8(static_cast<std::uint8_t>((client.has_begun ? 1 : 0) | (client.is_answered ? 2 : 0)));
    writer.varint(client.seen_revision);
  }
  for (const Seen& seen : seen_) {
    writer.varint(seen.revision);
    writer.sized(seen.value);
  }
  writer.u8(configuration_);
  writer.u8(copies_);
  writer.u8(purge_step_);
  writer.u8(streamed_from_);
  for (const std::uint8_t sources : sources_) writer.u8(sources);
  writer.sized(failed_);
  return out;
}

void World::judge(const coterie::registers::Answer& answer) {
  const Plan& plan = scope_->plans[answer.request];
  Client& client = clients_[answer.request];
  if (!answer.result && answer.result.error().code == ErrorCode::closed) return;  // nobody waits
  client.is_answered = true;
  const std::string who = std::string("the answer to ") + plan.letter;
  if (!answer.result) {
    violation_ = who + " is an error: " + answer.result.error().message;
    return;
  }
  const auto reply = wire::decode_batch_reply(*answer.result);
  const Bytes value(reply->results[0].value);
  const bool changes = plan.letter != '?' && reply->is_applied && plan.letter != '-';
  const bool is_retry = plan.retries >= 0;
  if (plan.letter != '?' && !reply->is_applied) failed_ += plan.letter;
  const auto is_in = [&value](char letter) { return std::ranges::count(value, letter) != 0; };
  if (std::ranges::any_of(failed_, is_in)) violation_ = who + " shows a change that had failed";
  for (const char letter : value) {
    if (std::ranges::count(value, letter) > 1) violation_ = who + " shows a change twice";
  }
  if (is_retry) return;
  if (answer.revision < client.seen_revision) violation_ = who + " is older than an earlier one";
  if (changes && answer.revision == client.seen_revision) {
    violation_ = who + " has a revision that was given before";
  }
  const bool has_removal = std::ranges::count(scope_->plans, '-', &Plan::letter) != 0;
  const bool is_put = plan.letter >= 'A' && plan.letter <= 'Z' && reply->is_applied;
  if (!has_removal && !is_put && !value.starts_with(client.seen)) {
    violation_ = who + " lacks an acknowledged change: " + value + " after " + client.seen;
  }
  if (is_put) return;  // the answer has no value
  const auto at = std::ranges::lower_bound(seen_, answer.revision, {}, &Seen::revision);
  if (at == seen_.end() || at->revision != answer.revision) {
    seen_.insert(at, {.revision = answer.revision, .value = value});
  } else if (at->value != value) {
    violation_ = who + " differs from another answer of the same revision";
  }
}

void World::add_streams(std::vector<Action>& out) const {
  if (configuration_ != 1) return;
  const auto is_open = [this](NodeId node) {
    return owners_[node.low].copy.configuration().value == 2;
  };
  for (const NodeId to : nodes_in(scope_->to)) {
    for (const NodeId from : nodes_in(scope_->from ^ sources_[to.low])) {
      if (!is_open(from) || !is_open(to)) continue;
      out.push_back({.act = Action::Act::stream,
                     .who = static_cast<std::uint8_t>(to.low),
                     .from = static_cast<std::uint8_t>(from.low),
                     .what = "owner " + std::to_string(from.low) + " streams to owner " +
                             std::to_string(to.low)});
    }
  }
}

void World::stream(std::size_t from, std::size_t to) {
  Owner& owner = owners_[to];
  if (const Owner& source = owners_[from]; from != to) {
    if (source.record) {
      const auto taken = replica::take_register(owner.copy, key, owner.record, *source.record,
                                                replica::Source::owner);
      if (!taken && !scope_->skips_outbid) return;
      store(owner, taken, *source.record);
    }
    for (const auto& [name, page] : source.pages) store_page(owner, name, page);
  }
  sources_[to] |= static_cast<std::uint8_t>(1U << from);
}

bool World::may_advance_resize() const {
  if (configuration_ == 0 || configuration_ == 3) return configuration_ == 0;
  transition::Evidence evidence;
  for (const NodeId node : nodes_in(scope_->from | scope_->to)) {
    if (owners_[node.low].copy.configuration().value > configuration_)
      evidence.fenced.push_back(node);
    for (const NodeId source : nodes_in(sources_[node.low])) {
      evidence.covered.push_back({.new_owner = node, .source = source});
    }
  }
  const auto from = nodes_in(scope_->from);
  const auto to = nodes_in(scope_->to);
  const auto of_old = static_cast<std::uint32_t>(from.size() / 2 + 1);
  const auto of_new = static_cast<std::uint32_t>(to.size() / 2 + 1);
  const auto step = configuration_ == 1 ? transition::Step::cut_over : transition::Step::finish;
  return transition::missing_for(
             step, {.stage = groups(configuration_).stage, .old_owners = from, .new_owners = to},
             evidence, {of_old, of_old, of_new, of_new})
      .is_nothing();
}

}  // namespace coterie::explore::registers
