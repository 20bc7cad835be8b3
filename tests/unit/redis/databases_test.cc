#include "redis_formats/databases.h"

#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "redis_formats/error_words.h"
#include "redis_formats/records.h"
#include "ring/bucket_entries.h"
#include "ring/bucket_kinds.h"
#include "ring/succession.h"
#include "ring/transition/entries.h"
#include "tests/unit/ring/epoch_samples.h"

namespace coterie::redis::databases_test {
namespace {

using Names = std::vector<std::string>;
constexpr auto tags = KeyLayout::tags;
constexpr auto atomic = KeyLayout::atomic;
constexpr BucketId a{1};
constexpr BucketId b{2};

/// The linearizable buckets "a" and "b", without Redis settings.
EpochContents two_buckets() {
  EpochContents contents = first_epoch(epoch_samples::birth_of(3))->contents();
  contents.buckets = {{.id = a, .name = "a", .kind = BucketKind::linearizable},
                      {.id = b, .name = "b", .kind = BucketKind::linearizable}};
  return contents;
}

NodeFile file(Names databases, Names atomic_ones = {}) {
  return {.settings = {.databases = std::move(databases),
                       .atomic = std::move(atomic_ones),
                       .states_databases = true},
          .nodes = {NodeId{.high = 0xabcdef12ULL << 32, .low = 1}}};
}

/// Answers all probes from `stored`, and describes the choices, as in "a=0 tags, b refused".
std::string chosen(const std::vector<NodeFile>& files, const std::set<Probe>& stored,
                   const EpochContents& contents = two_buckets()) {
  Findings findings;
  for (;;) {
    const auto choices = choose_databases(contents.buckets, files, findings);
    const auto open = std::ranges::find(choices, Choice::State::needs_probe, &Choice::state);
    if (open != choices.end()) {
      REQUIRE(findings.emplace(open->probe, stored.contains(open->probe)).second);
      continue;
    }
    std::string out;
    for (const Choice& choice : choices) {
      out += (out.empty() ? "" : ", ") + std::string(choice.bucket == a ? "a" : "b");
      const bool is_made = choice.state == Choice::State::made;
      CHECK((is_made || choice.dispute.contains("cluster-admin bucket set")));
      out += is_made ? "=" + std::to_string(choice.number) + " " + Bytes(name_of(choice.layout))
                     : " refused";
    }
    return out;
  }
}

}  // namespace

TEST_CASE("Redis layouts: keys in one layout decide, then files that agree, and nothing else") {
  const std::vector say_tags = {file({"a"})};
  const std::vector say_atomic = {file({"a"}, {"a"})};
  const std::vector differ = {file({"a"}), file({"a"}, {"a"})};
  for (const auto& files : {say_tags, say_atomic, differ}) {
    CHECK(chosen(files, {{a, tags}}) == "a=0 tags");
    CHECK(chosen(files, {{a, atomic}}) == "a=0 atomic");
  }
  for (const auto& stored : {std::set<Probe>(), std::set<Probe>{{a, tags}, {a, atomic}}}) {
    CHECK(chosen(say_tags, stored) == "a=0 tags");
    CHECK(chosen(say_atomic, stored) == "a=0 atomic");
    CHECK(chosen(differ, stored) == "a refused");
  }
}

TEST_CASE("Redis layouts: the usual upgrade needs one read, and no scan") {
  const auto buckets = two_buckets().buckets;
  const auto plain = choose_databases(buckets, std::vector{file({"a"})}, {{{a, atomic}, false}});
  CHECK(plain.at(0).state == Choice::State::made);
  const auto whole =
      choose_databases(buckets, std::vector{file({"a"}, {"a"})}, {{{a, atomic}, true}});
  CHECK(whole.at(0).state == Choice::State::made);
}

TEST_CASE("Redis layouts: a restored bucket that no file names gets that of its keys") {
  EpochContents contents = two_buckets();
  contents.buckets[0].database_number = 4;
  CHECK(chosen({}, {}, contents) == "a=4 tags");
  CHECK(chosen({}, {{a, atomic}}, contents) == "a=4 atomic");
  CHECK(chosen({}, {{a, atomic}, {a, tags}}, contents) == "a refused");
}

TEST_CASE("Redis numbers: of several buckets for one number, only the one with keys gets it") {
  CHECK(chosen({file({"a"}), file({"a", "b"}, {"b"})}, {}) == "a=0 tags, b=1 atomic");
  const std::vector rivals = {file({"a"}), file({"b"})};
  CHECK(chosen(rivals, {{b, tags}}) == "a refused, b=0 tags");
  CHECK(chosen(rivals, {}) == "a refused, b refused");
  CHECK(chosen(rivals, {{a, atomic}, {b, tags}}) == "a refused, b refused");
  CHECK(chosen({file({"a", "b"}), file({"b", "a"})}, {{a, tags}}) == "a refused, b refused");
  CHECK(chosen({file({"a"}), file({"missing"})}, {}) == "a refused");
  CHECK(chosen({file({"a"}), file({"missing"})}, {{a, tags}}) == "a=0 tags");
}

TEST_CASE("Redis settings in the epoch hold against files, which are then named") {
  EpochContents contents = two_buckets();
  const std::vector<Choice> first = {{.bucket = a, .number = 0, .layout = tags}};
  REQUIRE(adopt_choices(contents, first));
  const std::vector<Choice> late = {{.bucket = a, .number = 1, .layout = atomic},
                                    {.bucket = b, .number = 0, .layout = tags}};
  CHECK_FALSE(adopt_choices(contents, late));
  CHECK(chosen({file({"b", "a"}, {"a"})}, {}, contents) == "");

  CHECK(contradictions(contents.buckets, std::vector{file({"a", "b"}, {"b"})}).empty());
  const auto texts = contradictions(contents.buckets, std::vector{file({"b", "a"}, {"a"})});
  REQUIRE(texts.size() == 2);
  CHECK(texts[0].starts_with(R"(redis.databases = ["b", "a"] at node abcdef12 is ignored)"));
  CHECK(texts[1].starts_with(R"(redis.atomic = ["a"] at node abcdef12 is ignored)"));
  NodeFile unstated = file({"redis"});
  unstated.settings.states_databases = false;
  CHECK(contradictions(contents.buckets, std::vector{unstated}).empty());
}

TEST_CASE("a linearizable bucket with an index does not become a database") {
  EpochContents contents = two_buckets();
  contents.buckets.at(0).indexes.push_back({.name = "by", .fields = {"f"}});
  CHECK(chosen({file({"a"})}, {}, contents) == "");
  CHECK_FALSE(
      adopt_choices(contents, std::vector<Choice>{{.bucket = a, .number = 0, .layout = tags}}));
}

TEST_CASE("Redis settings: a layout never changes, and a number belongs to one bucket") {
  EpochContents contents = two_buckets();
  const auto set = [&contents](const char* name, std::optional<KeyLayout> layout,
                               std::optional<std::uint32_t> number) {
    BucketSettings settings;
    settings.key_layout = layout;
    settings.database_number = number;
    return set_bucket(contents, name, settings).has_value();
  };
  REQUIRE(set("a", tags, 0));
  CHECK_FALSE(set("a", atomic, {}));
  CHECK_FALSE(set("b", {}, 0));
  CHECK(set("a", {}, 1));
  CHECK(set("b", {}, 0));
  CHECK_FALSE(create_bucket(contents, {.name = "c", .database_number = 5}));
  Bucket eventual{.name = "c", .resolver = Resolver::lww, .database_number = 1};
  CHECK_FALSE(create_bucket(contents, eventual));
  eventual.database_number = 5;
  CHECK(create_bucket(contents, eventual));
  CHECK_FALSE(set("c", tags, {}));

  const Epoch base = *Epoch::make(contents);
  EpochContents next = transition::following(base);
  CHECK(check_succession(base, *Epoch::make(next)));
  next.buckets[0].key_layout = atomic;
  CHECK_FALSE(check_succession(base, *Epoch::make(next)));
  next.buckets[0].database_number = 0;
  CHECK_FALSE(Epoch::make(next));
}

TEST_CASE("Redis settings: a restore keeps the layout, and the numbers that are in use") {
  EpochContents contents = two_buckets();
  contents.buckets[0].database_number = 0;
  contents.buckets[0].key_layout = tags;
  contents.buckets[1].database_number = 1;
  const Names names = {"a", "taken", "free"};
  const std::vector<std::uint32_t> numbers = {7, 1, 2};
  for (std::size_t i = 0; i < names.size(); ++i) {
    REQUIRE(create_bucket(contents, {.name = "restoring x" + std::to_string(i),
                                     .kind = BucketKind::linearizable,
                                     .key_layout = atomic,
                                     .database_number = numbers[i]}));
  }
  CHECK(bucket_of_database(contents.buckets, 2) == nullptr);
  REQUIRE(finish_restore(contents, "restoring x", names));
  const auto epoch = Epoch::make(contents);
  REQUIRE(epoch);
  CHECK(epoch->bucket("a")->key_layout == atomic);
  CHECK(epoch->bucket("a")->database_number == 0U);
  CHECK_FALSE(epoch->bucket("taken")->database_number);
  CHECK(epoch->bucket("free")->database_number == 2U);
}

TEST_CASE("Redis records: only a sort key with the hash of its name is a head") {
  const Bytes sort_key = head_key("name");
  const auto head = head_in(sort_key, "\1text");
  REQUIRE(head);
  CHECK(head->key == "name");
  CHECK(head->text == "text");
  CHECK_FALSE(head_in("kilogram of tea", "\1text"));
  CHECK(element_in(element_prefix(300) + "x")->object == 300);
  CHECK_FALSE(element_in("other"));
}

TEST_CASE("Redis errors: the words that the tools of release 0.3 recognize stay") {
  CHECK(error_words::in_doubt == "ERR the command may or may not");
  CHECK(error_words::eventual_database == "needs a linearizable bucket");
  CHECK(error_words::no_catalog == "needs a database in a linearizable bucket");
  CHECK(error_words::no_bucket == "which does not exist");
  CHECK(error_words::other_number == "which the cluster serves as database");
}

}  // namespace coterie::redis::databases_test
