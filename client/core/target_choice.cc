#include "client/core/target_choice.h"

#include <algorithm>
#include <climits>
#include <tuple>
#include <variant>

#include "ring/sites.h"

namespace coterie::client {
namespace {

/// Returns true if the answer to the request depends on the site that is asked.
bool depends_on_site(const Call::Request& request, const Bucket& bucket) {
  const auto is_local = [&bucket](Quorum asked, SiteQuorum of_bucket) {
    return asked.count == Quorum::local || (asked.count == Quorum::bucket_default &&
                                            of_bucket == SiteQuorum::local && bucket.is_local());
  };
  if (bucket.is_linearizable()) return false;
  if (const auto* write = std::get_if<WriteCall>(&request)) {
    return is_local(write->options.w, bucket.w_sites) ||
           (write->options.precheck != Precheck::none &&
            is_local(write->options.r, bucket.r_sites));
  }
  if (const auto* removal = std::get_if<RemoveRangeCall>(&request)) {
    return is_local(removal->options.r, bucket.r_sites) ||
           is_local(removal->options.w, bucket.w_sites);
  }
  if (const auto* find = std::get_if<FindCall>(&request)) {
    return is_local(find->options.r, bucket.r_sites);
  }
  if (const auto* get = std::get_if<GetCall>(&request))
    return is_local(get->options.r, bucket.r_sites);
  const auto* scan = std::get_if<ScanCall>(&request);
  return scan != nullptr && is_local(scan->options.r, bucket.r_sites);
}

int position_of_site(const Epoch& epoch, NodeId owner) {
  const auto sites = epoch.sites();
  return static_cast<int>(std::ranges::find(sites, epoch.member(owner)->site, &Site::name) -
                          sites.begin());
}

}  // namespace

Result<void> TargetChoice::check_site(const Call& call, const Bucket& bucket) const {
  const auto sites = ring.epoch->sites();
  if (options.site.empty()) {
    if (sites.size() <= 1 || !depends_on_site(call.request, bucket)) return {};
    return fail(ErrorCode::invalid_argument,
                "a local quorum needs the site of the client: set --site, COTERIE_SITE or "
                "Options::site. The cluster has " +
                    text_of(sites));
  }
  if (sites.empty() || has_site(sites, options.site) || options.may_leave_site) return {};
  const bool is_known = std::ranges::count(ring.epoch->members(), options.site, &Member::site) != 0;
  return fail(is_known ? ErrorCode::unavailable : ErrorCode::invalid_argument,
              "site " + options.site + " holds no copies; the cluster has " + text_of(sites));
}

std::optional<Target> TargetChoice::choose(const Call& call, const Bucket& bucket,
                                           PartitionId partition, Random& random) const {
  if (const auto only = call.only_target()) return only;
  const auto owners = ring.epoch->owners(partition);
  // While a ring gets its first sites, a partition may have no owner in the client's site yet.
  const bool may_leave =
      options.may_leave_site ||
      (ring.epoch->sites().empty() &&
       std::ranges::all_of(owners, [this](NodeId node) { return is_far(node); }));
  std::optional<Target> best;
  std::tuple<int, bool, bool, int, bool, std::size_t> best_rank;
  // In a linearizable bucket, all clients prefer the owners in the same order. Changes are fastest
  // if the same node coordinates all changes of a partition key. Two writes with prechecks cannot
  // both pass at the same node.
  const bool is_in_order = bucket.is_linearizable() || call.has_precheck();
  const std::size_t first = is_in_order ? 0 : random.below(owners.size());
  for (std::size_t i = 0; i < owners.size(); ++i) {
    const NodeId owner = owners[(first + i) % owners.size()];
    const Ring::Node* node = ring.node(owner);
    const auto target = node == nullptr ? std::nullopt : node->target(partition);
    const bool is_elsewhere = is_far(owner);
    if (!target || (is_elsewhere && !may_leave)) continue;
    const auto prospect = links.prospect(*target, now);
    const int doubt = prospect.is_overdue
                          ? NodeHealth::doubt_most
                          : health.doubt(owner, node->liveness, prospect.is_usable, now);
    const bool was_asked = std::ranges::find(call.asked, owner) != call.asked.end();
    // Only a retry avoids a lost link. New calls open it again, and so return to their own site.
    const bool is_spent = was_asked || (call.last_error && prospect.is_lost) ||
                          !prospect.is_usable || doubt == NodeHealth::doubt_most;
    // All calls prefer the same other site, so that local reads see the client's own writes.
    const int distance = is_elsewhere ? 1 + position_of_site(*ring.epoch, owner) : 0;
    const int by_site = options.may_leave_site ? (is_spent ? INT_MAX : distance) : 0;
    // A slow owner gets its turn when the others have had theirs.
    const bool is_put_off = node->is_slow && (was_asked || call.asked.size() + 1 < owners.size());
    const std::tuple rank{by_site,   doubt == NodeHealth::doubt_most, is_put_off, doubt,
                          was_asked, is_in_order ? i : prospect.load};
    if (best && rank >= best_rank) continue;
    best = target;
    best_rank = rank;
  }
  const bool is_hopeless = !best || std::get<1>(best_rank);
  if (!is_hopeless || !bucket.sloppy || call.has_precheck()) return best;
  // A fallback cannot serve a session, but it may have the version that `at_least` names.
  const auto* get = std::get_if<GetCall>(&call.request);
  if (get != nullptr ? static_cast<bool>(get->options.session) : has_floors(call)) return best;
  const auto fallback = fallback_of(partition);
  return fallback ? fallback : best;
}

std::optional<Target> TargetChoice::fallback_of(PartitionId partition) const {
  const auto owners = ring.epoch->owners(partition);
  for (const NodeId id : ring.epoch->preference_list(partition, 2 * owners.size())) {
    const Ring::Node* node = ring.node(id);
    const auto target = node == nullptr ? std::nullopt : node->target(partition);
    if (!target || std::ranges::find(owners, id) != owners.end()) continue;
    if (is_far(id) && !options.may_leave_site) continue;
    const int doubt = health.doubt(id, node->liveness, links.prospect(*target, now).is_usable, now);
    if (doubt < NodeHealth::doubt_most) return target;
  }
  return std::nullopt;
}

bool TargetChoice::is_far(NodeId node) const {
  if (options.site.empty() || ring.epoch->new_sites().empty()) return false;
  const Member* member = ring.epoch->member(node);
  return member != nullptr && member->site != options.site;
}

std::string TargetChoice::other_site_of(NodeId node) const {
  return is_far(node) ? ring.epoch->member(node)->site : std::string();
}

}  // namespace coterie::client
