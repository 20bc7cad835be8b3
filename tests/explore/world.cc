#include "tests/explore/world.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <string_view>

#include "base/check.h"
#include "base/codec.h"
#include "base/planted.h"
#include "node/replica/merge.h"
#include "node/replica/mint.h"
#include "node/replica/purge.h"
#include "storage/records/versions.h"
#include "tests/explore/world_key.h"

namespace coterie::explore {
namespace {

constexpr std::uint8_t no_op = ops_most;

std::uint8_t narrow(Generation generation) {
  return static_cast<std::uint8_t>(generation.value);
}

ActorId actor_of(std::size_t owner, std::uint8_t drawn) {
  return ActorId{(owner + 1) * 256 + drawn};
}

constexpr std::array<std::string_view, 13> act_names = {"put",
                                                        "put over what was read",
                                                        "delete blindly",
                                                        "delete what was read",
                                                        "read first",
                                                        "read next",
                                                        "deliver",
                                                        "deliver twice",
                                                        "time out",
                                                        "snapshot",
                                                        "restore",
                                                        "wipe",
                                                        "refill"};

void add_message(ByteWriter& writer, const Message& message) {
  writer.u8(static_cast<std::uint8_t>(message.kind));
  writer.u8(message.owner);
  writer.u8(message.op);
  writer.u8(message.generation);
  writer.u8(message.known);
  writer.u16(message.record);
  writer.u8(message.round);
  writer.u8(message.id);
  writer.u8(message.purged);
  writer.u16(message.actor);
  writer.u8(message.has_failed ? 1 : 0);
}

std::string describe(const Message& message) {
  const auto owner = std::to_string(message.owner);
  if (message.kind == Message::Kind::write) {
    const auto what = message.op == ops_most ? "a read's repair"
                                             : "the record of write " + std::to_string(message.op);
    return what + " of generation " + std::to_string(message.generation) + " to owner " + owner;
  }
  const auto step = message.id <= owners ? "list" : message.id <= 2 * owners ? "raise" : "apply";
  const auto way = message.kind == Message::Kind::question ? " to owner " : " answered by owner ";
  return std::string(step) + " of round " + std::to_string(message.round) + way + owner;
}

constexpr std::uint64_t other_digest = 7;
/// A purge round of one page asks each owner three questions: list, raise and apply. Questions are
/// numbered in this order. These are the first numbers of `raise` and of `apply`.
constexpr std::uint8_t first_raise = owners + 1;
constexpr std::uint8_t first_apply = 2 * owners + 1;

}  // namespace

World::World(const Scope& scope, Records& records) : scope_(&scope), records_(&records) {
  for (std::size_t owner = 0; owner < owners; ++owner) {
    owners_.push_back({.copy = replica::PartitionCopy(partition, actor_of(owner, 0),
                                                      ConfigurationNumber{1}, Generation{0})});
  }
  for (std::size_t round = 0; round < scope.rounds; ++round) {
    rounds_[round].state = std::make_shared<const transfer::PurgeRound>(owners);
    take_questions(round);
  }
}

wire::ReplicaScope World::scope_of(std::uint8_t generation) const {
  return {.partition = partition,
          .configuration = ConfigurationNumber{1},
          .generation = Generation{generation}};
}

bool World::may_read(std::size_t owner) const {
  return replica::check_scope(&owners_[owner].copy, scope_of(0), replica::Use::read).has_value();
}

void World::send(const Message& message) {
  flight_.insert(std::ranges::lower_bound(flight_, message), message);
}

void World::perform(const Action& action) {
  const bool takes_message = action.act == Act::deliver;
  if (takes_message) flight_.erase(std::ranges::lower_bound(flight_, action.message));
  switch (action.act) {
    case Act::put:
    case Act::put_seen:
      return mint(action.owner, false, action.act == Act::put_seen);
    case Act::remove:
    case Act::remove_seen:
      return mint(action.owner, true, action.act == Act::remove_seen);
    case Act::begin_read:
      return begin_read(action.owner);
    case Act::end_read:
      return end_read(action.owner);
    case Act::deliver_doubled:
      ++doubled_;
      [[fallthrough]];
    case Act::deliver:
      if (action.message.kind == Message::Kind::write) return take_write(action.message);
      if (action.message.kind == Message::Kind::answer) return take_answer(action.message);
      return answer_question(action.message);
    case Act::time_out: {
      ++timeouts_;
      Message failed = action.message;
      failed.kind = Message::Kind::answer;
      failed.has_failed = true;
      return take_answer(failed);
    }
    case Act::snapshot:
      return take_snapshot();
    case Act::restore:
      return start_again(false);
    case Act::wipe:
      return start_again(true);
    case Act::refill:
      return refill();
  }
}

/// Executes a client's put or delete at the owner that coordinates it.
void World::mint(std::size_t at, bool is_delete, bool has_seen) {
  Owner& owner = owners_[at];
  const auto number = static_cast<std::uint8_t>(ops_.size());
  const Bytes value(1, static_cast<char>('a' + number));
  const Bytes local = records_->bytes(owner.record);
  HybridClock clock;
  const auto minted = replica::mint(
      owner.copy, clock, key(), owner.record == 0 ? std::nullopt : std::optional<BytesView>(local),
      {.context = has_seen ? BytesView(records_->bytes(context_)) : BytesView{},
       .value = value,
       .is_delete = is_delete,
       .now = wall_now});
  ++owner.minted;
  // mint() refuses if the client's context already covers the new dot. That happens if the actor
  // was used before.
  if (!minted) return;
  Op op{.dot = minted->dot,
        .owner = static_cast<std::uint8_t>(at),
        .run = owner.runs,
        .seen = has_seen ? context_known_ : Ops{0},
        .is_delete = is_delete};
  ops_.push_back(op);
  owner.record = records_->id_of(minted->record);
  owner.known = static_cast<Ops>(owner.known | (1U << number));
  const auto after = decode_record(key(), minted->record);
  check(after.has_value(), "what was encoded decodes");
  // The client's next put must replace this one, whatever siblings the key has.
  const auto own = static_cast<Ops>(is_delete ? 0U : 1U << number);
  const bool is_alone = after->siblings.size() == (is_delete ? 0U : 1U);
  context_known_ = is_alone ? owner.known : static_cast<Ops>(op.seen | own);
  context_ = records_->id_of(minted->context);
  count_holder(number, at);
  for (std::size_t other = 0; other < owners; ++other) {
    if (other == at) continue;
    send({.owner = static_cast<std::uint8_t>(other),
          .op = number,
          .generation = narrow(owner.copy.generation()),
          .known = owner.known,
          .record = owner.record});
  }
}

void World::count_holder(std::size_t op, std::size_t owner) {
  Op& counted = ops_[op];
  // A coordinator that has restarted does not answer the client any more.
  if (owners_[counted.owner].runs != counted.run) return;
  counted.holders = static_cast<std::uint8_t>(counted.holders | (1U << owner));
  const auto holders = static_cast<std::size_t>(std::popcount(counted.holders));
  if (holders >= quorum) counted.is_acknowledged = true;
}

World::Answer World::answer_of(std::size_t owner) const {
  const Owner& from = owners_[owner];
  return {.is_given = true,
          .owner = static_cast<std::uint8_t>(owner),
          .generation = narrow(from.copy.generation()),
          .purged = narrow(from.copy.purged()),
          .known = from.known,
          .record = from.record};
}

void World::begin_read(std::size_t owner) {
  ++reads_;
  read_ = answer_of(owner);
}

/// Gives the read its second answer and merges both, as a coordinator does
/// (node/coordinator/reads/gets.cc). If the answers differ and a purge came between them, they are
/// not merged.
void World::end_read(std::size_t owner) {
  const Answer first = read_;
  const Answer second = answer_of(owner);
  read_ = {};
  const bool differs = first.record != second.record;
  const auto purged = std::max(first.purged, second.purged);
  const auto generation = std::min(first.generation, second.generation);
  if (differs && generation < purged) return;
  const Records::Id merged = merged_of(*records_, first.record, second.record);
  if (merged == 0) return;
  const auto record = decode_record(key(), records_->bytes(merged));
  check(record.has_value(), "what was encoded decodes");
  context_ = records_->id_of(
      encode_context(key(), {.seen = record->context, .greatest = greatest_timestamp(*record)}));
  context_known_ = first.known | second.known;
  for (const Answer& answer : {first, second}) {
    if (answer.record == merged) continue;
    send({.owner = answer.owner,
          .op = no_op,
          .generation = generation,
          .known = context_known_,
          .record = merged});
  }
}

/// Lets an owner check a write and then store or refuse it, as LocalCopies::write does in a node.
void World::take_write(const Message& message) {
  Owner& owner = owners_[message.owner];
  const auto scope = scope_of(message.generation);
  const auto checked = replica::check_scope(&owner.copy, scope, replica::Use::write);
  if (!checked && !replica::may_keep(owner.copy, scope)) {
    if (message.op != no_op && checked.error().generation != 0) {
      send_current(message, static_cast<std::uint8_t>(checked.error().generation));
    }
    return;
  }
  store(owner, message.record, message.known, message.op == no_op);
  if (checked && message.op != no_op) count_holder(message.op, message.owner);
}

void World::store(Owner& owner, Records::Id incoming, Ops known, bool is_repair) {
  const Bytes& local = records_->bytes(owner.record);
  const auto merged = replica::merge(
      owner.copy, key(), owner.record == 0 ? std::nullopt : std::optional<BytesView>(local),
      records_->bytes(incoming), {.replaces_damaged = is_repair});
  check(merged.has_value(), "undamaged records merge");
  if (merged->forgot_own_dot) redraw(owner);
  if (merged->outcome == replica::MergeOutcome::take_incoming) owner.record = incoming;
  if (merged->outcome == replica::MergeOutcome::take_merged) {
    owner.record = records_->id_of(merged->record);
  }
  owner.known = owner.known | known;
}

/// An owner has refused a write because of a purge. Sends it the coordinator's current record
/// instead, as Replication::send_current does in a node, but only once for each owner.
void World::send_current(const Message& refused, std::uint8_t purged) {
  Op& op = ops_[refused.op];
  Owner& owner = owners_[op.owner];
  const auto bit = static_cast<std::uint8_t>(1U << refused.owner);
  if (owner.runs != op.run || (op.sent_again & bit) != 0) return;
  op.sent_again = op.sent_again | bit;
  if (!may_read(op.owner)) return;
  if (owner.copy.generation() < Generation{purged}) {
    return heard_of_purge(op.owner, Generation{purged});
  }
  if (owner.record == 0) return;
  const auto record = decode_record(key(), records_->bytes(owner.record));
  if (!record || !record->context.covers(op.dot)) return;
  send({.owner = refused.owner,
        .op = refused.op,
        .generation = narrow(owner.copy.generation()),
        .known = owner.known,
        .record = owner.record});
}

void World::redraw(Owner& owner) {
  const auto at = static_cast<std::size_t>(&owner - owners_.data());
  owner.copy.redraw(actor_of(at, ++owner.drawn));
  owner.minted = 0;
}

/// An owner learns of a purge that it has missed. It empties its copy, because the copy may still
/// have purged records. In a node, HeldCopies::heard_of_purge does this.
void World::heard_of_purge(std::size_t at, Generation purged) {
  Owner& owner = owners_[at];
  if (owner.copy.generation() >= purged) return;
  if (owner.runs == 0) was_one_behind_ = true;
  owner.copy.set_state(replica::CopyState::unsure);
  owner.copy.raise_purged(purged);
  redraw(owner);
  owner.record = 0;
  owner.known = 0;
  owner.is_lacking = true;
}

void World::take_snapshot() {
  const Owner& owner = owners_[restored_owner];
  snapshot_ = {.record = owner.record,
               .known = owner.known,
               .generation = narrow(owner.copy.generation()),
               .purged = narrow(owner.copy.purged()),
               .is_taken = true};
}

/// Restarts the owner whose disk may be replaced. It begins with an empty disk, or with the old
/// state from the snapshot.
void World::start_again(bool is_wiped) {
  ++(is_wiped ? wipes_ : restores_);
  Owner& owner = owners_[restored_owner];
  const Snapshot from = is_wiped ? Snapshot{} : snapshot_;
  if (!is_planted("kept actor")) ++owner.drawn;
  owner.copy =
      replica::PartitionCopy(partition, actor_of(restored_owner, owner.drawn),
                             ConfigurationNumber{1}, Generation{from.generation},
                             is_wiped ? replica::CopyState::unsure : replica::CopyState::full);
  owner.copy.raise_purged(Generation{from.purged});
  owner.record = from.record;
  owner.known = from.known;
  owner.minted = 0;
  ++owner.runs;
  owner.is_lacking = true;
}

/// Gives the restored owner everything that the other owners hold.
void World::refill() {
  Owner& owner = owners_[restored_owner];
  for (std::size_t other = 0; other < owners; ++other) {
    if (other != restored_owner) heard_of_purge(restored_owner, owners_[other].copy.purged());
  }
  for (std::size_t other = 0; other < owners; ++other) {
    if (other == restored_owner || owners_[other].record == 0) continue;
    store(owner, owners_[other].record, owners_[other].known, true);
  }
  owner.copy.set_state(replica::CopyState::full);
  owner.is_lacking = false;
}

std::string describe(const Action& action) {
  const std::string act(act_names[static_cast<std::size_t>(action.act)]);
  const bool is_of_message = action.act == Act::deliver || action.act == Act::deliver_doubled ||
                             action.act == Act::time_out;
  if (is_of_message) return act + ": " + describe(action.message);
  return act + ", owner " + std::to_string(action.owner);
}

std::vector<Action> World::actions() const {
  std::vector<Action> out;
  add_writes(out);
  add_messages(out);
  add_faults(out);
  return out;
}

void World::add_writes(std::vector<Action>& out) const {
  for (std::uint8_t owner = 0; owner < owners; ++owner) {
    if (!may_read(owner)) continue;
    // Owners 0 and 1 are equal until one of them has written. So it is enough to try the first
    // write at owner 0.
    const bool is_like_first = owner == 1 && ops_.empty();
    if (ops_.size() < scope_->ops && owner < scope_->writers && !is_like_first) {
      out.push_back({.act = Act::put, .owner = owner});
      // A delete without a context deletes nothing, so it is not tried.
      if (context_ != 0) out.push_back({.act = Act::put_seen, .owner = owner});
      if (context_ != 0) out.push_back({.act = Act::remove_seen, .owner = owner});
    }
    if (ops_.empty()) continue;
    if (!read_.is_given && reads_ < scope_->reads && ops_.size() < scope_->ops) {
      out.push_back({.act = Act::begin_read, .owner = owner});
    }
    if (read_.is_given && read_.owner != owner) {
      out.push_back({.act = Act::end_read, .owner = owner});
    }
  }
}

void World::add_messages(std::vector<Action>& out) const {
  for (std::size_t i = 0; i < flight_.size(); ++i) {
    const Message& message = flight_[i];
    if (i > 0 && flight_[i - 1] == message) continue;
    out.push_back({.act = Act::deliver, .message = message});
    if (doubled_ < scope_->doubled) {
      out.push_back({.act = Act::deliver_doubled, .message = message});
    }
    if (message.kind != Message::Kind::question || timeouts_ >= scope_->timeouts) continue;
    if (rounds_[message.round].heard[message.id].kind == Message::Kind::answer) continue;
    out.push_back({.act = Act::time_out, .message = message});
  }
}

void World::add_faults(std::vector<Action>& out) const {
  const Owner& owner = owners_[restored_owner];
  if (restores_ < scope_->restores) {
    if (!snapshot_.is_taken) out.push_back({.act = Act::snapshot, .owner = restored_owner});
    const bool is_old = owner.record != snapshot_.record || owner.minted != 0 ||
                        owner.copy.generation().value != snapshot_.generation;
    if (is_old) out.push_back({.act = Act::restore, .owner = restored_owner});
  }
  if (wipes_ < scope_->wipes) out.push_back({.act = Act::wipe, .owner = restored_owner});
  if (owner.is_lacking) out.push_back({.act = Act::refill, .owner = restored_owner});
}

Bytes World::fingerprint() const {
  Bytes out;
  ByteWriter writer(out);
  for (const Owner& owner : owners_) {
    writer.u64(owner.copy.actor().value);
    writer.u8(static_cast<std::uint8_t>(owner.copy.generation().value));
    writer.u8(static_cast<std::uint8_t>(owner.copy.purged().value));
    writer.u8(static_cast<std::uint8_t>(owner.copy.state()));
    writer.u16(owner.record);
    writer.u8(owner.known);
    writer.u8(owner.drawn);
    writer.u8(owner.minted);
    writer.u8(owner.runs);
    writer.u8(owner.is_lacking ? 1 : 0);
  }
  for (const Op& op : ops_) {
    writer.u64(op.dot.actor.value);
    writer.u8(static_cast<std::uint8_t>(op.dot.sequence));
    writer.u8(op.owner);
    writer.u8(op.run);
    writer.u8(op.holders);
    writer.u8(op.sent_again);
    writer.u8(op.seen);
    writer.u8(static_cast<std::uint8_t>((op.is_delete ? 2 : 0) | (op.is_acknowledged ? 1 : 0)));
  }
  writer.u8(static_cast<std::uint8_t>(flight_.size()));
  for (const Message& message : flight_) add_message(writer, message);
  for (const Round& round : rounds_) {
    for (const Message& heard : round.heard) add_message(writer, heard);
  }
  writer.u16(context_);
  writer.u8(context_known_);
  for (const auto part :
       {read_.is_given ? read_.owner + 1 : 0, +read_.generation, +read_.purged, +read_.known,
        +snapshot_.known, +snapshot_.generation, +snapshot_.purged, snapshot_.is_taken ? 1 : 0,
        +reads_, +doubled_, +timeouts_, +restores_, +wipes_, was_one_behind_ ? 1 : 0}) {
    writer.u8(static_cast<std::uint8_t>(part));
  }
  writer.u16(read_.record);
  writer.u16(snapshot_.record);
  return out;
}

void World::take_questions(std::size_t round) {
  auto next = std::make_shared<transfer::PurgeRound>(*rounds_[round].state);
  for (const auto& question : next->take_questions()) {
    check(question.id < rounds_[round].heard.size(), "a round of one page asks three questions");
    send({.kind = Message::Kind::question,
          .owner = static_cast<std::uint8_t>(question.owner),
          .round = static_cast<std::uint8_t>(round),
          .id = static_cast<std::uint8_t>(question.id)});
  }
  rounds_[round].state = std::move(next);
}

void World::answer_question(const Message& question) {
  Message answer = question;
  answer.kind = Message::Kind::answer;
  if (question.id < first_raise) {
    list(question, answer);
  } else if (question.id < first_apply) {
    raise(question, answer);
  } else {
    apply(question, answer);
  }
  if (scope_->has_late_answers) return send(answer);
  take_answer(answer);
}

/// Lets an owner list its purgeable records, as CopyPurges::list does in a node. The answer
/// only has the owner's record, and take_answer() derives the list from that.
void World::list(const Message& question, Message& answer) const {
  const Owner& owner = owners_[question.owner];
  answer.has_failed = !may_read(question.owner);
  if (answer.has_failed) return;
  answer.record = owner.record;
  answer.generation = static_cast<std::uint8_t>(owner.copy.generation().value);
  answer.purged = static_cast<std::uint8_t>(owner.copy.purged().value);
  answer.actor = static_cast<std::uint16_t>(owner.copy.actor().value);
}

/// Lets an owner raise its generation, as CopyPurges::raise does in a node.
void World::raise(const Message& question, Message& answer) {
  const auto& round = *rounds_[question.round].state;
  heard_of_purge(question.owner, round.purged());
  auto& copy = owners_[question.owner].copy;
  answer.has_failed = !may_read(question.owner) ||
                      !replica::check_listed(copy, round.actor(question.owner)).has_value();
  if (answer.has_failed) return;
  if (round.generation() > copy.generation()) copy.raise_generation(round.generation());
  answer.generation = static_cast<std::uint8_t>(copy.generation().value);
}

/// Lets an owner purge the listed records, as CopyPurges::apply does in a node.
void World::apply(const Message& question, Message& answer) {
  const auto& round = *rounds_[question.round].state;
  Owner& owner = owners_[question.owner];
  answer.has_failed = true;
  if (!may_read(question.owner)) return;
  if (owner.copy.generation() < round.generation()) {
    return heard_of_purge(question.owner, round.generation());
  }
  answer.has_failed = false;
  if (owner.copy.purged() < round.generation()) owner.copy.raise_purged(round.generation());
  for (const auto& entry : round.batch()) {
    if (entry.key != key() || owner.record == 0) continue;
    const auto done = replica::purge({.key = entry.key, .digest = entry.digest, .what = entry.what},
                                     records_->bytes(owner.record), Resolver::siblings, wall_now);
    check(done.has_value(), "an undamaged record can be purged");
    if (done->outcome == replica::PurgeOutcome::unchanged) continue;
    owner.record = records_->id_of(done->record);
    if (owner.record == 0) owner.known = 0;
  }
}

void World::take_answer(const Message& answer) {
  Round& round = rounds_[answer.round];
  auto& heard = round.heard[answer.id];
  if (heard.kind == Message::Kind::answer) return;
  auto next = std::make_shared<transfer::PurgeRound>(*round.state);
  if (answer.has_failed) {
    next->on_failed(answer.id, Error{.code = ErrorCode::unsure, .message = "it failed"});
  } else if (answer.id < first_raise) {
    transfer::PurgeListing listing{.generation = Generation{answer.generation},
                                   .purged = Generation{answer.purged},
                                   .actor = ActorId{answer.actor}};
    const auto& bytes = records_->bytes(answer.record);
    if (answer.record != 0) {
      const auto record = decode_record(key(), bytes);
      check(record.has_value(), "what was encoded decodes");
      const auto what = replica::purgeable(*record, Resolver::siblings, wall_now);
      if (what) {
        listing.entries.push_back({.key = key(), .digest = digest(*record), .what = *what});
      }
    }
    if (scope_->has_other_key) {
      listing.entries.push_back({.key = other_key(), .digest = other_digest});
    }
    next->on_listed(answer.id, std::move(listing));
  } else if (answer.id < first_apply) {
    next->on_raised(answer.id, Generation{answer.generation});
  } else {
    next->on_applied(answer.id);
  }
  heard = answer;
  round.state = std::move(next);
  take_questions(answer.round);
}

std::string World::violation() const {
  if (was_one_behind_) return "an owner that forgot nothing was found behind a purge";
  for (const Owner& one : owners_) {
    for (const Owner& other : owners_) {
      if (other.runs == 0 && other.copy.generation() < one.copy.purged()) {
        return "an owner that forgot nothing stands behind a purge";
      }
    }
  }
  for (std::size_t owner = 0; owner < owners; ++owner) {
    const auto one = owners_[owner].record;
    const auto next = owners_[(owner + 1) % owners].record;
    if (merged_of(*records_, one, next) != merged_of(*records_, next, one)) {
      return "what two owners hold merges to different records";
    }
  }
  std::vector<std::size_t> whole;
  std::vector<std::size_t> all;
  for (std::size_t owner = 0; owner < owners; ++owner) {
    if (!may_read(owner)) continue;
    all.push_back(owner);
    // An owner may have lost acknowledged writes without anybody knowing. A read of that owner and
    // one other may miss these writes, so such reads are not checked.
    if (!owners_[owner].is_lacking) whole.push_back(owner);
  }
  for (std::size_t i = 0; i < whole.size(); ++i) {
    for (std::size_t j = i + 1; j < whole.size(); ++j) {
      if (auto wrong = read_violation({whole[i], whole[j]}); !wrong.empty()) return wrong;
    }
  }
  return read_violation(all);
}

/// Checks a strict read of these owners. As in node/coordinator/reads/gets.cc, owners that
/// are behind a purge do not count. If fewer than R are left, there is no read to check.
std::string World::read_violation(const std::vector<std::size_t>& asked) const {
  Generation purged;
  bool differs = false;
  for (const auto owner : asked) {
    purged = std::max(purged, owners_[owner].copy.purged());
    differs = differs || owners_[owner].record != owners_[asked.front()].record;
  }
  std::size_t answered = 0;
  Records::Id merged = 0;
  for (const auto owner : asked) {
    if (differs && owners_[owner].copy.generation() < purged) continue;
    ++answered;
    merged = merged_of(*records_, merged, owners_[owner].record);
  }
  if (answered < quorum) return {};
  std::string by = "read of owners";
  for (const auto owner : asked) by += " " + std::to_string(owner);
  Ops shown = 0;
  if (merged != 0) {
    const auto record = decode_record(key(), records_->bytes(merged));
    check(record.has_value(), "what was encoded decodes");
    for (const Sibling& sibling : record->siblings) {
      const auto op = static_cast<std::size_t>(sibling.value.front() - 'a');
      const bool is_known = op < ops_.size() && !ops_[op].is_delete && ops_[op].dot == sibling.dot;
      if (!is_known) return "a value was invented: " + by;
      if ((shown & (1U << op)) != 0) return "a value is shown twice: " + by;
      shown = static_cast<Ops>(shown | (1U << op));
    }
  }
  Ops overwritten = 0;
  for (const Op& op : ops_) overwritten = overwritten | op.seen;
  for (std::size_t op = 0; op < ops_.size(); ++op) {
    if (!ops_[op].is_acknowledged) continue;
    const auto bit = 1U << op;
    if ((shown & ops_[op].seen) != 0) {
      return "what write " + std::to_string(op) + " replaced is back: " + by;
    }
    if (ops_[op].is_delete || ((shown | overwritten) & bit) != 0) continue;
    return "the acknowledged write " + std::to_string(op) + " is gone: " + by;
  }
  return {};
}

}  // namespace coterie::explore
