#include "ring/indexes/definitions.h"

#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "base/limits/index_limits.h"
#include "ring/bucket_entries.h"
#include "ring/file_store.h"
#include "ring/succession.h"
#include "ring/transition/entries.h"
#include "tests/unit/ring/epoch_samples.h"

namespace coterie::index_definitions_test {

using Names = std::vector<std::string>;

EpochContents draft() {
  return transition::following(*first_epoch(epoch_samples::birth_of(3)));
}

const Bucket& named(const EpochContents& contents, std::string_view name) {
  const auto bucket = std::ranges::find(contents.buckets, name, &Bucket::name);
  REQUIRE(bucket != contents.buckets.end());
  return *bucket;
}

/// Returns why the index is refused, or an empty text if it is not.
std::string refusal(EpochContents& next, std::string_view bucket, const Index& added) {
  const EpochContents before = next;
  const auto done = create_index(next, bucket, added);
  if (!done) CHECK((next == before));
  return done ? "" : done.error().message;
}

TEST_CASE("an index needs a plain name, and one to four paths") {
  EpochContents next = draft();
  for (const std::string& name : Names{"", "-a", "a b", "a/b", "\xc3\xa4", std::string(65, 'a')}) {
    CHECK(refusal(next, "words", {.name = name, .fields = {"a"}}).contains("the name"));
  }
  for (const std::string& field : Names{"", ".a", "a.", "a..b", "$.a", "a[]", "a[*].b", "a\n",
                                        "\xff", std::string(129, 'a')}) {
    CHECK(refusal(next, "words", {.name = "by", .fields = {field}}).contains("field"));
  }
  for (const Names& fields :
       {Names(), Names(2, "a"), Names{".", "a"}, Names{"a", "b", "c", "d", "e"}}) {
    CHECK(refusal(next, "words", {.name = "by", .fields = fields}).contains("field"));
  }
  CHECK(refusal(next, "words", {.name = "By_4-x", .fields = {"a.b", "c d", "e", "f"}}).empty());
  CHECK(refusal(next, "words", {.name = "members", .fields = {"."}}).empty());
  CHECK(find_index(named(next, "words"), "other").error().message.contains("By_4-x, members"));
  CHECK(!drop_index(next, "words", "other"));
  CHECK(drop_index(next, "other", "members").error().code == ErrorCode::unknown_bucket);
}

TEST_CASE("linearizable Redis databases and the buckets of files have no indexes") {
  EpochContents next = draft();
  const Index by{.name = "by", .fields = {"a"}};
  const auto kind = BucketKind::linearizable;
  REQUIRE(create_bucket(next, {.name = "orders", .kind = kind, .indexes = {by}}));
  Bucket database{.name = "keys", .kind = kind};
  database.database_number = 7;
  REQUIRE(create_bucket(next, database));
  REQUIRE(create_file_store(next));
  CHECK(refusal(next, "keys", by).contains("a database number or indexes"));
  CHECK(refusal(next, file_blocks_name, by).contains("holds files"));
  CHECK(refusal(next, file_index_name, by).contains("holds files"));
  const EpochContents before = next;
  database.name = "more";
  database.database_number = 8;
  database.indexes = {by};
  CHECK(!create_bucket(next, database));
  CHECK((next == before));
  next.buckets.back().indexes = {by};
  CHECK(!Epoch::make(next));
}

TEST_CASE("an index changes only by allowing plain terms, and a bucket has few indexes") {
  EpochContents next = draft();
  REQUIRE(create_index(next, "words", {.name = "by", .fields = {"a"}}));
  Index changed = named(next, "words").indexes[0];
  const EpochContents before = next;
  CHECK(refusal(next, "words", {.name = "by", .fields = {"a"}, .has_exact_entries = true}).empty());
  CHECK((next == before));
  CHECK(refusal(next, "words", {.name = "by", .fields = {"a"}, .types = {FieldType::time}})
            .contains("already"));
  const Index lone{
      .name = "lone", .fields = {"a.b", "ab.c"}, .same_element = "a", .has_exact_entries = true};
  CHECK(refusal(next, "words", lone).contains("two fields"));
  changed.form = TermForm::hashed;
  CHECK(refusal(next, "words", changed).contains("already"));
  changed.form = TermForm::shown;
  CHECK(!refusal(next, "words", {.name = "by", .fields = {"b"}, .form = changed.form}).empty());
  CHECK(refusal(next, "words", changed).empty());
  CHECK(named(next, "words").indexes[0] == changed);
  for (std::size_t i = 1; i <= limits::indexes_a_bucket; ++i) {
    const std::string why = refusal(next, "words", {.name = std::to_string(i), .fields = {"a"}});
    CHECK(why.empty() == (i < limits::indexes_a_bucket));
  }
}

TEST_CASE("the id of an index is never used again") {
  Epoch epoch = *first_epoch(epoch_samples::birth_of(3));
  std::set<std::uint64_t> ids;
  for (int i = 0; i < 6; ++i) {
    EpochContents next = transition::following(epoch);
    for (const char* bucket : {"words", "sessions"}) {
      if (i % 2 == 1) {
        REQUIRE(drop_index(next, bucket, "by"));
        continue;
      }
      REQUIRE(create_index(next, bucket, {.name = "by", .fields = {"a"}}));
      CHECK(ids.insert(named(next, bucket).indexes.at(0).id).second);
    }
    const Epoch made = Epoch::make(next).value();
    CHECK(check_succession(epoch, made));
    epoch = made;
  }
  // Another lineage repeats the numbers of epochs.
  EpochContents other = draft();
  ++other.number.lineage;
  REQUIRE(create_index(other, "words", {.name = "by", .fields = {"a"}}));
  CHECK(!ids.contains(named(other, "words").indexes[0].id));
}

TEST_CASE("a restored bucket has the indexes of the backup and of the replaced one, with new ids") {
  EpochContents next = draft();
  REQUIRE(create_index(next, "words", {.name = "both", .fields = {"present"}}));
  REQUIRE(create_index(next, "words", {.name = "later", .fields = {"a"}}));
  const std::vector<Index> present = named(next, "words").indexes;
  next = transition::following(Epoch::make(next).value());
  const Index saved{.id = present[0].id, .name = "both", .fields = {"saved"}};
  REQUIRE(create_bucket(next, {.name = "restoring 0", .indexes = {saved}}));
  const std::string names[] = {"words"};
  REQUIRE(finish_restore(next, "restoring ", names));
  const std::vector<Index>& restored = named(next, "words").indexes;
  REQUIRE(restored.size() == 2);
  CHECK(restored[0].fields == saved.fields);
  CHECK(restored[1].name == "later");
  for (const Index& each : restored) CHECK(each.id > present[1].id);
}

}  // namespace coterie::index_definitions_test
