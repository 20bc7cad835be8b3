// The workload `deletes`. Each history with an error has a twin without it.

#include <cstdint>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/unit/bench/verify/story.h"

namespace coterie::bench::verify {
namespace {

/// The judge treats siblings and the members of a set alike.
Story deletes(bool is_lww, Micros clock_error = 0) {
  return Story(
      {.workload = Workload::deletes, .is_last_write_wins = is_lww, .clock_error = clock_error});
}

TEST_CASE("verify: one request has one effect") {
  for (const bool is_lww : {false, true}) {
    CAPTURE(is_lww);
    const auto slow = [is_lww] { return deletes(is_lww).write(1).lasts().read({1}); };
    const auto in_doubt = [is_lww] { return deletes(is_lww).write(1).ends(Outcome::unknown); };
    CHECK(slow().remove({1}).read({}).broken() == "");
    CHECK(slow().remove({1}).read({}).checked() == "one_effect unanswered_put");
    CHECK(slow().remove({1}).read({}).read({1}).broken() == "repeated");
    CHECK(slow().write(2, {1}).read({1}).broken().contains("repeated"));
    CHECK(slow().remove({1}).lasts().read({}).read({1}).broken() == "");
    CHECK(slow().remove({1}).ends(Outcome::unknown).read({}).read({1}).broken() == "");
    CHECK(slow().read({1, 1}).broken() == "twice");
    CHECK(in_doubt().read({}).read({1}).read({}).broken() == "");
    CHECK(in_doubt().read({1}).remove({1}).read({1}).broken() == "repeated");
    CHECK(deletes(is_lww).write(1).remove({1}).read({1}).broken() == "resurrected");
    CHECK(deletes(is_lww).write(1).remove({1}).read({}).checked() == "one_effect");
    CHECK(deletes(is_lww).write(1).ends(Outcome::failed).read({1}).broken() == "refused");
  }
}

TEST_CASE("verify: a delete of any form removes the earlier values, and no later one") {
  for (const bool is_lww : {false, true}) {
    for (const bool is_range : {false, true}) {
      CAPTURE(is_lww);
      CAPTURE(is_range);
      const auto deleted = [is_range](Story story) {
        return is_range ? story.remove_range() : story.remove_without_context();
      };
      const auto one = [is_lww] { return deletes(is_lww).write(1); };
      CHECK(one().read({}).broken() == "lost");
      CHECK(deleted(one()).read({}).broken() == "");
      CHECK(deleted(one()).read({}).checked() ==
            (is_range ? "range_delete" : "delete_without_context"));
      CHECK(deleted(one()).read({1}).broken() == (is_range ? "range" : "undeleted"));
      CHECK(deleted(one()).lasts().read({}).read({1}).broken() == "");
      CHECK(deleted(one()).ends(Outcome::unknown).read({}).read({1}).broken() == "");
      CHECK(deleted(one()).ends(Outcome::failed).read({}).broken() == "lost");
      CHECK(deleted(one().lasts()).read({1}).read({}).broken() == "");
      CHECK(deleted(one().ends(Outcome::unknown)).read({1}).broken() == "");
      CHECK(deleted(deletes(is_lww)).read({}).checked() == "");
      CHECK(deleted(deletes(is_lww)).write(1).read({}).broken() == "lost");
      CHECK(deleted(deletes(is_lww)).ends(Outcome::unknown).write(1).read({}).broken() == "");
    }
    CHECK(deletes(is_lww).write(1).write(2).lacks_context().read({2}).broken() == "");
    CHECK(deletes(is_lww).write(1).write(2).lacks_context().read({1, 2}).broken() == "resurrected");
  }
}

TEST_CASE("verify: a range delete covers the keys of its group, and no others") {
  const auto read_after_range = [](std::uint32_t key, std::vector<Value> values) {
    return deletes(false)
        .then({.action = Action::write, .key = key, .value = 1})
        .remove_range()
        .then({.key = key, .values = std::move(values)})
        .broken();
  };
  CHECK(read_after_range(keys_per_group - 1, {}) == "");
  CHECK(read_after_range(keys_per_group - 1, {1}) == "range");
  CHECK(read_after_range(keys_per_group, {}) == "lost");
  CHECK(read_after_range(keys_per_group, {1}) == "");
}

TEST_CASE("verify: a repeated delete is on as many owners as it has asked for") {
  const auto repeated = [](Reach reach) {
    return deletes(false).write(1).remove_without_context().remove_without_context().reaches(reach);
  };
  CHECK(repeated(Reach::usual).read({1}).reaches(Reach::one).broken() == "");
  CHECK(repeated(Reach::usual).read({}).reaches(Reach::one).checked() == "");
  CHECK(repeated(Reach::all).read({1}).reaches(Reach::one).broken() == "undeleted");
  CHECK(repeated(Reach::all).read({}).reaches(Reach::one).checked().ends_with("delete_quorum"));
  Story changing = repeated(Reach::all).read({1}).reaches(Reach::one);
  changing.history.faults = {{.kind = FaultKind::join, .start = 0, .end = 55}};
  CHECK(changing.broken() == "");
  changing.history.faults[0].end = 45;
  CHECK(changing.broken() == "undeleted");
  CHECK(deletes(false).write(1).remove({1}).reaches(Reach::one).read({1}).broken() == "");
  CHECK(deletes(false).write(1).reaches(Reach::one).read({}).broken() == "");
}

TEST_CASE("verify: under last write wins, a delete beats an earlier put that it has not seen") {
  const auto weak = [](bool is_lww, Micros clock_error = 0) {
    return deletes(is_lww, clock_error).write(1).reaches(Reach::one);
  };
  CHECK(weak(true).remove_without_context().read({}).checked().ends_with("later_delete_wins"));
  CHECK(weak(true).remove_without_context().read({1}).broken() == "undeleted");
  CHECK(weak(true).remove({}).read({1}).broken() == "undeleted");
  CHECK(weak(true, 9).remove_without_context().read({1}).broken() == "undeleted");
  CHECK(weak(true, 10).remove_without_context().read({1}).broken() == "");
  CHECK(weak(true).remove_range().read({1}).broken() == "");
  CHECK(weak(false).remove_without_context().read({1}).broken() == "");
  // A read shows that a put in doubt has its timestamp.
  CHECK(weak(true).ends(Outcome::unknown).read({1}).remove_without_context().read({1}).broken() ==
        "undeleted");
  CHECK(deletes(true, 10).remove_without_context().write(1).read({}).broken() == "");
  CHECK(deletes(true).write(1).write(2).read({1}).broken() == "resurrected");
  CHECK(deletes(true, 10).write(1).write(2).read({1}).broken() == "");
}

TEST_CASE("verify: a removal that the HTTP port declines may have removed the member") {
  const auto declined = [] {
    return Story(Workload::sets).write(1).remove({1}).ends(Outcome::declined);
  };
  CHECK(declined().read({}).broken() == "lost");
  CHECK(declined().goes(Route::http_other).read({1}).read({}).broken() == "");
}

}  // namespace
}  // namespace coterie::bench::verify
