#include "tests/explore/snapshots/world.h"

#include <algorithm>
#include <functional>
#include <optional>

#include "node/shard/snapshots/quorum.h"
#include "node/shard/snapshots/register_read.h"
#include "redis_formats/record_roles.h"
#include "storage/records/key.h"
#include "tests/unit/ring/epoch_samples.h"
#include "tools/backup/snapshot_registers.h"

namespace coterie::explore::snapshots {
namespace {

constexpr BucketId lists_bucket{1};
constexpr std::string_view register_names = "ABC";

const Epoch& three_owners() {
  static const Epoch epoch = [] {
    BirthInput birth = epoch_samples::birth_of(3);
    birth.buckets = {{.id = {}, .name = "lists", .kind = BucketKind::linearizable}};
    return first_epoch(std::move(birth)).value();
  }();
  return epoch;
}

Bytes stored_key(char name) {
  const Bytes key(1, name);
  return *encode_key({three_owners().token(lists_bucket, key), lists_bucket, key, {}});
}

Bytes record_of(const transactions::World& world, char name, std::uint64_t ballot) {
  Register contents = world.contents(register_names.find(name));
  contents.accepted = {.configuration = ConfigurationNumber{1}, .counter = ballot};
  return encode_register(stored_key(name), contents);
}

/// Returns a quorum's records of a register, or nullopt if there is no quorum.
using Copies = std::function<std::optional<std::vector<Bytes>>(char name)>;
using Lists = std::map<Bytes, Bytes>;

Result<Lists> read_lists(const Copies& copies) {
  backup::SnapshotRegisters reader([&](const wire::SnapshotRead& request) -> Result<Bytes> {
    const auto records = copies(request.key.back());
    if (!records) return fail(ErrorCode::unavailable, "");
    const std::vector<BytesView> views(records->begin(), records->end());
    const auto answer = coterie::snapshots::read_register(
        {coterie::redis::record_roles, three_owners(), request, views});
    return answer.value().frame.substr(wire::header_bytes);
  });
  Lists lists;
  for (const char name : register_names) {
    const auto reply = reader.read(stored_key(name), {.bytes = 1000});
    if (!reply) return std::unexpected(reply.error());
    ByteReader steps(wire::decode_changes_reply(*reply).value().patch);
    Bytes& list = lists[Bytes(1, name)];
    if (steps.left() > 0) list = wire::decode_register_record(wire::read_step(steps).value)->value;
  }
  if (auto whole = reader.check_whole(); !whole) return std::unexpected(whole.error());
  return lists;
}

std::string judge(const Result<Lists>& lists, const std::vector<sim::ListTransaction>& history) {
  if (!lists) return lists.error().message;
  for (std::size_t number = 0; number < history.size(); ++number) {
    std::optional<std::ptrdiff_t> due;
    if (history[number].uses[0].seen) due = 1;
    if (history[number].is_refused) due = 0;
    for (const auto& use : history[number].uses) {
      if (!use.appends) continue;
      const auto times = std::ranges::count(sim::elements_of_list(lists->at(use.key)), number);
      if (!due) due = std::min<std::ptrdiff_t>(times, 1);
      if (times == *due) continue;
      return "in the snapshot, " + use.key + " has transaction " + std::to_string(number) + " " +
             std::to_string(times) + " times";
    }
  }
  return {};
}

}  // namespace

std::string Transactions::violation() const {
  return judge(read_lists([this](char name) { return std::vector{record_of(*this, name, 1)}; }),
               history());
}

Script::Script(const transactions::Scope& scope) {
  for (transactions::World world(scope); !world.actions().empty();) {
    const transactions::World before = world;
    world.perform(world.actions().front());
    for (const char name : register_names) {
      if (record_of(world, name, 1) == record_of(before, name, 1)) continue;
      rounds.push_back({name, record_of(world, name, rounds.size() + 1), before.history()});
    }
  }
}

std::string describe(const Step& step) {
  constexpr std::array words = {" accepts round ", " acknowledges round ", " pauses in round ",
                                " resumes by itself in round "};
  return "owner " + std::to_string(step.owner) + words.at(std::to_underlying(step.act)) +
         std::to_string(step.round);
}

bool Owners::has(const Owner& owner, std::size_t round) const {
  return static_cast<std::uint8_t>(owner.has[register_names.find(script_->rounds[round].key)]) >
         round;
}

std::vector<Step> Owners::actions() const {
  using enum Step::Act;
  std::vector<Step> out;
  for (std::size_t i = 0; i < owners_.size(); ++i) {
    const Owner& owner = owners_[i];
    for (std::size_t round = 0; round <= round_; ++round) {
      if (!has(owner, round)) out.push_back({accept, i, round});
    }
    const bool is_silent = owner.state == State::paused && rules_.holds_replies;
    if (has(owner, round_) && !is_silent && round_ + 1 < script_->rounds.size()) {
      out.push_back({acknowledge, i, round_});
    }
    if (owner.state != State::lapsed)
      out.push_back({owner.state == State::running ? pause : lapse, i, round_});
  }
  return out;
}

void Owners::perform(const Step& step) {
  Owner& owner = owners_[step.owner];
  switch (step.act) {
    case Step::Act::accept:
      owner.has[register_names.find(script_->rounds[step.round].key)] =
          static_cast<char>(step.round + 1);
      return;
    case Step::Act::acknowledge:
      owner.has_acknowledged = true;
      if (std::ranges::count(owners_, true, &Owner::has_acknowledged) < 2) return;
      for (Owner& each : owners_) each.has_acknowledged = false;
      ++round_;
      return;
    case Step::Act::pause:
      owner.state = State::paused;
      owner.kept = owner.has;
      return;
    case Step::Act::lapse:
      owner.state = State::lapsed;
      if (rules_.drops_lapsed_state) owner.kept.clear();
      return;
  }
}

Bytes Owners::fingerprint() const {
  std::vector<Bytes> owners;
  for (const Owner& each : owners_) {
    owners.push_back(static_cast<char>(each.state) + each.has + each.kept +
                     (each.has_acknowledged ? 'y' : 'n'));
  }
  std::ranges::sort(owners);  // the owners are alike
  return owners[0] + owners[1] + owners[2] + static_cast<char>(round_);
}

std::string Owners::judge_loss(std::size_t lost, std::size_t after_requests) const {
  const coterie::snapshots::Quorum quorum(three_owners(), {&lists_bucket, 1});
  std::size_t requests = 0;
  const auto lists = read_lists([&](char name) -> std::optional<std::vector<Bytes>> {
    const bool is_lost = requests++ >= after_requests;
    std::vector<NodeId> nodes;
    std::vector<Bytes> records;
    for (std::size_t i = 0; i < owners_.size(); ++i) {
      if (owners_[i].kept.empty() || (is_lost && i == lost)) continue;
      nodes.push_back(three_owners().members()[i].id);
      const auto newest = static_cast<std::uint8_t>(owners_[i].kept[register_names.find(name)]);
      if (newest != 0) records.push_back(script_->rounds[newest - 1U].record);
    }
    return quorum.is_reached({}, nodes) ? std::optional(records) : std::nullopt;
  });
  // Only the loss of an owner in the middle of the read may cost the snapshot.
  if (!lists && after_requests > 0 && after_requests < requests) return {};
  return judge(lists, script_->rounds[round_].history);
}

std::string Owners::violation() const {
  constexpr std::size_t requests_most = 3 * register_names.size();
  Bytes state(1, static_cast<char>(round_));
  for (const Owner& owner : owners_) state += owner.kept + '|';
  const auto [verdict, is_new] = script_->verdicts.try_emplace(state);
  for (std::size_t lost = 0; is_new && lost < owners_.size(); ++lost) {
    for (std::size_t after = 0; after <= requests_most && verdict->second.empty(); ++after) {
      verdict->second = judge_loss(lost, after);
    }
  }
  return verdict->second;
}

}  // namespace coterie::explore::snapshots
