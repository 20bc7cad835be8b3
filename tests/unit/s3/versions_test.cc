#include "node/ports/s3/index/versions.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/wire/file_index.h"
#include "ring/file_store.h"
#include "tests/unit/s3/paper_bucket.h"

namespace coterie::s3::versions_test {
namespace {

/// A bucket with versions, which an administrator uses while the clocks agree.
struct Versioned : PaperBucket {
  Versioned() {
    asker = {.sender = {"root", {{Role::admin, ""}}},
             .confirmed_ms = UINT64_MAX,
             .known = Known::format_2};
  }

  void enable() { REQUIRE((*this)(SetVersioning{}).has_value()); }
  [[nodiscard]] std::uint64_t ms_after(int count) const {
    return static_cast<std::uint64_t>((stored.now + days(count)).time_since_epoch().count());
  }
  VersionId put_locked(const std::string& name, const Attributes& attributes) {
    const Object object{.stamp = {.bytes = 1}, .upload = open(1), .attributes = attributes};
    return (*this)(Commit{.name = name, .object = object}).value().version;
  }
  Deleted remove(const std::string& name, std::optional<VersionId> id = {}, bool bypasses = false) {
    return (*this)(Delete{{{name, {.version = id, .bypasses_governance = bypasses}}}})
        .value()
        .at(0);
  }
  /// Lists all versions in pages. A version is shown as its name and size, a marker with "x", and
  /// the latest one with a star.
  std::string shown(std::uint32_t most = 100) {
    std::string out;
    for (List call{.most = most, .is_of_versions = true};;) {
      const Listing page = (*this)(call).value();
      for (const auto& each : page.entries) {
        out += each.name + (each.version.is_marker ? "x" : std::to_string(each.stamp.bytes));
        out += each.version.replaced_ms == 0 ? "* " : " ";
        call.after = each.name;
        call.after_version = each.version.id();
      }
      if (!page.has_more) return out;
    }
  }
};

/// What Amazon documents. The versions of a name have their ids and sizes, with the newest first.
/// A marker has the size 0.
struct Model {
  using Versions = std::vector<std::pair<VersionId, std::uint64_t>>;

  void erase(const std::string& name, VersionId id) {
    std::erase_if(names[name], [id](const auto& each) { return each.first == id; });
  }
  void add(const std::string& name, VersionId id, std::uint64_t bytes) {
    REQUIRE((id != null_version) == (versioning == Versioning::enabled));
    erase(name, null_version == id ? id : UINT64_MAX);
    if (bytes != 0 || versioning != Versioning::never)
      names[name].emplace(names[name].begin(), id, bytes);
  }
  [[nodiscard]] std::string shown() const {
    std::string out;
    for (const auto& [name, versions] : names) {
      for (const auto& each : versions) {
        out += name + (each.second == 0 ? "x" : std::to_string(each.second));
        out += &each == versions.data() ? "* " : " ";
      }
    }
    return out;
  }

  std::map<std::string, Versions> names;
  Versioning versioning = Versioning::never;
};

void change_at_random(Versioned& bucket, Model& model, Random& random, std::uint64_t bytes) {
  const std::string name = std::array{"a", "a/", "b"}[random.below(3)];
  const std::uint64_t choice = random.below(20);
  if (choice < 8) return model.add(name, bucket.put(name, bytes).version, bytes);
  if (choice < 12) return model.add(name, bucket.remove(name).marker.value_or(null_version), 0);
  if (choice < 14) {
    model.versioning = choice == 12 ? Versioning::enabled : Versioning::suspended;
    REQUIRE(bucket(SetVersioning{model.versioning}).has_value());
  } else if (const auto& versions = model.names[name]; !versions.empty()) {
    const auto [id, size] = versions[random.below(versions.size())];
    const auto found = bucket(Read{.name = name, .version = id});
    CHECK((found ? found->bytes : 0) == size);
    CHECK(bucket.remove(name, id).marker.has_value() == (size == 0));
    model.erase(name, id);
  }
}

}  // namespace

TEST_CASE("versions behave like their model, survive a restore, and leave nothing behind") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Versioned bucket;
    bucket.stored.page_bytes = 400;
    Model model;
    for (std::uint64_t step = 1; step <= 80; ++step) {
      change_at_random(bucket, model, random, step);
      REQUIRE(bucket.shown(static_cast<std::uint32_t>(1 + random.below(4))) == model.shown());
    }
    Versioned other;
    Model replaced;
    for (std::uint64_t step = 1; step <= 30; ++step)
      change_at_random(other, replaced, random, step);
    PaperRestore restore{bucket, other};
    restore.prepare();
    restore.repeat(Step::install);
    CHECK(other.shown() == model.shown());
    for (const auto& [name, versions] : model.names) {
      const auto found = other(Read{name});
      CHECK((found ? found->bytes : 0) == (versions.empty() ? 0 : versions.front().second));
      for (const auto& each : versions) {
        bucket.remove(name, each.first);
        other.remove(name, each.first);
      }
    }
    CHECK(other.shown().empty());
    CHECK(other.sizes().kept_bytes() == 0);
    bucket.collect();
    CHECK(bucket.is_clean());
  }
}

TEST_CASE_FIXTURE(Versioned, "a client that deletes each page of versions misses none") {
  put("a", 1);
  enable();
  for (std::uint64_t bytes = 2; bytes <= 5; ++bytes) put("a", bytes);
  REQUIRE((*this)(SetVersioning{Versioning::suspended}).has_value());
  put("a", 6);
  put("b", 7);
  for (List call{.most = 1, .is_of_versions = true};;) {
    const Listing page = (*this)(call).value();
    call.after = page.entries.at(0).name;
    call.after_version = page.entries.at(0).version.id();
    remove(call.after, call.after_version);
    if (!page.has_more) break;
  }
  CHECK(shown() == "");
}

TEST_CASE_FIXTURE(Versioned, "many versions of a name slow neither its reads nor a listing") {
  enable();
  for (int round = 0; round < 20; ++round) {
    stored.round([](Draft& draft) {
      for (int i = 0; i < 250; ++i) {
        REQUIRE(run_on(draft, Commit{.name = "a", .object = {.is_inline = true}}).has_value());
        REQUIRE(run_on(draft, Delete{{{"a" + std::to_string(draft.size()), {}}}}).has_value());
      }
    });
  }
  put("b", 1);
  REQUIRE(stored.pages.size() > 300);
  CHECK(names() == "a b ");
  CHECK(stored.loaded < 10);
  CHECK((*this)(Read{"a"}).has_value());
  CHECK(stored.loaded < 10);
}

TEST_CASE_FIXTURE(Versioned,
                  "lifecycle rules expire old versions and idle markers, but no locked one") {
  enable();
  REQUIRE((*this)(SetLocking{}).has_value());
  put_locked("held", {.legal_hold = true});
  put_locked("retained", {.retention = {LockMode::governance, ms_after(30)}});
  for (const char* name : {"held", "retained", "kept", "kept", "kept", "gone"}) put(name, 2);
  put("kept", 3);
  const std::vector<Rule> rules = {{.prefix = "kept", .old_days = 1, .kept_versions = 2},
                                   {.prefix = "gone", .days = 1, .old_days = 1},
                                   {.prefix = "held", .old_days = 1},
                                   {.prefix = "retained", .old_days = 1}};
  REQUIRE((*this)(WriteSetting{Setting::lifecycle, "rules", rules}).has_value());
  const auto after = [&](int count) {
    stored.now += days(count);
    expire();
    return shown();
  };
  CHECK(after(0) == "gone2* held2* held1 kept3* kept2 kept2 kept2 retained2* retained1 ");
  CHECK(after(2) == "gonex* gone2 held2* held1 kept3* kept2 kept2 retained2* retained1 ");
  CHECK(after(2).starts_with("gonex* held"));
  CHECK(after(0).starts_with("held"));
  asker->confirmed_ms = ms_after(0);
  CHECK(after(365).ends_with("retained1 "));  // only this node's clock has gone on
  asker->confirmed_ms = ms_after(0);
  CHECK(after(0) == "held2* held1 kept3* kept2 kept2 retained2* ");
}

TEST_CASE_FIXTURE(Versioned,
                  "a retention can only grow, unless an administrator bypasses governance") {
  CHECK((*this)(SetLocking{}).error().fault == Fault::invalid_bucket_state);
  enable();
  asker->confirmed_ms = ms_after(0);
  for (const LockMode mode : {LockMode::governance, LockMode::compliance}) {
    REQUIRE((*this)(SetLocking{{.mode = mode, .days = 10}}).has_value());
    const VersionId id = put("a", 1).version;
    const auto retain = [&](LockMode wanted, int count, bool bypasses) {
      return (*this)(Amend{.name = "a",
                           .conditions = {.bypasses_governance = bypasses},
                           .retention = Retention{wanted, ms_after(count)}})
          .has_value();
    };
    CHECK((*this)(Read{"a"}).value().object.attributes.retention.until_ms == ms_after(10));
    CHECK(remove("a", id).fault == Fault::access_denied);
    CHECK(retain(mode, 11, false));
    CHECK(!retain(mode, 10, false));
    CHECK(!retain(LockMode::none, 20, false));
    asker->sender.grants = {{Role::write, ""}};
    CHECK(remove("a", id, true).fault == Fault::access_denied);
    asker->sender.grants = {{Role::admin, ""}};
    CHECK(retain(mode, 5, true) == (mode == LockMode::governance));
    CHECK((remove("a", id, true).fault == Fault::none) == (mode == LockMode::governance));
  }
  CHECK(!(*this)(SetVersioning{Versioning::suspended}));
  Versioned backup;
  CHECK(PaperRestore{backup, *this}(Step::begin).error().message.contains("object lock"));
  asker->confirmed_ms = 0;
  CHECK((*this)(Commit{.name = "b", .object = {.is_inline = true}}).error().fault ==
        Fault::service_unavailable);
}

TEST_CASE_FIXTURE(Versioned,
                  "a size limit counts old versions and parts, and lets objects shrink") {
  stored.round([](Draft& draft) {
    REQUIRE(index_function().run(draft, encoded(100, Bytes(1, file_limit_mark))).has_value());
  });
  const auto fits = [&](std::uint64_t bytes) {
    return (*this)(Commit{.name = "a", .object = {.stamp = {.bytes = bytes}, .is_inline = true}})
        .has_value();
  };
  CHECK(!fits(101));
  CHECK((fits(100) && fits(100) && fits(40)));
  enable();
  CHECK(!fits(61));
  const Complete parts = upload_parts("parts", 1, 50);
  CHECK(!fits(11));
  CHECK(fits(10));
  CHECK((*this)(parts).has_value());
  CHECK((*this)(Open{.name = "b", .bytes = 1, .least_bytes = 1}).error().fault ==
        Fault::bucket_full);
}

TEST_CASE_FIXTURE(Versioned, "earlier releases see no checksum for which they lack a name") {
  const auto commit = [this](const std::string& name, Algorithm algorithm) {
    const Object object{.stamp = {.bytes = 1},
                        .upload = open(1),
                        .checksum = {.algorithm = algorithm, .digest = "digest"}};
    REQUIRE((*this)(Commit{.name = name, .object = object}).has_value());
  };
  const auto old_release_sees = [this](const std::string& name) {
    CHECK((*this)(Read{.name = name}).value().object.checksum.digest == "digest");
    Algorithm out{};
    stored.round([&](Draft& draft) {
      out = decoded<Object>(draft.get("o" + name).value().value).value().checksum.algorithm;
    });
    return out;
  };
  commit("beside 0.4.0", Algorithm::sha512);
  CHECK(old_release_sees("beside 0.4.0") == Algorithm::sha512);
  asker->known = Known::hidden_checksums;
  commit("plain", Algorithm::sha512);
  enable();
  commit("version", Algorithm::xxhash128);
  commit("named", Algorithm::sha256);
  CHECK(old_release_sees("plain") == Algorithm::none);
  CHECK(old_release_sees("version") == Algorithm::none);
  CHECK(old_release_sees("named") == Algorithm::sha256);
  asker->known = Known::format_2;
  REQUIRE((*this)(Amend{.name = "version", .visibility = Visibility::hidden}).has_value());
  CHECK(old_release_sees("version") == Algorithm::none);
}

TEST_CASE_FIXTURE(Versioned, "both stored forms of a SHA-512 checksum are read and restored") {
  // An empty inline object as 0.4.0 has stored it, and one whose checksum follows behind it.
  const Bytes in_place("\5\0\1m\0\1a\1\7\0\1x\0\0\0", 15);
  const Bytes behind("\5\0\1m\0\1b\1\0\0\0\0\0\0\0\0\0\0\0\0\0\7\0\1x", 25);
  CHECK(encoded(decoded<Object>(in_place).value()) == in_place);
  CHECK(encoded(decoded<ObjectAndChecksum>(behind).value()) == behind);
  Versioned backup;
  backup.stored.round([&](Draft& draft) {
    draft.put("oa", in_place, 0);
    draft.put("ob", behind, 0);
    for (const char* contents : {"da", "db"}) draft.put(contents, encoded(Bytes()), 0);
  });
  PaperRestore restore{backup, *this};
  restore.prepare();
  restore.repeat(Step::install);
  for (const char* name : {"a", "b"}) {
    const Checksum checksum = (*this)(Read{.name = name}).value().object.checksum;
    CHECK(checksum.algorithm == Algorithm::sha512);
    CHECK(checksum.digest == "x");
  }
  stored.round([](Draft& draft) {
    const auto seen_by_old_releases = [&draft](const char* key) {
      return decoded<Object>(draft.get(key).value().value).value().checksum.algorithm;
    };
    CHECK(seen_by_old_releases("oa") == Algorithm::sha512);
    CHECK(seen_by_old_releases("ob") == Algorithm::none);
  });
}

TEST_CASE_FIXTURE(Versioned, "an index of format 1 keeps its bytes, and opens nothing") {
  // A head and an object as the last release has stored them. The bucket was public when the object
  // got the ACL public-read.
  const Bytes head("\1\1\0\5\0\1\3\0\0", 9);
  const Bytes object("\5\3\1m\0\1u\0\0\0\0\0\0\2", 14);
  CHECK(encoded(decoded<Head>(head).value()) == head);
  CHECK(encoded(decoded<Object>(object).value()) == object);
  stored.round([&](Draft& draft) {
    draft.put("e", head, 0);
    draft.put("oa", object, 0);
  });
  put("b", 1);
  CHECK((*this)(ReadBucket{}).value().first.format == first_index_format);
  asker->known = Known::format_1;
  CHECK((*this)(SetVersioning{}).error().fault == Fault::not_implemented);
  asker->known = Known::format_2;
  enable();
  CHECK(!(*this)(ReadBucket{}).value().first.exposure().is_public());
  CHECK(!(*this)(Amend{.name = "b", .visibility = Visibility::shown}));
  REQUIRE((*this)(SetAccessBlock{}).has_value());
  CHECK((*this)(Amend{.name = "b", .visibility = Visibility::shown}).has_value());
  put("a", 4);
  CHECK((*this)(Read{.name = "a", .version = null_version}).value().bytes == 3);
  remove("a", (*this)(Read{"a"}).value().object.version.id());
  asker = Asker{.action = Action::get_object, .name = "a"};
  CHECK((*this)(Read{"a"}).error().fault == Fault::access_denied);
}

TEST_CASE_FIXTURE(Versioned, "on full disks, lifecycle rules still remove old versions") {
  enable();
  for (const char* name : {"a", "a", "b", "c", "d", "e", "f"}) put(name, 1);
  REQUIRE(
      (*this)(WriteSetting{Setting::lifecycle, "rules", {{.days = 1, .old_days = 1}}}).has_value());
  stored.now += days(2);
  CHECK(on_full_disks(Expire{}));
}

TEST_CASE_FIXTURE(Versioned,
                  "lifecycle rules and clients beside a restore bring no deleted file back") {
  Versioned backup;
  backup.enable();
  for (int i = 100; i < 400; ++i) backup.put(std::to_string(i), 1);
  for (int i = 200; i < 400; ++i) backup.remove(std::to_string(i));
  backup.put("399", 1);
  REQUIRE(
      backup(WriteSetting{Setting::lifecycle, "rules", {{.removes_markers = true}}}).has_value());
  put("399", 2);
  PaperRestore restore{backup, *this};
  restore.prepare();
  REQUIRE(restore(Step::install).value().empty());
  put("399", 3);
  while (restore(Step::install).value().empty()) expire();
  CHECK(shown() == backup.shown());
}

TEST_CASE_FIXTURE(Versioned, "the rules of an old backup remove old versions after its restore") {
  Versioned backup;
  const Bytes document =
      "<LifecycleConfiguration><Rule><ID>tidy</ID><Status>Enabled</Status>"
      "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>"
      "</NoncurrentVersionExpiration></Rule></LifecycleConfiguration>";
  REQUIRE(backup(WriteSetting{Setting::lifecycle, document, {{.id = "tidy"}}}).has_value());
  enable();
  PaperRestore restore{backup, *this};
  restore.prepare();
  restore.repeat(Step::install);
  put("a", 1);
  put("a", 2);
  expire();
  CHECK(sizes().old_versions == 1);
  stored.now += days(2);
  expire();
  CHECK(sizes().old_versions == 0);
}

TEST_CASE("a restore keeps the safer of the two settings for versions") {
  using enum Versioning;
  for (const Versioning ours : {never, suspended, enabled}) {
    for (const Versioning theirs : {never, suspended, enabled}) {
      Versioned bucket;
      Versioned backup;
      if (ours != never) REQUIRE(bucket(SetVersioning{ours}).has_value());
      if (theirs != never) REQUIRE(backup(SetVersioning{theirs}).has_value());
      PaperRestore restore{backup, bucket};
      restore.prepare();
      restore.repeat(Step::install);
      const Versioning safer = ours == enabled || theirs == never ? ours : theirs;
      CHECK(bucket(ReadBucket{}).value().first.features.versioning == safer);
    }
  }
}

TEST_CASE("a restore does not pass the block on public access") {
  const Statement open{.excepts_users = true, .covers_bucket = true};
  for (const std::string way : {"acl", "object", "policy"}) {
    CAPTURE(way);
    Versioned backup;
    Versioned bucket;
    REQUIRE(backup(SetAccessBlock{}).has_value());
    backup.put_locked("a", {.visibility = way == "object" ? Visibility::shown : Visibility{}});
    if (way == "acl") REQUIRE(backup(SetPublic{.is_public = true}).has_value());
    if (way == "policy") REQUIRE(backup(WritePolicy{"{}", {open}}).has_value());
    // The bucket is public already, but the backup may open more.
    REQUIRE(bucket(SetPublic{.is_public = true}).has_value());
    REQUIRE(bucket(WritePolicy{"{}", {open}}).has_value());
    PaperRestore restore{backup, bucket};
    restore.prepare();
    AccessBlock block{.refuses_acls = true, .refuses_policy = true};
    REQUIRE(bucket(SetAccessBlock{block}).has_value());
    for (const Step step : {Step::open, Step::install}) {
      const auto reply = restore(step);
      REQUIRE(!reply);
      CHECK(reply.error().message.contains(way == "policy" ? "PublicPolicy" : "PublicAcls"));
    }
    block.ignores_acls = block.ignores_policy = true;
    REQUIRE(bucket(SetAccessBlock{block}).has_value());
    restore.repeat(Step::install);
    CHECK(bucket.names() == "a ");
    CHECK(!bucket(ReadBucket{}).value().first.exposure().is_public());
  }
}

TEST_CASE_FIXTURE(Versioned, "the block of a backup does not keep its restore from resuming") {
  Versioned backup;
  for (int i = 0; i < 400; ++i) backup.put(std::to_string(i), 1);
  REQUIRE(backup(SetPublic{.is_public = true}).has_value());
  REQUIRE(backup(SetAccessBlock{AccessBlock{.refuses_acls = true}}).has_value());
  PaperRestore restore{backup, *this, 1, false};
  restore.prepare();
  REQUIRE(restore(Step::install).value().empty());
  restore.run = 3;
  restore.prepare();
  restore.repeat(Step::install);
  CHECK(shown() == backup.shown());
  CHECK((*this)(ReadBucket{}).value().first.block().refuses_acls);
}

TEST_CASE_FIXTURE(Versioned, "an interrupted restore does not pass the bucket's own block") {
  const SetAccessBlock block{AccessBlock{.refuses_acls = true}};
  Versioned backup;
  for (int i = 0; i < 400; ++i) backup.put(std::to_string(i), 1);
  REQUIRE(backup(SetPublic{.is_public = true}).has_value());
  REQUIRE(backup(block).has_value());
  PaperRestore restore{backup, *this, 1, false};
  restore.prepare();
  REQUIRE(restore(Step::install).value().empty());
  REQUIRE((*this)(block).has_value());
  CHECK(!restore(Step::install));
  restore.run = 3;
  restore.stage();
  const auto opened = restore(Step::open);
  REQUIRE(!opened);
  CHECK(opened.error().message.contains("BlockPublicAcls"));
}

TEST_CASE_FIXTURE(Versioned, "an upload that began earlier does not pass the block") {
  REQUIRE((*this)(SetAccessBlock{}).has_value());
  const Multipart kind{.attributes = {.visibility = Visibility::shown}};
  const UploadId id = (*this)(BeginMultipart{"a", kind}).value();
  Part part = paper_part(1, 1);
  part.upload = (*this)(Open{"a", {}, id, 1}).value().first;
  REQUIRE((*this)(CommitPart{"a", id, part}).has_value());
  REQUIRE((*this)(SetAccessBlock{AccessBlock{.refuses_acls = true}}).has_value());
  const auto stored = (*this)(Complete{"a", id, {}, {part}});
  REQUIRE(!stored);
  CHECK(stored.error().message.contains("BlockPublicAcls"));
}

TEST_CASE("an earlier release must refuse each call that it would get wrong") {
  const auto is_marked = [](const auto& call, const std::optional<Asker>& asker = {}) {
    return arguments_of(call, asker).starts_with(format_2_mark);
  };
  CHECK(is_marked(Delete{{{"a", {.version = 7}}}}));
  CHECK(!is_marked(Delete{{{"a", {.version = null_version}}}}));
  CHECK(is_marked(Read{.version = 7}));
  CHECK(is_marked(Commit{.object = {.attributes = {.legal_hold = true}}}));
  CHECK(is_marked(CreateBucket{.has_locking = true}));
  CHECK(is_marked(Commit{}, Asker{.action = Action::put_object}));
  CHECK(is_marked(Read{}, Asker{.action = Action::get_tags}));
  CHECK(!is_marked(Read{.needs_public = true}, Asker{.action = Action::get_object}));
}

TEST_CASE_FIXTURE(Versioned, "a retention that is stored again without its fraction stays") {
  enable();
  asker->confirmed_ms = ms_after(0) + 500;
  REQUIRE((*this)(SetLocking{{.mode = LockMode::compliance, .days = 1}}).has_value());
  put("a", 1);
  const auto retain = [&](std::uint64_t until_ms) {
    return (*this)(Amend{.name = "a", .retention = Retention{LockMode::compliance, until_ms}})
        .has_value();
  };
  CHECK(retain(ms_after(1) + 500));
  CHECK(retain(ms_after(1)));
  CHECK(!retain(ms_after(1) + 499));
  CHECK(!retain(ms_after(1) - 1000));
  CHECK((*this)(Read{"a"}).value().object.attributes.retention.until_ms == ms_after(1) + 500);
}

TEST_CASE("a conditional delete of an absent object changes nothing") {
  for (const Versioning kind : {Versioning::never, Versioning::enabled, Versioning::suspended}) {
    Versioned bucket;
    if (kind != Versioning::never) REQUIRE(bucket(SetVersioning{kind}).has_value());
    const auto outcome = [&bucket](const std::string& name, const Conditions& conditions) {
      return bucket(Delete{{{name, conditions}}}).value().at(0).fault;
    };
    const std::string etag = bucket.put("a", 1).stamp.etag();
    CHECK(outcome("a", {.match = "other"}) == Fault::precondition_failed);
    CHECK(outcome("a", {.match = etag, .bytes = 2}) == Fault::precondition_failed);
    CHECK(outcome("a", {.match = etag}) == Fault::none);
    const std::string before = bucket.shown();
    for (const char* name : {"a", "never"}) {
      CHECK(outcome(name, {.match = etag}) == Fault::no_such_key);
      CHECK(outcome(name, {.match = "*"}) == Fault::no_such_key);
      CHECK(outcome(name, {.match = "*", .version = 7}) == Fault::no_such_version);
      CHECK(outcome(name, {.bytes = 1}) == Fault::none);
      CHECK(outcome(name, {.modified_ms = 1}) == Fault::none);
    }
    CHECK(bucket.shown() == before);
  }
}

}  // namespace coterie::s3::versions_test
