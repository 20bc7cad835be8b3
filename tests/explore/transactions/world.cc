#include "tests/explore/transactions/world.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/hash.h"
#include "base/limits/transaction_limits.h"
#include "node/replica/register_votes.h"
#include "redis_formats/record_roles.h"

namespace coterie::explore::transactions {
namespace {

using Act = Action::Act;
using registers::Calls;

/// RPCs have request numbers from here on. A plan's number is its index plus one.
constexpr registers::RequestNumber first_rpc = 100;
/// Message::from names a large change by this number plus the index of its plan.
constexpr std::size_t first_large = 50;

Bytes name_of(std::size_t key) {
  return {static_cast<char>('A' + key)};
}

std::size_t key_of(char letter) {
  return static_cast<std::size_t>(std::toupper(letter) - 'A');
}

/// Takes Plan::uses, a space and the element to append. Returns the lists, each with its length.
Result<Bytes> use_lists(registers::Draft& home, BytesView arguments) {
  const std::size_t space = arguments.find(' ');
  Bytes out;
  for (const char letter : arguments.substr(0, space)) {
    registers::Draft& draft = home.other(name_of(key_of(letter)));
    const auto entry = draft.get("list");
    Bytes list(entry ? entry->value : "");
    if (std::isupper(letter) != 0) draft.put("list", list.append(arguments.substr(space + 1)), 0);
    if (std::isupper(letter) != 0 && draft.is_large()) draft.put("more", "", 0);
    ByteWriter(out).sized(list);
  }
  return out;
}

constexpr registers::Function lists_function{.name = "lists", .run = use_lists, .only_reads = {}};

std::string text_of(const registers::Rpc& rpc) {
  return std::string(registers::function_of(rpc.kind).name) + " of " + std::to_string(rpc.holder) +
         " at " + rpc.partition_key;
}

}  // namespace

World::World(const Scope& scope)
    : scope_(&scope), large_(scope.plans.size()), is_dropped_(scope.plans.size()) {
  for (std::size_t i = 0; i < 2 * register_count; ++i) {
    coordinators_.emplace_back(name_of(i % register_count), 100 * (i + 1));
  }
  for (std::size_t key = 0; key < register_count; ++key) stored_[key].coordinator = key;
  for (const Plan& plan : scope.plans) {
    auto& uses = history_.emplace_back().uses;
    for (const char letter : plan.uses) {
      uses.push_back({name_of(key_of(letter)), std::isupper(letter) != 0});
    }
  }
}

bool World::is_open(std::size_t plan) const {
  return history_[plan].begin != 0 && !history_[plan].uses[0].seen && !is_dropped_[plan];
}

Register World::contents(std::size_t key) const {
  return decode_register(name_of(key), stored_[key].record).value_or(Register{});
}

std::vector<Action> World::actions() const {
  std::vector<Action> out;
  if (locks_ > scope_->locks && misfortune_ != UINT8_MAX) return out;
  for (std::size_t i = 0; i < history_.size(); ++i) {
    const int after = scope_->plans[i].after;
    const auto before = static_cast<std::size_t>(after);
    const bool may_begin = after < 0 || (history_[before].begin != 0 && !is_open(before));
    if (history_[i].begin != 0 || !may_begin) continue;
    out.push_back({Act::submit, i, "a client sends " + scope_->plans[i].uses});
  }
  for (std::size_t i = 0; i < coordinators_.size(); ++i) {
    if (!coordinators_[i].has_work()) continue;
    out.push_back({Act::round, i, "a round at " + name_of(i % register_count)});
  }
  for (std::size_t i = 0; i < messages_.size(); ++i) {
    if (!messages_[i].has_arrived) out.push_back({Act::deliver, i, text_of(messages_[i].rpc)});
    if (!messages_[i].from) out.push_back({Act::vanish, i, text_of(messages_[i].rpc) + " is lost"});
    if (messages_[i].answer)
      out.push_back({Act::answer, i, "the answer to " + text_of(messages_[i].rpc)});
  }
  if (out.empty()) return out;
  if (pauses_ < scope_->pauses && moments_ > 0) out.push_back({Act::pause, 0, "time passes"});
  if (misfortune_ < scope_->misfortune) add_faults(out);
  return out;
}

void World::add_faults(std::vector<Action>& out) const {
  const auto add = [&](Fault kind, Act act, std::size_t which, const std::string& what) {
    if ((scope_->faults & kind) != 0) out.push_back({act, which, what});
  };
  for (std::size_t i = 0; i < messages_.size(); ++i) {
    if (!messages_[i].from || messages_[i].has_arrived) continue;
    add(late_rpc, Act::fail_rpc, i, "no answer to " + text_of(messages_[i].rpc));
    add(duplicate, Act::duplicate, i, "a duplicate of " + text_of(messages_[i].rpc));
  }
  for (std::size_t i = 0; i < coordinators_.size(); ++i) {
    if (!coordinators_[i].has_work()) continue;
    const std::string round = "a round at " + name_of(i % register_count);
    add(lost_round, Act::lose_chosen_round, i, round + " is chosen, but seems lost");
    add(lost_round, Act::lose_round, i, round + " is lost");
    add(stale_copy, Act::stale_round, i, round + " begins with a stale copy");
  }
  for (std::size_t i = 0; i < history_.size(); ++i) {
    if (is_open(i)) add(deadline, Act::drop, i, scope_->plans[i].uses + " is dropped");
  }
  for (std::size_t key = 0; key < register_count; ++key) {
    if (stored_[key].coordinator == key && !coordinators_[key].is_finished()) {
      add(failover, Act::fail_over, key, name_of(key) + " gets another coordinator");
    }
    const bool may_go = replica::may_erase(contents(key), Generation{generation_}, WallTime());
    if (may_go && !stored_[key].record.empty())
      add(purge, Act::erase, key, name_of(key) + " is erased");
  }
  if (generation_ == 1) add(purge, Act::new_generation, 0, "the generation rises");
}

void World::perform(const Action& action) {
  const std::size_t which = action.which;
  if (action.act > Act::pause) ++misfortune_;
  switch (action.act) {
    case Act::submit:
      history_[which].begin = ++moments_;
      return submit(which, false);
    case Act::round:
    case Act::stale_round:
      return run_round(which, Ending::known, action.act == Act::stale_round);
    case Act::deliver:
      return deliver(which);
    case Act::answer:
      return hand_over(which);
    case Act::vanish:
      messages_.erase(messages_.begin() + static_cast<std::ptrdiff_t>(which));
      return;
    case Act::pause:
      ++pauses_;
      return pause();
    case Act::fail_rpc: {
      const std::size_t from = *std::exchange(messages_[which].from, std::nullopt);
      const auto code = from < first_large ? ErrorCode::unavailable : ErrorCode::unknown_outcome;
      return tell(from, registers::Rpc(messages_[which].rpc), fail(code, ""));
    }
    case Act::duplicate:
      return messages_.push_back({.from = {}, .rpc = messages_[which].rpc});
    case Act::lose_chosen_round:
      return run_round(which, Ending::chosen_unknown);
    case Act::lose_round:
      return run_round(which, Ending::lost);
    case Act::drop:
      return drop(which);
    case Act::fail_over:
      return fail_over(which);
    case Act::new_generation:
      ++generation_;
      return;
    case Act::erase:
      return erase(which);
  }
}

void World::drop(std::size_t plan) {
  is_dropped_[plan] = true;
  history_[plan].is_refused = !large_[plan];
  for (Calls& each : coordinators_) history_[plan].is_refused &= !each.drop(plan + 1);
  large_[plan].reset();
  for (Message& each : messages_) {
    if (each.from == first_large + plan) each.from.reset();
  }
  std::erase_if(messages_, [](const Message& each) { return !each.from && each.has_arrived; });
}

void World::tell(std::size_t from, const registers::Rpc& rpc, const Result<BytesView>& answer) {
  if (from >= first_large) {
    large_[from - first_large]->on_rpc(rpc, answer);
    return follow_large(from - first_large);
  }
  coordinators_[from].on_rpc(rpc, answer, now_ms_);
  collect_rpcs(from);
}

void World::follow_large(std::size_t plan) {
  registers::LargeChange& change = *large_[plan];
  const WallTime now{std::chrono::milliseconds(now_ms_)};
  while (change.wants_run()) change.on_run(change.run(now), now);
  for (auto& rpc : change.take_rpcs()) {
    using enum registers::Rpc::Kind;
    if (rpc.kind == large_lock) ++locks_;
    const auto from = rpc.kind == unlock ? std::nullopt : std::optional(first_large + plan);
    messages_.push_back({.from = from, .rpc = std::move(rpc)});
  }
  if (!change.result()) return;
  const Result<Bytes> result = *change.result();
  if (result) take_answer({.request = plan + 1, .result = result});
  is_dropped_[plan] = !result;
  history_[plan].is_refused = !result && result.error().code != ErrorCode::unknown_outcome;
  large_[plan].reset();
}

void World::erase(std::size_t key) {
  stored_[key].record.clear();
  stored_[key].before.clear();
}

void World::submit(std::size_t plan, bool is_retry) {
  const Plan& wanted = scope_->plans[plan];
  const bool only_reads =
      std::ranges::none_of(history_[plan].uses, &sim::ListTransaction::Use::appends);
  if (wanted.is_large) {
    if (is_retry) return;
    large_[plan].emplace(
        redis::record_roles,
        registers::LargeChange::Options{.function = &lists_function,
                                        .home = Bytes(1, wanted.home),
                                        .arguments = wanted.uses + " " + sim::list_element(plan),
                                        .only_reads = only_reads,
                                        .first_holder = 1000 * (plan + 1),
                                        .priority = plan,
                                        .journal_bytes = 0,
                                        .page_bytes = scope_->large_page_bytes});
    return follow_large(plan);
  }
  coordinators_[stored_[key_of(wanted.home)].coordinator].add(
      {.request = plan + 1,
       .function = &lists_function,
       .arguments = wanted.uses + " " + sim::list_element(plan),
       .id = {.high = plan + 1, .low = 1},
       .only_reads = only_reads,
       .is_retry = is_retry,
       .priority = plan});
}

void World::fail_over(std::size_t key) {
  stored_[key].coordinator = key + register_count;
  for (std::size_t i = 0; i < history_.size(); ++i) {
    if (scope_->retries && is_open(i) && key_of(scope_->plans[i].home) == key) submit(i, true);
  }
}

void World::pause() {
  const bool has_large = std::ranges::any_of(scope_->plans, &Plan::is_large);
  now_ms_ += has_large ? limits::large_change_patience_ms : limits::transaction_stall_ms;
  for (Calls& each : coordinators_) each.look_again();
}

void World::deliver(std::size_t message) {
  Message& sent = messages_[message];
  const registers::Rpc rpc = sent.rpc;
  // The number depends on the RPC alone, so that equal states have equal fingerprints.
  const auto request = first_rpc + hash64(text_of(rpc) + rpc.arguments) % 1'000'000'000;
  sent.request = request;
  sent.has_arrived = true;
  if (!sent.from) messages_.erase(messages_.begin() + static_cast<std::ptrdiff_t>(message));
  const std::size_t to = stored_[key_of(rpc.partition_key[0])].coordinator;
  const bool was_idle = !coordinators_[to].has_work();
  const registers::Function& function = registers::function_of(rpc.kind);
  coordinators_[to].add({.request = request,
                         .function = &function,
                         .arguments = rpc.arguments,
                         .id = {.high = request, .low = 1},
                         .only_reads = function.only_reads(rpc.arguments)});
  if (was_idle && (scope_->faults & (lost_round | stale_copy)) == 0) run_round(to, Ending::known);
}

void World::hand_over(std::size_t message) {
  const Message ended = std::move(messages_[message]);
  messages_.erase(messages_.begin() + static_cast<std::ptrdiff_t>(message));
  tell(*ended.from, ended.rpc, BytesView(*ended.answer));
}

void World::run_round(std::size_t coordinator, Ending ending, bool is_stale) {
  Calls& calls = coordinators_[coordinator];
  const Bytes key = name_of(coordinator % register_count);
  Stored& stored = stored_[coordinator % register_count];
  calls.begin_round();
  for (bool is_over = false; !is_over;) {
    const Bytes base = is_stale ? stored.before : stored.record;
    registers::Draft draft(decode_register(key, base).value_or(Register{}),
                           {.roles = redis::record_roles,
                            .now = WallTime(std::chrono::milliseconds(now_ms_)),
                            .floor = replica::register_floor(Generation{generation_}),
                            .key = key});
    const Calls::Next next = calls.run(draft);
    if (next == Calls::Next::again) continue;
    if (next == Calls::Next::propose) draft.erase_dropped();
    if (draft.is_stuck() && !is_stale) has_lost_page_ = true;
    // If the owners are asked, they reveal that the copy is stale.
    is_over = !std::exchange(is_stale, false) || next == Calls::Next::end;
    if (!is_over || next != Calls::Next::propose) continue;
    calls.on_proposed();
    if (ending == Ending::lost) continue;
    stored.before = std::exchange(stored.record, encode_register(key, draft.close({})));
  }
  const auto answers =
      ending == Ending::known ? calls.end_round() : std::vector<registers::Answer>();
  collect_rpcs(coordinator);
  for (const registers::Answer& answer : answers) take_answer(answer);
}

void World::collect_rpcs(std::size_t coordinator) {
  for (auto& rpc : coordinators_[coordinator].take_rpcs()) {
    if (rpc.kind == registers::Rpc::Kind::lock) ++locks_;
    messages_.push_back({.from = coordinator, .rpc = std::move(rpc)});
  }
}

void World::take_answer(const registers::Answer& answer) {
  if (answer.request >= first_rpc) {
    for (Message& each : messages_) {
      if (each.request != answer.request || each.answer) continue;
      each.answer = answer.result.value();
      break;
    }
    return;
  }
  if (answer.request == 0 || !is_open(answer.request - 1)) return;
  sim::ListTransaction& entry = history_[answer.request - 1];
  entry.end = ++moments_;
  ByteReader reader(answer.result.value());
  for (auto& use : entry.uses) use.seen = reader.sized();
}

Bytes World::fingerprint() const {
  Bytes out;
  ByteWriter writer(out);
  for (const Stored& each : stored_) {
    writer.sized(each.record);
    if ((scope_->faults & stale_copy) != 0) writer.sized(each.before);
    writer.varint(each.coordinator);
  }
  for (const Calls& each : coordinators_) each.describe(writer);
  for (const auto& each : large_) {
    writer.u8(each ? 1 : 0);
    if (each) each->describe(writer);
  }
  std::vector<Bytes> messages;
  for (const Message& each : messages_) {
    messages.push_back(text_of(each.rpc) + each.rpc.arguments + (each.from ? "f" : "") +
                       (each.has_arrived ? "a" : "") + each.answer.value_or("?"));
  }
  std::ranges::sort(messages);
  for (const Bytes& each : messages) writer.sized(each);
  for (std::size_t i = 0; i < history_.size(); ++i) {
    const sim::ListTransaction& each = history_[i];
    writer.u8(each.begin == 0 ? 0 : 1);
    writer.u8(is_dropped_[i] ? 1 : 0);
    writer.u8(each.is_refused ? 1 : 0);
    for (const auto& other : history_) writer.u8(other.end < each.begin ? 1 : 0);
    for (const auto& use : each.uses) writer.sized(use.seen.value_or("?"));
  }
  for (const std::uint64_t number : {generation_, now_ms_, std::uint64_t{misfortune_}})
    writer.varint(number);
  return out;
}

/// Lets time pass and repairs run, without further faults, until nothing is left to do.
std::string World::calm_down() {
  misfortune_ = pauses_ = UINT8_MAX;
  for (int turn = 0; turn < 10; ++turn) {
    if (has_lost_page_) return "a page is lost";
    bool is_calm = std::ranges::all_of(coordinators_, &Calls::is_finished) &&
                   std::ranges::none_of(large_, [](const auto& each) { return each.has_value(); });
    for (std::size_t key = 0; key < register_count; ++key) {
      if (!contents(key).marks.are_pending()) continue;
      is_calm = false;
      coordinators_[stored_[key].coordinator].add({.only_reads = true, .repairs = true});
    }
    if (is_calm) return {};
    pause();
    std::size_t steps = 0;
    for (auto next = actions(); !next.empty(); next = actions()) {
      if (++steps > 1000) return "the transactions go on for ever";
      perform(next.front());
    }
  }
  return "a call, a lock or a decision stays for ever";
}

std::string World::violation() const {
  if (has_lost_page_) return "a page is lost";
  if (!actions().empty()) return {};
  World calm = *this;
  if (auto stuck = calm.calm_down(); !stuck.empty()) return stuck;
  std::map<Bytes, Bytes> lists;
  for (std::size_t key = 0; key < register_count; ++key) {
    const Bytes name = name_of(key);
    registers::Draft draft(calm.contents(key),
                           {.roles = redis::record_roles, .now = {}, .key = name});
    lists[name] = draft.get("list").value_or(RegisterEntry{}).value;
    if (draft.is_stuck()) return "a page is lost";
  }
  return sim::judge_lists(calm.history_, lists);
}

}  // namespace coterie::explore::transactions
