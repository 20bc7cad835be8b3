#include "node/ports/admin/health/sites.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/wire/feature_bits.h"
#include "node/ports/admin/api/changes_admin.h"
#include "node/ports/admin/api/documents.h"
#include "node/ports/admin/metrics/metrics.h"
#include "tests/unit/admin/samples.h"
#include "tools/cluster_admin/commands/removal.h"
#include "tools/cluster_admin/doctor/examination.h"
#include "tools/cluster_admin/views/views.h"

namespace coterie::admin::sites_test {
namespace {

using admin_samples::node_id;
using admin_samples::status_with_sites;
using Codes = std::vector<std::string>;
using std::chrono::seconds;

constexpr WallTime noon{std::chrono::milliseconds(1700000000000)};

Verdict at_noon(const NodeStatus& status) {
  Facts facts = facts_of(status);
  facts.now = noon;
  return judge(facts);
}

Codes codes(const Verdict& verdict) {
  Codes out;
  for (const Problem& problem : verdict.problems) out.push_back(problem.code);
  return out;
}

void lose(NodeStatus& status, std::initializer_list<std::uint64_t> numbers) {
  for (const auto each : numbers) admin_samples::see(status, each, wire::Liveness::dead);
}

void announce(NodeStatus& status, std::uint64_t member, seconds age) {
  auto view = std::make_shared<RingView>(*status.view);
  view->peers.at(member - 1).meta.unconfirmed_since = noon - age;
  status.view = std::move(view);
}

std::string status_text(const NodeStatus& status) {
  return status_document(status, at_noon(status), noon);
}

}  // namespace

TEST_CASE("sites: a cluster with fewer than two sites shows nothing about them") {
  for (const auto& status : {admin_samples::status_of(), status_with_sites({"east"})}) {
    CHECK(at_noon(status).sites.empty());
    CHECK(!status_text(status).contains("at_risk"));
    CHECK(!admin_tool::status_view(status_text(status), false)->text.contains("at risk"));
    CHECK(!metrics_text(status, at_noon(status)).contains("coterie_site_"));
  }
}

TEST_CASE("sites: whether a site may fail depends on the buckets, and on the nodes that are down") {
  const auto first = [](const NodeStatus& of) { return at_noon(of).sites.at(0); };
  CHECK(first(status_with_sites({"a", "b"}, SiteQuorum::local)).may_fail);
  CHECK(!first(status_with_sites({"a", "b"}, SiteQuorum::each)).may_fail);
  CHECK(!first(status_with_sites({"a", "b"})).may_fail);
  CHECK(first(status_with_sites({"a", "b"})).local_quorums_survive);

  auto status = status_with_sites({"a", "b", "c"});
  CHECK(first(status).voters_survive);
  lose(status, {4});
  CHECK(first(status).may_fail);
  CHECK(first(status).local_quorums_survive);
  admin_samples::refill(status, 5);
  CHECK(!first(status).may_fail);
  CHECK(!first(status).local_quorums_survive);
  CHECK(at_noon(status).sites.at(1).may_fail);
  lose(status, {5, 6});
  CHECK(!first(status).voters_survive);
}

TEST_CASE("sites: a site that is away is one problem, and a warning while local buckets go on") {
  auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
  lose(status, {4, 5, 6});
  CHECK(codes(at_noon(status)) == Codes{"site_away"});
  CHECK(at_noon(status).level == Level::degraded);
  CHECK(at_noon(status).text.contains("site west is away"));
  CHECK(at_noon(status).text.contains("local requests go on"));
  CHECK(!at_noon(status).sites.at(0).may_fail);
  lose(status, {2});
  CHECK(at_noon(status).level == Level::degraded);
  lose(status, {3});
  CHECK(at_noon(status).level == Level::critical);

  status = status_with_sites({"east", "west"});
  lose(status, {4, 5, 6});
  CHECK(codes(at_noon(status)) == Codes{"site_away"});
  CHECK(at_noon(status).level == Level::critical);
}

TEST_CASE("sites: a site without its majority is critical only for its own nodes") {
  auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
  lose(status, {4, 5});
  CHECK(at_noon(status).level == Level::degraded);
  CHECK(at_noon(status).text.contains("site west lacks a majority"));
  status.node = node_id(6);
  CHECK(at_noon(status).level == Level::critical);
}

TEST_CASE("sites: the warning names the requests that are refused now") {
  auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
  EpochContents contents = status.view->epoch->contents();
  contents.buckets.push_back({.id = BucketId{2}, .name = "numbers", .r = 4, .w = 4});
  auto view = std::make_shared<RingView>(*status.view);
  view->epoch = std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
  status.view = std::move(view);
  lose(status, {4, 5});
  CHECK(at_noon(status).text.contains("requests that need `each` are refused"));
  lose(status, {2});
  CHECK(at_noon(status).text.contains("a majority of all copies or `each` are refused"));
}

TEST_CASE("sites: a site is away if this node cannot reach it, although gossip does") {
  auto status = status_with_sites({"east", "west"});
  status.shards[0].unreached = {{node_id(2)}, {node_id(4)}};
  CHECK(codes(at_noon(status)) == Codes{"node_cut_off"});
  CHECK(why_needed(status, node_id(1)).empty());
  status.shards[1].unreached = {{node_id(5)}};
  CHECK(why_needed(status, node_id(1)).contains("would have no quorum"));
  status.shards[1].unreached = {{node_id(5)}, {node_id(6)}};
  CHECK(codes(at_noon(status)) == Codes{"site_away"});
  CHECK(at_noon(status).level == Level::critical);
  CHECK(at_noon(status).availability.without_quorum == 64);
}

TEST_CASE("sites: a node beyond a cut link may still be needed in its own site") {
  auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
  status.shards[0].unreached = {{node_id(5)}, {node_id(6)}};
  CHECK(why_needed(status, node_id(5)).empty());
  lose(status, {4});
  CHECK(why_needed(status, node_id(5)).contains("would have no quorum"));
  status.shards[0].unreached = {{node_id(5)}};
  CHECK(why_needed(status, node_id(5)).contains("would have no quorum"));

  // Site a is cut off and node 9 is dead. The five nodes left are just a majority of nine.
  status = status_with_sites({"a", "b", "c"});
  lose(status, {9});
  for (std::uint64_t far = 4; far <= 8; ++far) status.shards[0].unreached.push_back({node_id(far)});
  CHECK(why_needed(status, node_id(5)).contains("would have no quorum"));
}

TEST_CASE("sites: a third site counts on both sides of a cut link") {
  // The link between a and b is cut, and node 6 is dead. Sites b and c have five of nine copies.
  auto status = status_with_sites({"a", "b", "c"});
  status.shards[0].unreached = {{node_id(4)}, {node_id(5)}, {node_id(6)}};
  CHECK(why_needed(status, node_id(5)).empty());
  lose(status, {6});
  CHECK(why_needed(status, node_id(5)).contains("would have no quorum"));
  CHECK(why_needed(status, node_id(7)).contains("would have no quorum"));
  CHECK(why_needed(status, node_id(2)).empty());

  // The asked node is in the third site, and hears of a cut between b and c by gossip.
  status = status_with_sites({"a", "b", "c"});
  lose(status, {6});
  CHECK(why_needed(status, node_id(2)).empty());
  auto view = std::make_shared<RingView>(*status.view);
  for (std::size_t i = 3; i < 9; ++i) view->peers.at(i).meta.unreached = {{node_id(i < 6 ? 7 : 4)}};
  status.view = std::move(view);
  CHECK(why_needed(status, node_id(2)).contains("would have no quorum"));
  CHECK(why_needed(status, node_id(5)).contains("would have no quorum"));
  CHECK(why_needed(status, node_id(7)).empty());
}

TEST_CASE("sites: the seconds at risk are unknown while copies are unchecked or lack data") {
  auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
  const auto view = std::make_shared<RingView>(*status.view);
  status.view = view;
  const auto unknown = [&status] {
    Codes out;
    const Verdict verdict = at_noon(status);
    for (const SiteHealth& site : verdict.sites) {
      if (!site.is_at_risk_complete) out.push_back(site.name);
    }
    return out;
  };
  const auto gossip = [&view](RiskGaps gaps) {
    MemberMeta& meta = view->peers.at(3).meta;
    meta.features = wire::own_features;
    meta.risk_gaps = gaps;
    meta = decode_meta(encode_meta(meta)).value();
    CHECK_FALSE(meta.unconfirmed_since);
  };
  const auto does_doctor_say_so = [&status] {
    const auto cluster = admin_tool::doctor::examine({.status = status_text(status)}).value();
    return std::ranges::any_of(cluster.unchecked, [](const std::string& line) {
      return line.contains("writes at risk of site west");
    });
  };
  view->peers.at(3).meta.features = 2 * wire::sites_feature - 1;  // version 0.2
  CHECK(unknown() == Codes{"east", "west"});
  CHECK(does_doctor_say_so());
  gossip({});
  CHECK(unknown().empty());
  CHECK_FALSE(does_doctor_say_so());
  status.shards[1].are_owners_new = true;
  CHECK(unknown() == Codes{"east", "west"});
  status.shards[1].are_owners_new = false;
  gossip({.has_lost_data = true});
  CHECK(unknown() == Codes{"east", "west"});
  gossip({.has_unchecked = true});
  CHECK(unknown() == Codes{"west"});
  CHECK(metrics_text(status, at_noon(status)).contains("at_risk_complete{site=\"west\"} 0\n"));
  CHECK(admin_tool::status_view(status_text(status), false)->text.contains("known again when"));
  lose(status, {4, 5, 6});
  const auto removal = admin_tool::removal_text(
      status_text(status), ring_document(status, std::nullopt), to_hex(node_id(4)));
  CHECK(removal.value().contains("it is unknown how many"));
}

TEST_CASE("sites: a broken link inside another site is not taken for a cut") {
  auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
  status.shards[0].unreached = {{node_id(4)}};
  Facts facts = facts_of(status);
  facts.broken_links = {{node_id(1), node_id(4), "10.0.0.4:7401", true}};
  CHECK(codes(judge(facts)) == Codes{"node_cut_off"});
  facts.broken_links.push_back({node_id(5), node_id(4), "10.0.0.4:7401", true});
  CHECK(std::ranges::count(codes(judge(facts)), "link_broken") == 1);
}

TEST_CASE("sites: while a site is away, the majority of the other one still rests on its nodes") {
  const auto epoch = status_with_sites({"east", "west"}, SiteQuorum::local).view->epoch;
  CHECK(resting_on(*epoch, {node_id(1), node_id(2), node_id(3)}, {}, node_id(1)).empty());
  CHECK(resting_on(*epoch, {node_id(1), node_id(2)}, {}, node_id(1)).size() == 64);
}

TEST_CASE("sites: the seconds at risk leave out dead nodes, and the error of this node's clock") {
  auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
  announce(status, 4, seconds(900));
  announce(status, 5, seconds(7));
  lose(status, {4});
  CHECK(at_noon(status).sites.at(1).at_risk == seconds(7));
  CHECK_FALSE(at_noon(status).sites.at(1).is_at_risk_complete);
  status.clock.clamped_by = seconds(-300);
  CHECK(at_noon(status).sites.at(1).at_risk == seconds(307));

  CHECK(at_noon(status).sites.at(0).is_at_risk_complete);
  admin_samples::refill(status, 2);
  CHECK_FALSE(at_noon(status).sites.at(0).is_at_risk_complete);
}

TEST_CASE("sites: the seconds at risk are unknown while a node of another site starts") {
  auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
  CHECK(at_noon(status).sites.at(0).is_at_risk_complete);
  admin_samples::refill(status, 4);
  CHECK_FALSE(at_noon(status).sites.at(0).is_at_risk_complete);
}

TEST_CASE("sites: a bad disk is shown, and makes the writes at risk of its site unknown") {
  const auto with_disks = [](const DiskTrouble& disks) {
    auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
    auto view = std::make_shared<RingView>(*status.view);
    view->peers.at(3).meta.disks = disks;
    status.view = std::move(view);
    return status_text(status);
  };
  for (const DiskTrouble& disks : {DiskTrouble{.failed = 1}, DiskTrouble{.hung = 1}}) {
    const std::string text = with_disks(disks);
    const auto sites = nlohmann::json::parse(text).at("cluster").at("sites");
    CHECK(sites.at(0).at("at_risk_is_complete") == true);
    CHECK(sites.at(1).at("at_risk_is_complete") == false);
    CHECK(sites.at(1).at("nodes_alive") == 3);
    CHECK(sites.at(1).value("nodes_with_bad_disk", 0) == 1);
    const std::string shown = admin_tool::status_view(text, false).value().text;
    CHECK(shown.contains("3/3, 1 with a bad disk"));
    CHECK(shown.contains(" unknown\n"));
  }
  const auto full = nlohmann::json::parse(with_disks({.full = 1}));
  CHECK(full.at("cluster").at("sites").at(1).at("at_risk_is_complete") == true);
}

TEST_CASE("sites: the oldest unconfirmed write of a site gives its seconds at risk") {
  auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
  announce(status, 1, seconds(-5));  // This node's clock is ahead.
  announce(status, 4, seconds(7));
  announce(status, 5, seconds(60));
  CHECK(at_noon(status).sites.at(0).at_risk == seconds(0));
  CHECK(at_noon(status).sites.at(1).at_risk == seconds(60));
  CHECK(at_noon(status).level == Level::ok);
  announce(status, 6, seconds(61));
  CHECK(codes(at_noon(status)) == Codes{"writes_at_risk"});

  status.shards[1].wall = noon;
  status.shards[1].unconfirmed_since = noon - std::chrono::milliseconds(1500);
  const std::string metrics = metrics_text(status, at_noon(status));
  CHECK(metrics.contains("coterie_site_at_risk_seconds{site=\"west\"} 61\n"));
  CHECK(metrics.contains("coterie_unconfirmed_seconds{shard=\"1\"} 1.5\n"));
}

TEST_CASE("sites: the writes of a site that is away are known only in part") {
  auto status = status_with_sites({"east", "west"}, SiteQuorum::local);
  lose(status, {4, 5, 6});
  const auto shown = [&status] {
    return admin_tool::status_view(status_text(status), false).value().text;
  };
  const auto removal = [&status] {
    return admin_tool::removal_text(status_text(status), ring_document(status, std::nullopt),
                                    to_hex(node_id(4)))
        .value();
  };
  CHECK(shown().contains(" unknown\n"));
  CHECK(removal().contains("Site west has announced no write"));

  auto view = std::make_shared<RingView>(*status.view);
  view->peers.at(5).meta = {};
  status.view = std::move(view);
  CHECK(removal().contains("no longer known"));

  announce(status, 5, seconds(90));
  CHECK(codes(at_noon(status)) == Codes{"site_away"});
  CHECK(shown().contains(" at least 90 s\n"));
  CHECK(removal().contains("at least the last 90 s"));
  const auto document = nlohmann::json::parse(status_text(status));
  const auto& west = document.at("cluster").at("sites").at(1);
  CHECK(west.at("nodes_alive") == 0);
  CHECK(west.at("seconds_at_risk") == 90);
  CHECK(west.at("at_risk_is_complete") == false);
}

}  // namespace coterie::admin::sites_test
