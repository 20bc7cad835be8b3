#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "node/accounts/visitor.h"
#include "node/common/account_modes.h"
#include "node/common/shared_settings.h"
#include "ring/birth.h"
#include "tests/unit/accounts/bench.h"

namespace coterie::accounts::test {
namespace {

SharedSettings settings_with_mode(const std::string& mode) {
  return {.values = {{"accounts.mode", '"' + mode + '"'}}, .redis = {}};
}

/// Returns a view whose members have these modes. "down" stands for a member that was never heard,
/// and "new" for one whose settings are being fetched.
RingView view_with_modes(const std::vector<std::string>& modes) {
  BirthInput input{.cluster = {.high = 3, .low = 4},
                   .hash_seed = 5,
                   .partitions = 16,
                   .replicas = 1,
                   .members = {},
                   .buckets = {{.id = {}, .name = "default", .r = 1, .w = 1}}};
  RingView view;
  for (const std::string& mode : modes) {
    const NodeId id{.high = 1, .low = view.peers.size() + 1};
    input.members.push_back({.id = id, .address = "127.0.0.1:" + std::to_string(id.low)});
    PeerView& peer = view.peers.emplace_back();
    peer.node = id;
    if (mode == "down") continue;
    peer.liveness = wire::Liveness::alive;
    peer.meta.settings_hash = 1;
    if (mode != "new") peer.settings = std::make_shared<SharedSettings>(settings_with_mode(mode));
  }
  view.epoch = std::make_shared<const Epoch>(first_epoch(std::move(input)).value());
  return view;
}

/// Returns what the first member sees.
AccountModes modes_at_first(const std::vector<std::string>& modes) {
  const RingView view = view_with_modes(modes);
  return account_modes(view, view.peers.front().node);
}

TEST_CASE("a node requires accounts when most members do") {
  CHECK(modes_at_first({"off", "required", "required"}).must_require(false));
  CHECK(modes_at_first({"off", "required", "required", "required", "down"}).must_require(false));
  for (const char* last : {"optional", "down", "new"}) {
    CHECK_FALSE(modes_at_first({"off", "required", last}).must_require(false));
  }
  CHECK_FALSE(modes_at_first({"off", "required"}).must_require(false));
}

TEST_CASE("a node without data requires accounts when any member does") {
  CHECK(modes_at_first({"off", "required", "optional"}).must_require(true));
  CHECK(modes_at_first({"off", "required", "down"}).must_require(true));
  CHECK_FALSE(modes_at_first({"off", "optional", "down"}).must_require(true));
  CHECK_FALSE(modes_at_first({"off"}).must_require(true));
}

TEST_CASE("a node stops requiring accounts only when it knows that no member does") {
  CHECK(modes_at_first({"off"}).may_open());
  CHECK(modes_at_first({"optional", "optional", "off"}).may_open());
  for (const char* last : {"required", "down", "new"}) {
    CHECK_FALSE(modes_at_first({"optional", "optional", last}).may_open());
  }
}

TEST_CASE("a newcomer must require accounts if any member does") {
  const auto may_join = [](const std::vector<std::string>& modes, const Bytes& settings) {
    return check_newcomer_accounts(view_with_modes(modes), settings, "host:1").has_value();
  };
  const auto with = [](const char* mode) { return encode_settings(settings_with_mode(mode)); };
  CHECK(may_join({"required", "required"}, with("required")));
  CHECK(may_join({"optional", "off"}, with("off")));
  CHECK(may_join({"off", "down"}, ""));
  for (const Bytes& settings : {with("off"), with("optional"), Bytes()}) {
    CHECK_FALSE(may_join({"optional", "required"}, settings));
  }
}

TEST_CASE("an open connection follows the mode") {
  Bench bench;
  Visitor visitor(bench.accounts, {}, "");
  for (const auto mode : {AccountsMode::optional, AccountsMode::required, AccountsMode::off}) {
    bench.accounts.set_mode(mode);
    (void)visitor.refresh();
    CHECK((visitor.user() == nullptr) == (mode == AccountsMode::required));
  }
}

}  // namespace
}  // namespace coterie::accounts::test
