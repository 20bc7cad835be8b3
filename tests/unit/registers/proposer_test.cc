#include "node/registers/proposer.h"

#include <doctest/doctest.h>

#include <utility>

#include "redis_formats/record_roles.h"

namespace coterie::registers::proposer_test {
namespace {

constexpr ConfigurationNumber configuration{1};

int runs = 0;

/// Appends its arguments to the register's only record.
const Function append{.name = "append",
                      .run = [](Draft& draft, BytesView arguments) -> Result<Bytes> {
                        ++runs;
                        Bytes value(draft.get("").value_or(RegisterEntry{}).value);
                        draft.put("", value.append(arguments), 0);
                        return Bytes();
                      },
                      .only_reads = nullptr};

Call appending(RequestNumber request, Bytes text) {
  return {
      .request = request, .function = &append, .arguments = std::move(text), .id = {request, 1}};
}

/// A proposer that has no copy of the register, and has asked three owners for promises.
struct Preparing {
  Preparing() {
    runs = 0;
    proposer.add(appending(1, "a"));
    proposer.add(appending(2, "b"));
    begin();
  }
  void begin() {
    const Orders orders = proposer.begin(
        {.configuration = configuration, .groups = {.old_owners = 7}, .name = RunId{1}});
    REQUIRE(orders.ask == Orders::Ask::prepare);
    ballot = orders.ballot;
  }
  /// Brings two promises, the second one with `theirs`. Returns the value that is then proposed.
  Bytes proposed_after(Register theirs) {
    theirs.promised = ballot;
    REQUIRE(proposer.on_promise(0, encode_register("key", {.promised = ballot})).ask ==
            Orders::Ask::nothing);
    const Orders orders = proposer.on_promise(1, encode_register("key", theirs));
    REQUIRE(orders.ask == Orders::Ask::accept);
    const Register proposed = decode_register("key", orders.record).value();
    CHECK(proposed.accepted == ballot);
    return Bytes(proposed.entries.at(0).value);
  }

  Proposer proposer{redis::record_roles, "key"};
  Ballot ballot;
};

}  // namespace

TEST_CASE_FIXTURE(Preparing, "calls run once if the promises show the contents of the own copy") {
  CHECK(proposed_after({}) == "ab");
  CHECK(runs == 2);
  CHECK(proposer.on_accepted(0).answers.empty());
  CHECK(proposer.on_accepted(1).answers.size() == 2);
}

TEST_CASE_FIXTURE(Preparing, "calls run again if a promise shows other contents") {
  CHECK(proposed_after({.accepted = {{0}, 5, RunId{2}}, .entries = {{.value = "x"}}}) == "xab");
}

TEST_CASE_FIXTURE(Preparing, "a call that is dropped before the promises come is not proposed") {
  CHECK_FALSE(proposer.drop(1));
  CHECK(proposed_after({}) == "b");
}

TEST_CASE_FIXTURE(Preparing, "the fingerprint shows whether the calls will run again") {
  Proposer other = proposer;
  other.calls().on_rpc({.kind = Rpc::Kind::unlock}, BytesView(), 0);
  CHECK(other.fingerprint() != proposer.fingerprint());
}

TEST_CASE_FIXTURE(Preparing, "calls run again after any other event that concerns them") {
  SUBCASE("a further call") {
    proposer.add(appending(3, "c"));
  }
  SUBCASE("a timer") {
    proposer.calls().look_again();
  }
  SUBCASE("the answer to an RPC") {
    proposer.calls().on_rpc({.kind = Rpc::Kind::unlock}, BytesView(), 0);
  }
  SUBCASE("a new attempt") {
    CHECK(proposer.give_up().ask == Orders::Ask::rest);
    begin();
  }
  CHECK(proposed_after({}) == "ab");
  CHECK(runs == 4);
}

}  // namespace coterie::registers::proposer_test
