#include "tests/explore/stages/world.h"

#include <algorithm>
#include <bit>
#include <string_view>
#include <utility>

#include "base/codec.h"
#include "base/planted.h"

namespace coterie::explore::stages {
namespace {

using transition::Configuration;
using transition::Evidence;
using transition::may_serve_stream;
using transition::passes_fence;
using transition::Quorum;
using transition::Step;

constexpr std::array<std::string_view, 9> act_names = {
    "propose", "hears of the newest entry", "syncs its fence", "crashes and starts", "takes",
    "gives",   "deletes its copy",          "write begins",    "takes the write"};
constexpr std::array<std::string_view, 4> step_names = {"cut-over", "finish", "abort",
                                                        "the abort's end"};

std::vector<NodeId> ids_of(std::uint8_t mask) {
  std::vector<NodeId> out;
  for (std::size_t i = 0; i < nodes_most; ++i) {
    if ((mask & (1U << i)) != 0) out.push_back(id_of(i));
  }
  return out;
}

std::size_t count_in(const std::vector<NodeId>& group, std::uint8_t mask) {
  return static_cast<std::size_t>(
      std::ranges::count_if(group, [mask](NodeId node) { return (mask & (1U << node.low)) != 0; }));
}

/// Converts nodes to the places by which a coordinator counts them.
transition::Places places_of(const Configuration& configuration, std::span<const NodeId> nodes) {
  const auto all = Quorum::of_write(configuration, 1).targets();
  transition::Places out = 0;
  for (std::size_t place = 0; place < all.size(); ++place) {
    if (std::ranges::count(nodes, all[place]) != 0) out |= transition::Places{1} << place;
  }
  return out;
}

}  // namespace

std::string describe(const Action& action) {
  const auto node = std::to_string(action.node);
  const auto other = std::to_string(action.other);
  switch (action.act) {
    case Act::propose:
      return action.other == versions ? "open is decided"
                                      : std::string(step_names[action.other]) + " is decided";
    case Act::take:
      return "node " + other + " sends its copy to node " + node;
    case Act::give:
      return "node " + node + " takes the copy of node " + other;
    case Act::begin_write:
      return "a write begins under configuration " + node;
    default:
      return "node " + node + " " + std::string(act_names[static_cast<std::size_t>(action.act)]);
  }
}

Configuration World::configuration(std::uint8_t version) const {
  const Stage stage = stages_[version];
  Configuration out{.number = ConfigurationNumber{version}, .stage = stage};
  const bool is_finished = stage == Stage::stable && version != 0 && !is_aborted_;
  out.old_owners = is_finished ? scope_->to : scope_->from;
  out.old_sites = is_finished ? scope_->to_sites : scope_->from_sites;
  if (stage != Stage::stable) {
    out.new_owners = scope_->to;
    out.new_sites = scope_->to_sites;
  }
  return out;
}

transition::Quorums World::among(std::span<const NodeId> owners) const {
  return transition::resized(
      transition::Quorums{scope_->r, scope_->w},
      {static_cast<std::uint32_t>(scope_->from.size()), static_cast<std::uint32_t>(owners.size())});
}

Quorum World::write_quorum(std::uint8_t version) const {
  const Configuration then = configuration(version);
  const std::uint32_t of_new = scope_->mistake == Mistake::one_w ? scope_->w : among(scope_->to).w;
  return Quorum::of_write(then, {among(then.old_owners).w, of_new});
}

bool World::acknowledges(std::uint8_t nodes) const {
  if (scope_->w_sites == SiteQuorum::none)
    return write_quorum(write_version_).is_reached(ids_of(nodes));
  const Configuration then = configuration(write_version_);
  const auto groups = transition::groups_of(then, scope_->writer);
  return transition::PlaceQuorum::of_write(groups, groups.needed_for(scope_->w_sites))
      .is_reached(places_of(then, ids_of(nodes)));
}

Evidence World::evidence() const {
  Evidence out{.fenced = {}, .covered = {}, .removed = scope_->removed};
  out.may_removed_run = scope_->may_removed_run;
  for (std::size_t i = 0; i < nodes_most; ++i) {
    if (nodes_[i].fenced == newest()) out.fenced.push_back(id_of(i));
    for (std::size_t to = 0; to < nodes_most; ++to) {
      // An owner that stays is its own source, once it has fenced the change.
      const bool stays = std::ranges::count(scope_->from, id_of(to)) != 0 && nodes_[to].fenced > 0;
      const bool is_own = stays && (i == to || scope_->mistake == Mistake::stayers_copy_nothing);
      if (!streams_[i][to].is_given && !is_own) continue;
      out.covered.push_back({.new_owner = id_of(to), .source = id_of(i)});
    }
  }
  return out;
}

bool World::may(Step step) const {
  if (stage() == Stage::stable) return false;
  Configuration now = configuration(newest());
  if (scope_->mistake == Mistake::resize_by_totals && step == Step::cut_over)
    now.new_sites = now.old_sites;
  return missing_for(step, now, evidence(), scope_->smallest).is_nothing();
}

bool World::is_owner(std::size_t node) const {
  return std::ranges::count(scope_->from, id_of(node)) != 0 ||
         std::ranges::count(scope_->to, id_of(node)) != 0;
}

std::vector<Action> World::actions() const {
  std::vector<Action> out;
  add_steps(out);
  add_nodes(out);
  if (stage() == Stage::open) add_streams(out);
  add_write(out);
  return out;
}

void World::add_steps(std::vector<Action>& out) const {
  if (stages_.size() == 1) out.push_back({.act = Act::propose, .other = versions});
  for (const Step step : {Step::cut_over, Step::finish, Step::abort, Step::end_abort}) {
    if (step == Step::abort && !scope_->has_abort) continue;
    if (step == Step::cut_over && !scope_->has_cut_over) continue;
    if (may(step)) out.push_back({.act = Act::propose, .other = std::to_underlying(step)});
  }
}

void World::add_nodes(std::vector<Action>& out) const {
  for (std::uint8_t i = 0; i < nodes_most; ++i) {
    if (!is_owner(i)) continue;
    const Node& node = nodes_[i];
    // A node may hear of any later epoch, even if it is not the newest.
    for (std::uint8_t version = node.heard + 1; version <= newest(); ++version) {
      out.push_back({.act = Act::hear, .node = i, .other = version});
    }
    if (node.heard > node.fenced) {
      out.push_back({.act = Act::sync, .node = i});
      out.push_back({.act = Act::crash, .node = i});
    }
    const bool may_erase =
        !node.is_erased && node.fenced > 0 && may_delete_copy(configuration(node.fenced), id_of(i));
    if (may_erase) out.push_back({.act = Act::erase, .node = i});
  }
}

void World::add_streams(std::vector<Action>& out) const {
  constexpr ConfigurationNumber opened{1};
  const auto receivers = transition::receivers(configuration(1));
  for (const NodeId source_id : scope_->from) {
    for (const NodeId to_id : receivers) {
      if (to_id == source_id) continue;
      const auto source = static_cast<std::uint8_t>(source_id.low);
      const auto to = static_cast<std::uint8_t>(to_id.low);
      const Stream& stream = streams_[source][to];
      const Node& node = nodes_[source];
      const bool is_taken = node.has_write ? stream.is_write_taken : stream.is_empty_taken;
      if (!is_taken && may_serve_stream(ConfigurationNumber{node.fenced}, opened)) {
        out.push_back({.act = Act::take, .node = to, .other = source});
      }
      const bool is_on_its_way = stream.is_empty_taken || stream.is_write_taken;
      if (is_on_its_way && !stream.is_given) {
        out.push_back({.act = Act::give, .node = to, .other = source});
      }
    }
  }
}

void World::add_write(std::vector<Action>& out) const {
  if (write_version_ == versions) {
    for (std::uint8_t version = 0; version <= newest(); ++version) {
      out.push_back({.act = Act::begin_write, .node = version});
    }
    return;
  }
  // The write has enough owners. With more of them it would only be easier to read, so that is not
  // explored.
  if (is_acknowledged_) return;
  const auto quorum = write_quorum(write_version_);
  const auto targets = quorum.targets();
  for (std::uint8_t i = 0; i < nodes_most; ++i) {
    const Node& node = nodes_[i];
    const bool is_target = std::ranges::count(targets, id_of(i)) != 0;
    const bool is_taken = (holders_ & (1U << i)) != 0;
    const bool passes =
        passes_fence(ConfigurationNumber{node.heard}, ConfigurationNumber{write_version_});
    if (is_target && !is_taken && passes && !node.is_erased) {
      out.push_back({.act = Act::write, .node = i});
    }
  }
}

void World::perform(const Action& action) {
  Node& node = nodes_[action.node];
  switch (action.act) {
    case Act::propose:
      if (action.other == versions) {
        stages_.push_back(Stage::open);
      } else {
        propose(static_cast<Step>(action.other));
      }
      break;
    case Act::hear:
      node.heard = action.other;
      if (!scope_->has_crashes) node.fenced = node.heard;
      break;
    case Act::sync:
      node.fenced = node.heard;
      break;
    case Act::crash:
      node.heard = node.fenced;
      break;
    case Act::take: {
      Stream& stream = streams_[action.other][action.node];
      (nodes_[action.other].has_write ? stream.is_write_taken : stream.is_empty_taken) = true;
      break;
    }
    case Act::give: {
      // The source may have sent a copy without the write and later one with it. Let the one
      // without it arrive, which is the worse case.
      Stream& stream = streams_[action.other][action.node];
      stream.is_given = true;
      if (!stream.is_empty_taken) node.has_write = true;
      break;
    }
    case Act::erase:
      node.is_erased = true;
      node.has_write = false;
      break;
    case Act::begin_write:
      write_version_ = action.node;
      break;
    case Act::write:
      write_to(action.node);
      break;
  }
  if (stage() == Stage::open && may(Step::cut_over)) was_covered_ = true;
}

void World::propose(Step step) {
  switch (step) {
    case Step::cut_over:
      stages_.push_back(Stage::cut_over);
      break;
    case Step::abort:
      stages_.push_back(Stage::aborting);
      break;
    case Step::finish:
      stages_.push_back(Stage::stable);
      break;
    case Step::end_abort:
      stages_.push_back(Stage::stable);
      is_aborted_ = true;
      break;
  }
  // Streams matter only while the stage is `open`.
  streams_ = {};
}

void World::write_to(std::size_t node) {
  nodes_[node].has_write = true;
  holders_ = static_cast<std::uint8_t>(holders_ | (1U << node));
  is_acknowledged_ = acknowledges(holders_);
}

Bytes World::fingerprint() const {
  Bytes out;
  ByteWriter writer(out);
  for (const Stage one : stages_) writer.u8(std::to_underlying(one));
  writer.u8(is_aborted_ ? UINT8_MAX : UINT8_MAX - 1);
  for (const Node& node : nodes_) {
    writer.u8(static_cast<std::uint8_t>(node.fenced | (node.heard << 2U) |
                                        (node.has_write ? 16 : 0) | (node.is_erased ? 32 : 0)));
  }
  for (const auto& row : streams_) {
    for (const Stream& stream : row) {
      writer.u8(static_cast<std::uint8_t>((stream.is_empty_taken ? 1 : 0) |
                                          (stream.is_write_taken ? 2 : 0) |
                                          (stream.is_given ? 4 : 0)));
    }
  }
  writer.u8(write_version_);
  writer.u8(is_acknowledged_ ? UINT8_MAX : holders_);
  writer.u8(was_covered_ && is_planted("inferred cut over") ? 1 : 0);
  return out;
}

std::string World::violation() const {
  const bool is_joint_write =
      (write_version_ == 1 || write_version_ == 2) && scope_->w_sites == SiteQuorum::none;
  if (is_joint_write && !is_acknowledged_ && count_in(scope_->from, holders_) >= scope_->w &&
      count_in(scope_->to, holders_) >= among(scope_->to).w) {
    return "W of the old and W of the new owners hold a write, and it is not acknowledged";
  }
  for (const NodeId owner : write_quorum(newest()).targets()) {
    if (nodes_[owner.low].is_erased) return "an owner that writes still count has deleted its copy";
  }
  if (!is_acknowledged_) return {};
  for (std::uint8_t version = 0; version <= newest(); ++version) {
    if (auto wrong = read_violation(configuration(version)); !wrong.empty()) return wrong;
  }
  if (is_planted("inferred cut over") && was_covered_) {
    Configuration inferred = configuration(1);
    inferred.number = ConfigurationNumber{2};
    inferred.stage = Stage::cut_over;
    return read_violation(inferred);
  }
  return {};
}

/// A read with `each` must see every write. A local read must see it if the write was `each`, or
/// was made in the reader's site or in a site that holds no copies in this configuration.
bool World::misses_in_a_site(const Configuration& configuration,
                             std::span<const NodeId> without) const {
  const auto misses = [&](const std::string& reader, SiteQuorum r) {
    const auto groups = transition::groups_of(configuration, reader);
    const std::uint32_t count = groups.needed_for(r).of_readers(groups.stage);
    return transition::PlaceQuorum::of_read(groups, count, r)
        .is_reached(places_of(configuration, without));
  };
  const auto sites = configuration.reading_sites();
  const bool is_for_all = scope_->w_sites == SiteQuorum::each ||
                          std::ranges::count(sites, scope_->writer, &Site::name) == 0;
  return misses("", SiteQuorum::each) || misses(scope_->writer, SiteQuorum::local) ||
         (is_for_all && std::ranges::any_of(sites, [&](const Site& site) {
            return misses(site.name, SiteQuorum::local);
          }));
}

/// Lists the owners that could answer a read under this configuration but do not have the write.
/// They must be too few for a read quorum. An owner's durable fence decides whether it may answer,
/// because after a crash it has no other.
std::string World::read_violation(const Configuration& configuration) const {
  std::vector<NodeId> without;
  for (std::size_t i = 0; i < nodes_most; ++i) {
    const Node& node = nodes_[i];
    const bool passes = passes_fence(ConfigurationNumber{node.fenced}, configuration.number);
    if (passes && !node.is_erased && !node.has_write) without.push_back(id_of(i));
  }
  const bool is_of_new = configuration.stage == Stage::cut_over;
  const auto quorum = Quorum::of_read(
      configuration, among(is_of_new ? configuration.new_owners : configuration.old_owners).r);
  const bool misses = scope_->w_sites == SiteQuorum::none
                          ? quorum.is_reached(without)
                          : misses_in_a_site(configuration, without);
  if (!misses) return {};
  return "the acknowledged write is not read under configuration " +
         std::to_string(configuration.number.value);
}

}  // namespace coterie::explore::stages
