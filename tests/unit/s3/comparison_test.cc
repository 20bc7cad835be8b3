#include <doctest/doctest.h>

#include <string>

#include "tests/unit/s3/paper_bucket.h"
#include "tools/backup/s3_comparison.h"

namespace coterie::s3::comparison_test {
namespace {

using backup::S3Comparison;
using Risk = backup::ProtectionChange::Risk;
using Scope = S3Comparison::Scope;

constexpr std::uint64_t today_ms = 20'000 * ms_a_day;
constexpr AccessBlock whole_block{true, true, true, true};

struct Administered : PaperBucket {
  Administered() {
    asker = {.sender = {"root", {{Role::admin, ""}}},
             .confirmed_ms = UINT64_MAX,
             .known = Known::format_2};
    must(SetAccessBlock{});
  }
  template <class Call>
  void must(const Call& call) {
    REQUIRE((*this)(call).has_value());
  }
  void store(const std::string& name, const Attributes& attributes = {}) {
    must(Commit{.name = name, .object = {.is_inline = true, .attributes = attributes}});
  }
  void lock() {
    must(SetVersioning{});
    must(SetLocking{});
  }
  template <class Visit>
  void each_record(const Visit& visit) {
    stored.round([&](Draft& draft) {
      for (std::size_t i = 0; i < draft.size(); ++i) visit(draft.at(i).sort_key, draft.at(i).value);
    });
  }
};

/// A present bucket, and its state in a backup.
struct TwoStates {
  S3Comparison present(Scope scope = Scope::whole_store) {
    S3Comparison out(scope, now_ms);
    bucket.each_record([&](BytesView key, BytesView value) {
      const bool is_object = key.starts_with('o') || key.starts_with('v');
      if (!is_object || out.needs_objects("b")) REQUIRE(out.add_present("b", key, value));
    });
    return out;
  }
  /// Returns the texts of the changes that have this risk.
  std::string said(Risk risk, Scope scope = Scope::whole_store) {
    S3Comparison comparison = present(scope);
    saved.each_record(
        [&](BytesView key, BytesView value) { REQUIRE(comparison.add_backup("b", key, value)); });
    std::string out;
    for (const auto& change : comparison.changes(true)) {
      if (change.risk == risk) out += change.text;
    }
    return out;
  }

  Administered bucket;
  Administered saved;
  std::uint64_t now_ms = today_ms;
};

TEST_CASE_FIXTURE(TwoStates, "a comparison finds each way in which a backup makes files public") {
  const auto opens = [this] { return said(Risk::widens_access); };
  SUBCASE("an ACL") {
    saved.must(SetPublic{true});
    CHECK(opens().contains("public ACL"));
  }
  SUBCASE("an ACL for writing") {
    bucket.must(SetPublic{true});
    saved.must(SetPublic{true, true});
    CHECK(opens().contains("read and write"));
  }
  SUBCASE("a policy") {
    saved.must(WritePolicy{"{}", {{.excepts_users = true, .names = {"*"}}}});
    CHECK(opens().contains("public policy"));
  }
  SUBCASE("a wider policy") {
    bucket.must(WritePolicy{"{}", {{.excepts_users = true, .names = {"logo"}}}});
    saved.must(WritePolicy{"{}", {{.excepts_users = true, .names = {"*"}}}});
    CHECK(opens().contains("public policy"));
  }
  SUBCASE("a public object") {
    saved.store("a\n", {.visibility = Visibility::shown});
    CHECK(opens().contains("1 public object that anybody can read, such as \"a?\""));
  }
  SUBCASE("an object that has become private in a public bucket") {
    for (Administered* each : {&bucket, &saved}) each->must(SetPublic{true});
    saved.store("a");
    bucket.store("a", {.visibility = Visibility::hidden});
    CHECK(opens().contains("1 public object"));
  }
  CHECK(said(Risk::widens_access, Scope::one_bucket) == opens());
  // One bucket keeps its block, but the whole store does not.
  bucket.must(SetAccessBlock{whole_block});
  CHECK(said(Risk::widens_access, Scope::one_bucket).empty());
  CHECK(!opens().empty());
  CHECK(said(Risk::none).contains("loses settings of the block"));
}

TEST_CASE("a public bucket that is missing counts as opened only in the backup's own cluster") {
  S3Comparison comparison(Scope::one_bucket, today_ms);
  REQUIRE(comparison.add_backup("b", "e", encoded(Head{.is_open = true, .is_public = true})));
  CHECK(comparison.changes(true).at(0).risk == Risk::widens_access);
  CHECK(comparison.changes(false).at(0).risk == Risk::none);
}

TEST_CASE_FIXTURE(TwoStates, "a comparison finds policies that let more users in") {
  saved.must(WritePolicy{"{}", {{.id = "Former", .users = {"ann"}}}});
  CHECK(said(Risk::widens_access).contains("allows more, by the statement \"Former\""));
  bucket.must(WritePolicy{"{}", {{.id = "1", .users = {"ann"}}, {.id = "No", .denies = true}}});
  CHECK(said(Risk::widens_access) ==
        "the S3 bucket b loses the statement \"No\" of its policy, which denies access");
}

TEST_CASE_FIXTURE(TwoStates, "a comparison names no change if the protections are the same") {
  const std::uint64_t of_nothing = S3Comparison(Scope::whole_store, now_ms).present_hash();
  CHECK(present().present_hash() == of_nothing);
  for (Administered* each : {&bucket, &saved}) {
    each->lock();
    each->store("a", {.visibility = Visibility::shown, .legal_hold = true});
    each->must(WritePolicy{"{}", {{.excepts_users = true, .names = {"logo"}}}});
  }
  CHECK(present().present_hash() != of_nothing);
  saved.store("other");
  for (const Risk risk : {Risk::none, Risk::widens_access, Risk::erases_locked})
    CHECK(said(risk).empty());
}

TEST_CASE_FIXTURE(TwoStates, "a comparison finds locked versions that a backup lacks") {
  const Retention retention{LockMode::compliance, today_ms + 5 * ms_a_day};
  for (Administered* each : {&bucket, &saved}) {
    each->lock();
    each->store("a", {.retention = retention});
  }
  bucket.store("a");  // the locked version is an old one now
  CHECK(said(Risk::erases_locked).empty());
  SUBCASE("a later version, until its retention ends") {
    bucket.store("b", {.retention = retention});
    CHECK(said(Risk::erases_locked).contains("\"b\", which has COMPLIANCE retention"));
    now_ms = retention.until_ms;
    CHECK(said(Risk::erases_locked).empty());
  }
  SUBCASE("a later legal hold") {
    for (Administered* each : {&bucket, &saved}) each->store("c");
    bucket.must(Amend{.name = "c", .legal_hold = true});
    CHECK(said(Risk::erases_locked).contains("a legal hold"));
  }
  SUBCASE("a retention that was extended") {
    bucket.must(Amend{.name = "a",
                      .conditions = {.version = bucket(List{.most = 2, .is_of_versions = true})
                                                    .value()
                                                    .entries.at(1)
                                                    .version.id()},
                      .retention = Retention{LockMode::compliance, retention.until_ms + 1}});
    CHECK(said(Risk::erases_locked).contains("1 locked version"));
  }
  SUBCASE("a bucket that the backup lacks") {
    const auto changes = present().changes(true);
    REQUIRE(changes.size() == 2);
    CHECK(changes[0].text.contains("is erased"));
    CHECK(changes[1].risk == Risk::erases_locked);
  }
}

TEST_CASE_FIXTURE(TwoStates, "a comparison names the settings that one bucket does not keep") {
  bucket.lock();
  bucket.must(WriteSetting{Setting::lifecycle, "rules", {{.days = 1}}});
  CHECK(said(Risk::none).contains("loses its object lock"));
  CHECK(said(Risk::none).contains("keeps no new versions"));
  CHECK(said(Risk::none, Scope::one_bucket) == "the S3 bucket b loses its lifecycle rules");
}

TEST_CASE_FIXTURE(TwoStates, "a comparison finds running restores, and indexes of format 2") {
  PaperRestore restore{saved, bucket, 42};
  restore.prepare();
  S3Comparison comparison = present();
  CHECK(comparison.running_restores().at("b") == 42);
  REQUIRE(restore(Step::end).has_value());
  CHECK(present().running_restores().empty());
  REQUIRE(comparison.add_backup("b", "e", encoded(Head{first_index_format, true})));
  CHECK(!comparison.needs_file_versions());
  REQUIRE(comparison.add_backup("c", "e", encoded(Head{index_format, true})));
  CHECK(comparison.needs_file_versions());
  CHECK(comparison.add_backup("d", "e", "").error().code == ErrorCode::corrupt);
}

}  // namespace
}  // namespace coterie::s3::comparison_test
