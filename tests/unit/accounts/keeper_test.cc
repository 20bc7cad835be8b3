#include "node/accounts/keeper.h"

#include <doctest/doctest.h>

#include "base/text/base64.h"
#include "node/registers/functions.h"
#include "redis_formats/record_roles.h"
#include "tests/unit/accounts/bench.h"

namespace coterie::accounts::test {
namespace {

struct StoreInMemory final : UserStore {
  Result<Bytes> apply(const wire::Batch& batch) override {
    if (!has_quorum) return fail(ErrorCode::unavailable, "no quorum");
    registers::Draft draft(stored.empty() ? Register{} : *decode_register("key", stored),
                           {.roles = redis::record_roles, .now = {}, .key = "key"});
    const Bytes arguments = wire::encode(batch);
    auto reply = registers::find_function("batch")->run(draft, arguments);
    draft.finish();
    if (draft.is_changed()) stored = encode_register("key", draft.close({.counter = 1}));
    return reply;
  }
  Result<void> keep_copy(BytesView table) override {
    if (is_disk_full) return fail(ErrorCode::read_only, "full");
    copy = table;
    return {};
  }
  bool has_other_members() const override { return false; }

  Bytes stored;
  Bytes copy;
  bool has_quorum = true;
  bool is_disk_full = false;
};

struct KeeperBench : Bench {
  explicit KeeperBench(UserStore& store) : keeper(accounts, store, log, {}) {
    REQUIRE(keeper.follow());
  }
  bool add(const std::string& called) {
    const auto apply = [&](UserTable& table) {
      table.users[called].name = called;
      return Result<void>();
    };
    return keeper.carry_out({.apply = apply}).has_value();
  }
  [[nodiscard]] std::size_t users() const { return accounts.table()->users.size(); }
  Keeper keeper;
};

TEST_CASE("changes of users at two nodes both last") {
  StoreInMemory store;
  KeeperBench one(store);
  KeeperBench other(store);
  CHECK(one.add("a"));
  CHECK(other.add("b"));
  CHECK(one.keeper.follow());
  CHECK(one.users() == 2);
}

TEST_CASE("users outlast a full disk, a lost quorum and a lost system bucket") {
  StoreInMemory store;
  KeeperBench node(store);
  store.is_disk_full = true;
  CHECK(node.add("a"));
  store.is_disk_full = false;
  store.has_quorum = false;
  CHECK_FALSE(node.keeper.follow());
  CHECK_FALSE(node.add("b"));
  CHECK(node.users() == 1);
  CHECK(store.copy == encode(*node.accounts.table()));
  store = {};
  CHECK(node.keeper.follow());
  CHECK(node.add("c"));
  CHECK(KeeperBench(store).users() == 2);
}

/// One of three members. They share the system bucket in `bucket`.
struct MemberStore final : UserStore {
  MemberStore(StoreInMemory& shared, std::uint64_t number) : bucket(shared), self(number) {}
  Result<Bytes> apply(const wire::Batch& batch) override { return bucket.apply(batch); }
  Result<void> keep_copy(BytesView) override {
    if (is_read_only) return fail(ErrorCode::io, "read-only file system");
    return {};
  }
  bool has_other_members() const override { return true; }
  std::vector<Member> members() const override {
    std::vector<Member> out;
    for (std::uint64_t i = 1; i <= 3; ++i) out.push_back({{.high = 1, .low = i}, i == self});
    return out;
  }

  StoreInMemory& bucket;
  std::uint64_t self;
  bool is_read_only = false;
};

TEST_CASE("a member confirms no change that its own restart would undo") {
  StoreInMemory bucket;
  MemberStore own(bucket, 1);
  MemberStore theirs(bucket, 2);
  KeeperBench first(own);
  KeeperBench second(theirs);
  const auto is_confirmed = [&] {
    for (KeeperBench* node : {&second, &first}) {
      REQUIRE(node->keeper.follow());
      node->clock.time += std::chrono::seconds(5);
      node->keeper.exchange_confirmations();
    }
    return first.accounts.unconfirmed().at(0).node.low == 3;
  };
  theirs.is_read_only = true;
  REQUIRE(first.add("a"));
  CHECK_FALSE(is_confirmed());
  CHECK(second.users() == 1);
  CHECK(second.accounts.unconfirmed().size() == 3);  // it also names itself
  theirs.is_read_only = false;
  CHECK(is_confirmed());
}

TEST_CASE("a member is unconfirmed until it has the last change of users") {
  StoreInMemory bucket;
  MemberStore stores[] = {{bucket, 1}, {bucket, 2}, {bucket, 3}};
  KeeperBench first(stores[0]);
  KeeperBench second(stores[1]);
  KeeperBench third(stores[2]);
  const auto poll = [](KeeperBench& node) {
    REQUIRE(node.keeper.follow());
    node.keeper.exchange_confirmations();
    return node.accounts.unconfirmed();
  };
  const auto poll_later = [&poll](KeeperBench& node) {
    node.clock.time += std::chrono::seconds(5);
    return poll(node);
  };
  REQUIRE(first.add("a"));
  CHECK(poll(first).empty());  // the others have had no time yet
  poll(second);
  CHECK(poll_later(first).at(0).never_confirms);
  poll(third);
  CHECK(poll(first).empty());

  REQUIRE(first.add("b"));
  poll(first);
  poll(second);
  for (KeeperBench* node : {&first, &second}) {
    const auto missing = poll_later(*node);
    REQUIRE(missing.size() == 1);
    CHECK(missing[0].node.low == 3);
    CHECK_FALSE(missing[0].never_confirms);
  }
  poll(third);
  CHECK(poll(first).empty());
}

TEST_CASE("the table of users keeps its bytes, and any damage is noticed") {
  User user{.name = "app", .grants = {{Role::write, Scope::bucket, "carts", "eu:"}}};
  const Bytes bytes = encode(UserTable{{{"app", user}}, {"redis"}});
  CHECK(to_base64(bytes) == "AQEDYXBwAQABAgEFY2FydHMDZXU6AQVyZWRpc9+yZGXOoFlQ");
  CHECK(decode_user_table(bytes).value().users.at("app") == user);
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    Bytes changed = bytes;
    changed[i] ^= 1;
    CHECK_FALSE(decode_user_table(changed));
    CHECK_FALSE(decode_user_table(bytes.substr(0, i)));
  }
  // An imported hash must not be able to ask for more memory.
  std::string& costly = user.password_hashes.emplace_back(right_hash());
  CHECK(decode_user_table(encode(UserTable{{{"app", user}}})));
  costly.insert(costly.find("m=") + 2, "9");
  CHECK_FALSE(decode_user_table(encode(UserTable{{{"app", user}}})));
}

TEST_CASE("the table of users has format 2 only while a user has an access key") {
  UserTable table{
      {{"app", {.name = "app", .access_keys = {{"ID", "secret"}}}}, {"bare", {.name = "bare"}}}};
  const Bytes sample = from_base64("AgIDYXBwAQAAAQJJRAZzZWNyZXQEYmFyZQEAAAAAfch6e4frBJs=").value();
  CHECK(encode(table) == sample);
  CHECK(decode_user_table(sample).value() == table);
  table.users.at("app").access_keys.clear();
  CHECK(encode(table).front() == 1);
}

}  // namespace
}  // namespace coterie::accounts::test
