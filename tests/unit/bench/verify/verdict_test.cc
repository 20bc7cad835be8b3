#include <sstream>

#include <doctest/doctest.h>

#include "bench/verify/history_file.h"
#include "bench/verify/report.h"
#include "tests/unit/bench/verify/story.h"

namespace coterie::bench::verify {
namespace {

Story rounds_of_siblings(Value rounds, bool has_final_read = true) {
  Story story(Workload::siblings);
  for (Value value = 1; value <= rounds; ++value) story.write(value, {value - 1}).read({value});
  if (has_final_read) story.then({.is_final = true, .values = {rounds}});
  return story;
}

TEST_CASE("verify: a run passes only if enough has succeeded") {
  const auto conclusion = [](const Story& story) { return judge(story.history)->conclusion; };
  CHECK(conclusion(rounds_of_siblings(10)) == Conclusion::passed);
  CHECK(conclusion(rounds_of_siblings(9)) == Conclusion::inconclusive);
  CHECK(conclusion(rounds_of_siblings(10, false)) == Conclusion::inconclusive);
  CHECK(conclusion(rounds_of_siblings(10).ends(Outcome::failed)) == Conclusion::inconclusive);
  CHECK(conclusion(rounds_of_siblings(1).read({})) == Conclusion::violated);
  Story story = rounds_of_siblings(10);
  SUBCASE("another workload has failed") {
    story.history.parts.push_back({.workload = Workload::bank, .first_error = "no luck"});
    const Verdict verdict = *judge(story.history);
    CHECK(verdict.conclusion == Conclusion::inconclusive);
    CHECK(verdict.parts[0].conclusion == Conclusion::passed);
    CHECK(verdict.doubts.at(0).starts_with("bank: only 0 reads"));
    CHECK(verdict.doubts.at(0).ends_with("no luck"));
  }
  SUBCASE("an index has answered no query") {
    story.history.parts[0].workload = Workload::indexes;
    CHECK(conclusion(story) == Conclusion::inconclusive);
  }
  SUBCASE("all ranges have failed") {
    for (int i = 0; i < 10; ++i) story.then({.action = Action::range}).ends(Outcome::failed);
    CHECK(judge(story.history)->doubts.at(0) == "siblings: no range has succeeded");
    CHECK(conclusion(story.then({.action = Action::range})) == Conclusion::passed);
  }
  SUBCASE("the workload has died early") {
    story.history.duration *= 2;
    CHECK(judge(story.history)->doubts.at(0).contains("no read has succeeded in the second half"));
    CHECK(judge(story.read({10}).history)->doubts.at(0).contains("no write"));
    CHECK(conclusion(story.write(11, {10})) == Conclusion::passed);
  }
  SUBCASE("the queries have died early") {
    story.history.parts[0].workload = Workload::indexes;
    for (int i = 0; i < 10; ++i) story.then({.action = Action::query, .values = {0}});
    story.history.duration *= 2;
    CHECK(judge(story.write(11, {10}).read({11}).history)->doubts.at(0).contains("no query"));
  }
  SUBCASE("a fault could not be caused") {
    story.history.troubles = {"no join"};
    CHECK(conclusion(story) == Conclusion::inconclusive);
  }
  SUBCASE("a node has exited") {
    story.history.exits = {{5, "node 1 has exited"}};
    CHECK(conclusion(story) == Conclusion::violated);
    CHECK(story.broken() == "exit");
  }
}

TEST_CASE("verify: a violation has only the operations that show it, and counts once for a key") {
  const Story story = rounds_of_siblings(10).read({4}).read({4});
  const Verdict verdict = *judge(story.history);
  REQUIRE(verdict.violations == 1);
  const auto& all = story.history.operations;
  CHECK(verdict.examples.at(0).operations == std::vector{&all[6], &all[8], &all[21]});
  CHECK(text_of(story.history, verdict).contains("write 5 over [4]"));
}

TEST_CASE("verify: a fault gets the longest pause that it overlaps, and idle clients make none") {
  Story story(Workload::siblings);
  story.read({}).read({}).ends(Outcome::failed).read({}).ends(Outcome::failed).read({}).read({});
  story.history.faults = {
      {.start = 35, .end = 38}, {.start = 85, .end = 95}, {.start = 21, .end = 29}};
  const Verdict verdict = *judge(story.history);
  CHECK(verdict.pauses.longest.length == 50);
  CHECK(verdict.pauses.of_faults[0].length == 45);
  CHECK(verdict.pauses.of_faults[1].length == 10);
  CHECK(verdict.pauses.of_faults[2].length == 0);
  CHECK(verdict.timeline.intervals.at(0).succeeded == 3);
  CHECK(verdict.timeline.intervals.at(0).failed == 2);
}

TEST_CASE("verify: a property counts only if a read could have broken it") {
  CHECK(Story(Workload::siblings).read({}).write(1).checked() == "");
  CHECK(Story(Workload::siblings).write(1).lasts().read({1}).checked() == "");
  CHECK(Story(Workload::siblings).write(1).read({1}).checked() == "kept");
  CHECK(Story(Workload::siblings).write(1).write(2, {1}).read({2}).checked() == "kept one_effect");
  CHECK(
      Story({.workload = Workload::staleness, .may_be_stale = true}).write(1).read({1}).checked() ==
      "");
  CHECK(Story(Workload::counters).read({0}).checked() == "");
  CHECK(Story(Workload::counters)
            .then({.action = Action::add, .value = 1, .values = {1}})
            .checked() == "one_effect");
  CHECK(Story(Workload::sessions).write(1).by(2).read({1}).checked() == "");
  CHECK(Story(Workload::sessions).write(1).read({1}).checked() == "sessions");
  CHECK(Story(Workload::linearizable).read({}).write(1).checked() == "");
  CHECK(Story(Workload::linearizable).write(1).read({1}).checked() == "linearizable");
  CHECK(Story(Workload::bank).read({0, 0, 0, 0, 0}).checked() == "");
  CHECK(
      Story(Workload::indexes).write(1).then({.action = Action::query, .values = {0}}).checked() ==
      "queries");
}

TEST_CASE("verify: the verdict names what it has checked, and what not") {
  Story story(Workload::deletes);
  story.write(1).remove_without_context().goes(Route::http_other).read({});
  story.remove_range().goes(Route::http_owner).ends(Outcome::failed);
  const Verdict verdict = *judge(story.history);
  const std::string text = text_of(story.history, verdict);
  CHECK(text.contains(
      "Checked ports: native (2), http (1), http_at_others (1). Not checked: http_at_owners."));
  CHECK(text.contains("Checked workloads: deletes (3). Not checked: siblings, "));
  CHECK(text.contains("Checked properties: delete_without_context (1). Not checked: kept, "));
  const std::string json = json_of(story.history, verdict);
  CHECK(json.contains(R"("checked":{"ports":{"native":2,"http":1,"http_at_others":1},)"
                      R"("workloads":{"deletes":3},"properties":{"delete_without_context":1}})"));
  CHECK(json.contains(R"("not_checked":{"ports":["http_at_owners"],)"));
  CHECK(json.contains(R"("requests":{"read":1,"write":1,"remove":1,"remove_without_context":1})"));
}

TEST_CASE("verify: an impossible history is refused") {
  CHECK(Story(Workload::sets).write(1).write(1).broken().contains("the same value"));
  CHECK(Story(Workload::sets).then({.part = 1}).broken().contains("impossible"));
  CHECK(Story(Workload::bank).write(1, {0, 5}).broken().contains("impossible"));
  CHECK(Story(Workload::linearizable).write(0).broken().contains("impossible"));
  CHECK(Story(Workload::siblings).remove_range().broken().contains("impossible"));
  CHECK(Story(Workload::siblings).remove_without_context().broken().contains("impossible"));
  CHECK(Story(Workload::deletes)
            .then({.action = Action::remove_range, .key = 1, .value = 1})
            .broken()
            .contains("impossible"));
  CHECK(!judge(History{}).has_value());
}

History history_with_everything() {
  Story story = rounds_of_siblings(2).write(3).is_weak().write(4).ends(Outcome::unknown);
  story.history.operations.back().error = ErrorCode::unknown_outcome;
  story.read({foreign_value}).goes(Route::http_other).reaches(Reach::all).lacks_context();
  History history = story.history;
  history.seed = ~std::uint64_t{0};
  history.parts.push_back({Workload::staleness, "<script>", true, true, "<script>", 7});
  history.faults = {{FaultKind::cut, "<script>", 1, 2, true}};
  history.exits = {{3, "<script>\n\"two lines\""}};
  history.troubles = {"<script>"};
  return history;
}

TEST_CASE("verify: a saved history is read back whole, or not at all") {
  const History history = history_with_everything();
  std::ostringstream out;
  write_history(out, history);
  const std::string text = out.str();
  const auto read = [](const std::string& bytes) {
    std::istringstream in(bytes);
    return read_history(in, "file");
  };
  CHECK((read(text).value() == history));
  for (std::size_t size = 0; size + 1 < text.size(); ++size) {
    REQUIRE(!read(text.substr(0, size)).has_value());
  }
  CHECK(read(text + "{}\n").error().message.starts_with("file:10: "));
  for (const char* wrong : {"-1", "4294967296", "0.5", "null", "\"0\""}) {
    std::string changed = text;
    changed.replace(text.find("\"key\":0") + 6, 1, wrong);
    CHECK(read(changed).error().message.starts_with("file:2: "));
  }
}

TEST_CASE("verify: a history of release 0.4 is read") {
  std::istringstream in(
      R"({"format":1,"seed":1,"duration_us":9,"operations":1,"troubles":[],"exits":[],)"
      R"("parts":[{"workload":"siblings","variant":"","last_write_wins":false,)"
      R"("may_be_stale":false,"first_error":""}],)"
      R"("faults":[{"kind":"cut","nodes":"node 1","start_us":1,"end_us":2}]})"
      "\n"
      R"({"part":0,"client":0,"key":0,"action":"range","start_us":0,"end_us":0,"value":0,)"
      R"("argument":0,"values":[],"outcome":"ok"})");
  const History history = read_history(in, "file").value();
  CHECK((history.operations.at(0) == Operation{.action = Action::range}));
  CHECK(!history.faults.at(0).is_aimed);
}

TEST_CASE("verify: the page escapes every text of a history") {
  const History history = history_with_everything();
  const std::string page = html_of(history, *judge(history));
  CHECK(page.contains("&lt;script&gt;"));
  CHECK(!page.contains("<script"));
}

}  // namespace
}  // namespace coterie::bench::verify
