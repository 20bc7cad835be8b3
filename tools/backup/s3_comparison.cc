#include "tools/backup/s3_comparison.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/hash.h"
#include "base/text/text.h"
#include "base/wire/file_index.h"
#include "node/ports/s3/index/fields.h"
#include "node/ports/s3/index/records.h"

namespace coterie::backup {
namespace {

using Risk = ProtectionChange::Risk;

template <class T>
Result<void> decode_index_record(BytesView value, T& out) {
  auto record = s3::decoded<T>(value);
  if (!record) return fail(ErrorCode::corrupt, "a record of an S3 bucket's index is malformed");
  out = *std::move(record);
  return {};
}

}  // namespace

/// The settings of one S3 bucket, in the cluster or in the backup.
struct S3Settings {
  s3::Head head;
  std::vector<s3::Statement> policy;
  Bytes lifecycle;

  Result<void> add(BytesView key, BytesView value) {
    if (key == file_restore::head_key) return decode_index_record(value, head);
    if (key == file_restore::policy_key) return decode_index_record(value, policy);
    if (key == file_restore::lifecycle_key) lifecycle = value;
    return {};
  }

  /// Returns what the bucket's ACL allows in spite of the block on public access.
  [[nodiscard]] s3::Acl effective_acl() const {
    return head.block().ignores_acls ? s3::Acl::none : head.acl();
  }

  /// Returns true if ACLs let anybody read an object.
  [[nodiscard]] bool shows(s3::Visibility visibility) const {
    if (head.block().ignores_acls) return false;
    return visibility == s3::Visibility::published ||
           (head.is_public && visibility != s3::Visibility::hidden);
  }
};

/// What protects a version now.
struct VersionLock {
  s3::Retention retention;
  bool has_hold = false;

  [[nodiscard]] bool is_kept_by(const s3::Attributes& other) const {
    return other.retention.mode >= retention.mode &&
           other.retention.until_ms >= retention.until_ms &&
           (!has_hold || other.legal_hold == true);
  }
  [[nodiscard]] std::string text() const {
    if (retention.mode == s3::LockMode::none) return "a legal hold";
    return retention.mode == s3::LockMode::compliance ? "COMPLIANCE retention"
                                                      : "GOVERNANCE retention";
  }
  static auto fields(auto& self) { return std::tie(self.retention, self.has_hold); }
};

namespace {

bool is_object_key(BytesView key) {
  return key.starts_with(file_restore::object_mark) || key.starts_with(file_restore::version_mark);
}

/// Names a version, whether it is the current one or not. The result begins with the object's name
/// and a zero byte. Another cluster may have given the same number to other contents.
Bytes version_identity(BytesView key, const s3::Object& object) {
  const Bytes name = Bytes(cut_at(key.substr(1), '\0').first) + '\0';
  return s3::encoded(std::pair(object.version.number, object.stamp), name);
}

/// Returns the allowing or the denying statements of `policy` that `other` lacks.
std::vector<s3::Statement> statements_beyond(const S3Settings& policy, const S3Settings& other,
                                             bool denies) {
  const auto meaning = [](s3::Statement statement) {
    statement.id.clear();
    return s3::encoded(statement);
  };
  std::set<Bytes> known;
  for (const s3::Statement& each : other.policy) known.insert(meaning(each));
  std::vector<s3::Statement> out;
  for (const s3::Statement& each : policy.policy) {
    if (each.denies == denies && !known.contains(meaning(each))) out.push_back(each);
  }
  return out;
}

/// Returns true only if RestrictPublicBuckets surely turns this allowing statement off.
bool is_plainly_public(const s3::Statement& statement) {
  const auto has_user = [](const std::string& name) { return name.contains(s3::user_variable); };
  return statement.excepts_users && statement.conditions.empty() &&
         std::ranges::none_of(statement.names, has_user);
}

s3::AccessBlock present_and_restored(const s3::AccessBlock& ours, const s3::AccessBlock& theirs) {
  return {ours.refuses_acls || theirs.refuses_acls, ours.ignores_acls || theirs.ignores_acls,
          ours.refuses_policy || theirs.refuses_policy,
          ours.ignores_policy || theirs.ignores_policy};
}

/// Object names come from clients, and must not control the operator's terminal.
std::string shown_name(BytesView name) {
  std::string out(name);
  std::ranges::replace_if(
      out, [](unsigned char byte) { return byte < ' ' || byte == 0x7f; }, '?');
  return '"' + out + '"';
}

std::string counted(std::uint64_t count, const std::string& noun) {
  return std::to_string(count) + ' ' + noun + (count == 1 ? "" : "s");
}

/// Puts the changes of one bucket into words.
struct ChangeWriter {
  const std::string& bucket;
  const S3Settings& now;
  const S3Settings& after;
  std::vector<ProtectionChange>& out;

  void say(Risk risk, const std::string& text) const {
    out.push_back({risk, "the S3 bucket " + bucket + ' ' + text});
  }

  void compare_acls() const {
    if (after.effective_acl() > now.effective_acl()) {
      say(Risk::widens_access, after.effective_acl() == s3::Acl::public_read
                                   ? "gets a public ACL, so anybody can read it"
                                   : "gets a public ACL, so anybody can read and write it");
    } else if (after.effective_acl() < now.effective_acl()) {
      say(Risk::none, "gets a stricter ACL");
    }
  }

  void compare_policies() const {
    auto allowing = statements_beyond(after, now, false);
    const bool differs = !allowing.empty() || !statements_beyond(now, after, false).empty() ||
                         !statements_beyond(after, now, true).empty();
    if (after.head.block().ignores_policy) std::erase_if(allowing, is_plainly_public);
    const bool is_for_all = std::ranges::any_of(allowing, &s3::Statement::excepts_users);
    if (after.head.exposure().by_policy && (is_for_all || !now.head.exposure().by_policy)) {
      say(Risk::widens_access, "gets a public policy, which lets anybody in");
    } else if (!allowing.empty()) {
      say(Risk::widens_access,
          "gets a policy that allows more, by the statement " + shown_name(allowing.front().id));
    } else if (differs) {
      say(Risk::none, after.policy.empty() ? "loses its policy" : "gets another policy");
    }
    for (const s3::Statement& each : statements_beyond(now, after, true)) {
      say(Risk::widens_access,
          "loses the statement " + shown_name(each.id) + " of its policy, which denies access");
    }
  }

  void compare_settings() const {
    const s3::Features& ours = now.head.features;
    const s3::Features& theirs = after.head.features;
    if (now.head.block() != after.head.block()) {
      const bool keeps_all =
          present_and_restored(now.head.block(), after.head.block()) == after.head.block();
      say(Risk::none, std::string(keeps_all ? "gets further" : "loses") +
                          " settings of the block on public access");
    }
    if (ours.locking != theirs.locking) {
      say(Risk::none, !theirs.locking ? "loses its object lock"
                      : ours.locking  ? "gets another default retention"
                                      : "gets an object lock");
    }
    if (ours.versioning != theirs.versioning) {
      say(Risk::none, theirs.versioning == s3::Versioning::enabled ? "begins to keep versions"
                                                                   : "keeps no new versions");
    }
    if (ours.max_bytes != theirs.max_bytes) {
      say(Risk::none, theirs.max_bytes == 0 ? "loses its size limit" : "gets another size limit");
    }
    if (now.lifecycle != after.lifecycle) {
      say(Risk::none, after.lifecycle.empty()
                          ? "loses its lifecycle rules"
                          : "gets other lifecycle rules, which may delete objects");
    }
  }
};

}  // namespace

struct S3Comparison::Compared {
  S3Settings now;
  S3Settings after;
  std::map<Bytes, s3::Visibility> own_acls;  // of the present objects, by sort key
  std::map<Bytes, VersionLock> locks;        // the present ones that the backup has not shown yet
  std::uint64_t opened_objects = 0;
  Bytes first_opened;

  /// Does what the nodes do when they restore one bucket (node/ports/s3/index/restore.cc).
  void keep_own_settings() {
    const s3::Features& ours = now.head.features;
    s3::Features& features = after.head.features;
    features.block = present_and_restored(now.head.block(), after.head.block());
    if (ours.max_bytes != 0) features.max_bytes = ours.max_bytes;
    if (ours.locking) features.locking = ours.locking;
    if (ours.versioning == s3::Versioning::enabled || features.versioning == s3::Versioning::never)
      features.versioning = ours.versioning;
  }

  void add_restored_object(BytesView key, const s3::Object& object) {
    const auto lock = locks.find(version_identity(key, object));
    if (lock != locks.end() && lock->second.is_kept_by(object.attributes)) locks.erase(lock);
    // No ACL opens an old version.
    if (!key.starts_with(file_restore::object_mark)) return;
    const auto own = own_acls.find(Bytes(key));
    const bool is_shown =
        now.shows(own == own_acls.end() ? s3::Visibility::like_bucket : own->second);
    if (is_shown || !after.shows(object.attributes.visibility)) return;
    if (opened_objects++ == 0) first_opened = key.substr(1);
  }

  void describe(const ChangeWriter& writer, bool is_same_cluster) const {
    if (!now.head.is_open) {
      if (after.head.is_open && after.head.exposure().is_public()) {
        writer.say(is_same_cluster ? Risk::widens_access : Risk::none,
                   "is created, and is public as it was in the backup");
      }
      return;
    }
    if (after.head.is_open) {
      writer.compare_acls();
      writer.compare_policies();
      writer.compare_settings();
    } else {
      writer.say(Risk::none, "is erased, because the backup lacks it");
    }
    if (opened_objects != 0) {
      writer.say(Risk::widens_access, "gets " + counted(opened_objects, "public object") +
                                          " that anybody can read, such as " +
                                          shown_name(first_opened));
    }
    if (locks.empty()) return;
    const auto& [identity, lock] = *locks.begin();
    writer.say(Risk::erases_locked,
               "loses " + counted(locks.size(), "locked version") + " or their locks, such as " +
                   shown_name(cut_at(identity, '\0').first) + ", which has " + lock.text());
  }
};

S3Comparison::S3Comparison(Scope scope, std::uint64_t now_ms) : scope_(scope), now_ms_(now_ms) {}
S3Comparison::S3Comparison(S3Comparison&& other) noexcept = default;
S3Comparison::~S3Comparison() = default;

S3Comparison::Compared& S3Comparison::compared(const std::string& bucket) {
  auto& found = buckets_[bucket];
  if (found == nullptr) found = std::make_unique<Compared>();
  return *found;
}

Result<void> S3Comparison::add_present(const std::string& bucket, BytesView key, BytesView value) {
  Compared& both = compared(bucket);
  if (key == file_restore::restoration_key) {
    s3::Restoration state;
    if (auto fine = decode_index_record(value, state); !fine) return fine;
    if (state.is_running) running_restores_[bucket] = state.run;
  }
  if (!is_object_key(key)) return both.now.add(key, value);
  s3::Object object;
  if (auto fine = decode_index_record(value, object); !fine) return fine;
  const s3::Attributes& attributes = object.attributes;
  const bool has_own_acl = attributes.visibility == s3::Visibility::hidden ||
                           attributes.visibility == s3::Visibility::published;
  if (has_own_acl && key.starts_with(file_restore::object_mark))
    both.own_acls.emplace(key, attributes.visibility);
  VersionLock lock{.retention = {}, .has_hold = attributes.legal_hold == true};
  if (attributes.retention.until_ms > now_ms_) lock.retention = attributes.retention;
  // The nodes themselves refuse to restore one bucket over its locked versions.
  if (scope_ == Scope::whole_store && (lock.has_hold || lock.retention.mode != s3::LockMode::none))
    both.locks.emplace(version_identity(key, object), lock);
  return {};
}

bool S3Comparison::needs_objects(const std::string& bucket) const {
  const auto found = buckets_.find(bucket);
  if (found == buckets_.end()) return false;
  const s3::Head& head = found->second->now.head;
  return head.is_public || head.sizes.published_objects != 0 ||
         (head.features.locking && scope_ == Scope::whole_store);
}

std::uint64_t S3Comparison::present_hash() const {
  std::uint64_t hash = 0;
  for (const auto& [name, both] : buckets_) {
    const S3Settings& now = both->now;
    const auto add = [&hash, &bucket = name](const auto& value) {
      hash = hash64(s3::encoded(value, bucket), hash);
    };
    if (now.head.is_public) add(now.head.acl());
    if (now.head.block() != s3::AccessBlock()) add(now.head.block());
    if (!now.policy.empty()) add(now.policy);
    for (const auto& each : both->own_acls) add(each);
    for (const auto& each : both->locks) add(each);
  }
  return hash;
}

Result<void> S3Comparison::add_backup(const std::string& bucket, BytesView key, BytesView value) {
  Compared& both = compared(bucket);
  if (is_object_key(key)) {
    s3::Object object;
    if (auto fine = decode_index_record(value, object); !fine) return fine;
    both.add_restored_object(key, object);
    return {};
  }
  auto added = both.after.add(key, value);
  if (key == file_restore::head_key && scope_ == Scope::one_bucket) both.keep_own_settings();
  return added;
}

std::vector<ProtectionChange> S3Comparison::changes(bool is_same_cluster) const {
  std::vector<ProtectionChange> out;
  for (const auto& [name, both] : buckets_)
    both->describe({name, both->now, both->after, out}, is_same_cluster);
  return out;
}

bool S3Comparison::needs_file_versions() const {
  return std::ranges::any_of(buckets_, [](const auto& each) {
    return each.second->after.head.format > s3::first_index_format;
  });
}

}  // namespace coterie::backup
