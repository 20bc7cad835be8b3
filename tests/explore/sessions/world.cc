#include "tests/explore/sessions/world.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/codec.h"
#include "base/session/limits.h"
#include "node/coordinator/common/place_states.h"

namespace coterie::explore::sessions {
namespace {

using coordinator::Breadth;
using coordinator::EachPlace;
using coordinator::only;
using transition::PlaceQuorum;
using transition::Places;
using Kind = Action::Kind;

constexpr BucketId bucket{1};
constexpr ActorId writer{1};
const Bytes stored_key(8, 'k');
/// The time moves only when a round begins, and then by more than the margin of horizons.
constexpr std::uint64_t round_ms = 2000;
constexpr std::uint64_t hour_ms = 3'600'000;

replica::PartitionCopy copy_of_owner() {
  return {PartitionId{0}, ActorId{7}, ConfigurationNumber{1}, Generation{0}};
}

NodeId id_of(std::uint8_t owner) {
  return {.high = 1, .low = owner};
}

session::Scope scope_of(std::uint8_t key) {
  return session::Scope::of_key(bucket, "p", std::to_string(key));
}

}  // namespace

std::string describe(const Action& action) {
  constexpr std::array names = {"the session writes",         "another client writes",
                                "the session gets",           "the session scans",
                                "the session queries",        "a late answer arrives",
                                "owner 0 begins a round",     "the round ends",
                                "a purge erases the context", "a restart"};
  std::string out = std::string(names.at(std::to_underlying(action.kind))) + ": key " +
                    std::to_string(action.key) + ", owner " + std::to_string(action.owner) +
                    ", reaching";
  for (const std::uint8_t owner : EachPlace(action.reached)) out += ' ' + std::to_string(owner);
  return out;
}

World::World(const Bounds& bounds)
    : left_(bounds),
      memory_(bounds.forgets && !bounds.checks_progress ? 40 : limits::session_memory_bytes) {
  for (Owner& owner : owners_) owner.horizons.want(Instant());
}

std::vector<Action> World::actions() const {
  std::vector<Action> out;
  const Places all = only(owner_count()) - 1;
  for (std::uint8_t owner = 0; owner < owner_count(); ++owner) {
    for (Places reached = 1; reached <= all; ++reached) {
      if ((reached & only(owner)) == 0) continue;
      if (left_.ranges > 0) out.push_back({Kind::range, owner, 0, reached});
      if (left_.queries > 0 && lacks_entries(reached))
        out.push_back({Kind::query, owner, 0, reached});
      for (std::uint8_t key = 0; key < left_.keys; ++key) {
        if (left_.gets > 0) out.push_back({Kind::get, owner, key, reached});
        if (left_.own_writes > 0) out.push_back({Kind::own_write, owner, key, reached});
        if (left_.other_writes > 0 && owner == std::countr_zero(reached))
          out.push_back({Kind::other_write, owner, key, reached});
      }
    }
    if (left_.rounds > 0 && !round_ && owner != 0) out.push_back({Kind::begin_round, owner});
  }
  if (round_) out.push_back({Kind::end_round});
  if (late_) out.push_back({Kind::take_receipt});
  if (left_.restarts > 0)
    out.push_back({Kind::restart, static_cast<std::uint8_t>(owner_count() - 1)});
  const auto has_newest = [this](const Owner& owner) { return owner.versions[0] == newest_[0]; };
  if (left_.purges > 0 && std::all_of(owners_.begin(), owners_.begin() + owner_count(), has_newest))
    out.push_back({Kind::purge});
  return out;
}

void World::perform(const Action& action) {
  switch (action.kind) {
    case Kind::own_write:
    case Kind::other_write:
      return write(action);
    case Kind::get:
    case Kind::range:
      return read(action);
    case Kind::query:
      return query(action);
    case Kind::take_receipt:
      return take(*std::exchange(late_, std::nullopt));
    case Kind::begin_round:
      return begin_round(action.owner);
    case Kind::end_round:
      return end_round();
    case Kind::purge:
      --left_.purges;
      for (Owner& owner : owners_) owner.purged[0] = newest_[0];
      return;
    case Kind::restart:
      --left_.restarts;
      owners_.at(action.owner).is_clock_agreed = false;
      return;
  }
}

transition::Groups World::groups_at(std::uint8_t owner) const {
  if (!left_.has_sites) return {.old_owners = only(owner_count()) - 1};
  return {.old_owners = 0b1111,
          .old_sites = {
              .owners = {0b0111, 0b1000}, .count = 2, .own = static_cast<std::uint8_t>(owner / 3)}};
}

coordinator::Owners World::owners_at(std::uint8_t owner) const {
  coordinator::Owners owners{
      .count = owner_count(), .total = owner_count(), .self = owner, .groups = groups_at(owner)};
  for (std::uint8_t place = 0; place < owner_count(); ++place)
    owners.nodes.at(place) = id_of(place);
  return owners;
}

/// Returns true if the asked owners meet the floors. A read of several records needs a majority,
/// unless they are everywhere.
bool World::has_owners(const coordinator::Floors& floors, const coordinator::Floors::Found& found,
                       std::uint8_t owner, Places asked) const {
  const transition::Groups groups = groups_at(owner);
  Breadth breadth = floors.breadth(found);
  if (found.record == nullptr && !floors.standing().is_everywhere)
    breadth = std::max(breadth, Breadth::own_site);
  const transition::Needed needed = needed_for(breadth, groups);
  const auto named = floors.unexcused(found, owners_at(owner));
  return PlaceQuorum::of_read(groups, needed.of_old, needed.sites).is_reached(asked) &&
         (!named || named->is_reached(asked));
}

bool World::lacks_entries(Places reached) const {
  for (const std::uint8_t owner : EachPlace(reached)) {
    if (owners_.at(owner).versions[0] % 2 == 1) return false;
  }
  return true;
}

coordinator::SessionStanding World::standing_at(std::uint8_t owner) const {
  const replica::Horizons& horizons = owners_.at(owner).horizons;
  const replica::Horizons::Facts facts = horizons.facts(copy_of_owner(), stored_key);
  return {.own_site = session::Holders::majority_in(owner == 3 ? "west" : "east"),
          .horizon_ms = facts.horizon_ms,
          .lowest_horizon_ms = horizons.lowest_ms(),
          .is_everywhere = facts.is_everywhere};
}

coordinator::Now World::now_at(std::uint8_t owner) const {
  const bool is_agreed = owners_.at(owner).is_clock_agreed;
  return {.time = {},
          .wall = WallTime(std::chrono::milliseconds(time_ms_ - (is_agreed ? 0 : hour_ms))),
          .is_clock_agreed = is_agreed};
}

Record World::record_at(std::uint8_t owner, std::uint8_t key) const {
  const Owner& at = owners_.at(owner);
  Record record;
  if (at.versions.at(key) > at.purged.at(key)) record.context.add({writer, at.versions.at(key)});
  return record;
}

void World::store(std::uint8_t owner, std::uint8_t key, std::uint8_t version) {
  Owner& at = owners_.at(owner);
  if (at.versions.at(key) >= version) return;
  at.versions.at(key) = version;
  at.horizons.note_write(stored_key);
  if (owner == 0 && !horizon_calls_.ends_with('w')) horizon_calls_ += 'w';
}

void World::write(const Action& action) {
  const std::uint8_t version = ++newest_.at(action.key);
  for (const std::uint8_t owner : EachPlace(action.reached)) store(owner, action.key, version);
  if (action.kind == Kind::other_write) {
    --left_.other_writes;
    return;
  }
  --left_.own_writes;
  const bool is_spread =
      coordinator::site_majority(groups_at(action.owner)).is_reached(action.reached);
  has_seen_minority_ = has_seen_minority_ || !is_spread;
  // A small memory has no room for excused nodes, so widen the floor at once instead.
  const bool is_wide = left_.forgets && left_.checks_progress;
  Answer done{
      .asked = memory_.ask(is_wide ? session::Scope::of_range(bucket, "") : scope_of(action.key)),
      .receipt = receipt_of(standing_at(action.owner), now_at(action.owner), is_spread)};
  done.receipt.floor.dots = {{writer.value, version}};
  if (!is_spread) {
    done.receipt.floor.excused =
        tags_without(only(action.owner), owners_at(action.owner), standing_at(action.owner));
  }
  if (left_.checks_progress) reached_ |= action.reached;
  done.shown.at(action.key) = version;
  answer(std::move(done), false);
}

/// Asks the reached owners one after the other, until the floors are met.
void World::read(const Action& action) {
  const bool is_get = action.kind == Kind::get;
  --(is_get ? left_.gets : left_.ranges);
  Answer done{
      .asked = memory_.ask(is_get ? scope_of(action.key) : session::Scope::of_range(bucket, "p"))};
  auto floors = coordinator::Floors::decode(done.asked.demand, {}, {}).value();
  const transition::Groups groups = groups_at(action.owner);
  floors.set_standing(standing_at(action.owner));
  const Versions own = owners_.at(action.owner).versions;
  Record record;
  Places asked = 0;
  for (std::uint8_t next = action.owner;;
       next = static_cast<std::uint8_t>(std::countr_zero(action.reached & ~asked))) {
    asked |= only(next);
    record.context.join(record_at(next, action.key).context);
    for (std::uint8_t key = 0; key < left_.keys; ++key) {
      if (is_get && key != action.key) continue;
      done.shown.at(key) = std::max(done.shown.at(key), owners_.at(next).versions.at(key));
    }
    const coordinator::Floors::Found found{
        .record = is_get ? &record : nullptr,
        .has_own_copy = true,
        .meets_each_majority = is_get && coordinator::meets_each_majority(groups, asked)};
    if (has_owners(floors, found, action.owner, asked)) break;
    if (asked == action.reached) return note_failure(action);
  }
  if (left_.checks_progress) reached_ |= action.reached;
  if (done.shown[0] % 2 == 1 && done.shown[0] < gone_) violation_ = "a record returns";
  bool is_everywhere = floors.standing().is_everywhere;
  for (std::uint8_t key = 0; key < left_.keys; ++key) {
    if (is_get && key != action.key) continue;
    if (done.shown.at(key) < seen_.at(key)) violation_ = "the session reads backwards";
    is_everywhere = is_everywhere && done.shown.at(key) == own.at(key);
  }
  is_everywhere = is_everywhere || (is_get && record.context.is_empty());
  const Places site = groups.old_sites.count == 0 ? groups.old_owners : groups.old_sites.near();
  const Places holders = asked | (is_everywhere ? 0 : action.reached & site);
  for (const std::uint8_t owner : EachPlace(holders)) {
    for (std::uint8_t key = 0; key < left_.keys; ++key) store(owner, key, done.shown.at(key));
  }
  const bool is_spread = coordinator::site_majority(groups).is_reached(holders);
  has_seen_minority_ = has_seen_minority_ || (!is_spread && !is_everywhere);
  done.receipt = receipt_of(floors.standing(), now_at(action.owner), is_spread);
  done.receipt.is_everywhere = is_everywhere;
  done.receipt.supersedes = is_get;
  if (is_get) done.receipt.floor.dots = coordinator::floor_dots(record, Resolver::siblings);
  if (is_get && !is_spread) {
    done.receipt.floor.excused = tags_without(holders, owners_at(action.owner), floors.standing());
  }
  answer(std::move(done), true);
}

void World::note_failure(const Action& action) {
  const bool has_majorities =
      PlaceQuorum::of_read(groups_at(action.owner), 1, SiteQuorum::each).is_reached(action.reached);
  if (has_majorities && std::popcount(action.reached) >= 2 && !has_seen_minority_)
    violation_ = "a read fails, although it reaches a majority in each site";
  if (!left_.checks_progress || action.kind != Kind::get) return;
  if ((reached_ & ~action.reached) == 0)
    violation_ = "a get fails, although it reaches all owners that the session has met";
  if (left_.has_two_owners && !has_seen_minority_)
    violation_ = "a get fails, although both owners have what the session has seen";
}

/// Asks all reached owners. None of them has an entry, so the query repairs nothing.
void World::query(const Action& action) {
  --left_.queries;
  Answer done{.asked = memory_.ask(session::Scope::of_range(bucket, ""))};
  auto floors = coordinator::Floors::decode(done.asked.demand, {}, {}).value();
  floors.set_standing(standing_at(action.owner));
  if (!has_owners(floors, {.has_own_copy = true}, action.owner, action.reached)) return;
  std::uint8_t newest = 0;
  for (const std::uint8_t owner : EachPlace(action.reached))
    newest = std::max(newest, owners_.at(owner).versions[0]);
  if (newest < seen_[0]) violation_ = "the session reads backwards";
  gone_ = std::max(gone_, newest);
  if (left_.checks_progress) reached_ |= action.reached;
  done.receipt = receipt_of(floors.standing(), now_at(action.owner), true);
  if (std::popcount(action.reached) < owner_count()) {
    has_seen_minority_ = true;
    done.receipt.unheard = tags_without(action.reached, owners_at(action.owner), floors.standing());
  }
  answer(std::move(done), false);
}

void World::answer(Answer answer, bool may_be_late) {
  if (!may_be_late || !std::exchange(left_.has_late_receipts, false)) return take(answer);
  late_ = std::move(answer);
}

void World::take(const Answer& answer) {
  memory_.note(answer.asked, session::decode_receipt(encode(answer.receipt)).value());
  for (std::size_t key = 0; key < seen_.size(); ++key) {
    seen_.at(key) = std::max(seen_.at(key), answer.shown.at(key));
  }
}

void World::begin_round(std::uint8_t other) {
  --left_.rounds;
  time_ms_ += round_ms;
  const replica::PartitionCopy copy = copy_of_owner();
  const std::array copies = {&copy};
  round_ = {.other = other,
            .proof = {.number = owners_[0].horizons.begin_round(copies),
                      .time_ms = owners_.at(other).is_clock_agreed ? time_ms_ : 0},
            .own = owners_[0].versions,
            .theirs = owners_.at(other).versions};
  horizon_calls_ += static_cast<char>('0' + other + (round_->proof.time_ms == 0 ? 4 : 0));
}

void World::end_round() {
  const Round round = *std::exchange(round_, std::nullopt);
  for (std::uint8_t key = 0; key < left_.keys; ++key) {
    store(0, key, round.theirs.at(key));
    store(round.other, key, round.own.at(key));
  }
  std::vector<NodeId> others;
  for (std::uint8_t owner = 1; owner < owner_count(); ++owner) others.push_back(id_of(owner));
  owners_[0].horizons.note_equal(copy_of_owner(), id_of(round.other), round.proof, others);
  horizon_calls_ += 'e';
}

Bytes World::fingerprint() const {
  Bytes out = memory_.token() + ' ' + horizon_calls_ + ' ' + violation_;
  const auto add = [&out](const auto& numbers) { out.append(numbers.begin(), numbers.end()); };
  add(std::array{left_.own_writes, left_.other_writes, left_.gets, left_.ranges, left_.purges,
                 left_.restarts, left_.queries, gone_, static_cast<std::uint8_t>(reached_)});
  add(std::array{left_.has_late_receipts, has_seen_minority_, round_.has_value()});
  add(newest_);
  add(seen_);
  for (const Owner& owner : owners_) {
    add(owner.versions);
    add(owner.purged);
  }
  if (round_) add(std::array{round_->own[0], round_->own[1], round_->theirs[0], round_->theirs[1]});
  if (!late_) return out;
  // The receipt replaces only the floors that are older than its request.
  session::Memory after = memory_;
  after.note(late_->asked, late_->receipt);
  add(late_->shown);
  return out + late_->asked.demand + encode(late_->receipt) + after.token();
}

}  // namespace coterie::explore::sessions
