#include "node/ports/s3/index/restore.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/limits/s3_limits.h"
#include "base/wire/file_index.h"
#include "node/ports/s3/index/lifecycle_rules.h"
#include "node/ports/s3/index/serve.h"
#include "node/ports/s3/index/versions.h"

namespace coterie::s3 {
namespace {

using file_restore::Step;
using Phase = Restoration::Phase;

static_assert(file_restore::head_key.front() == std::to_underlying(Kind::head));
static_assert(file_restore::policy_key.front() == std::to_underlying(Kind::rules) &&
              file_restore::policy_key.substr(1) == policy_name);
static_assert(file_restore::lifecycle_key.front() == std::to_underlying(Kind::setting) &&
              file_restore::lifecycle_key.back() == std::to_underlying(Setting::lifecycle));
static_assert(file_restore::restoration_key.front() == std::to_underlying(Kind::restoration));
static_assert(file_restore::object_mark == std::to_underlying(Kind::object));
static_assert(file_restore::version_mark == std::to_underlying(Kind::version));

/// The name of the record that says how far an interrupted restore has installed its objects.
constexpr BytesView progress_name = "progress";

void drop_staged(Index& index) {
  index.draft().remove_range(sort_key(Kind::staged, {}), sort_key(Kind::staged, "\xff"));
}

/// Runs one step of a restore. After an error, the register undoes the writes of the step.
class RestoreStep {
 public:
  RestoreStep(Index& index, const file_restore::Request& request)
      : index_(index),
        request_(request),
        state_(index.get<Restoration>(Kind::restoration, {}).value_or(Restoration())) {}

  Result<Bytes> run() {
    const bool is_new = request_.step == Step::begin && state_.run != request_.run;
    if (!is_new && !(state_.run == request_.run && state_.is_running && index_.is_open())) {
      if (request_.step == Step::end) return Bytes();
      return fail(ErrorCode::refused,
                  "the restore was given up, because it stood still for too long, another restore "
                  "of the S3 bucket began, or the bucket was deleted");
    }
    auto reply = is_new ? begin() : go_on();
    state_.time_ms = index_.now_ms();
    if (reply) index_.put(Kind::restoration, {}, state_);
    return reply;
  }

 private:
  Result<Bytes> go_on() {
    switch (request_.step) {
      case Step::stage:
        return stage();
      case Step::open:
        return open();
      case Step::translate:
        return translate();
      case Step::install:
        return install();
      case Step::end:
        return end();
      case Step::begin:
        break;
    }
    return Bytes();
  }

  Result<Bytes> begin() {
    if (state_.phase == Phase::installing && state_.half_installed) {
      // No name begins with the byte 0xff.
      index_.put(Kind::restoration, progress_name,
                 (state_.is_at_versions ? "\xff" : "") + state_.next_name);
    }
    state_ = {.run = request_.run,
              .is_running = true,
              .revision = index_.draft().next_revision(),
              .half_installed = state_.half_installed};
    if (auto fine = check_empty(); !fine) return std::unexpected(fine.error());
    drop_staged(index_);
    if (index_.is_open()) return Bytes();
    const auto made = serve(index_, CreateBucket{.bucket = Bytes(request_.data)});
    if (!made) return fail(ErrorCode::refused, Bytes(message_of(made.error())));
    return Bytes();
  }

  [[nodiscard]] bool resumes() const {
    return !request_.replaces && state_.half_installed == request_.backup;
  }

  bool is_empty() { return !index_.has_any(Kind::object) && !index_.has_any(Kind::version); }

  Result<void> check_unlocked() {
    if (!request_.replaces || !index_.head().features.locking) return {};
    return fail(ErrorCode::refused,
                "the S3 bucket has an object lock, so --replace may not erase its versions. "
                "Without that option, a restore needs an empty bucket");
  }

  Result<void> check_empty() {
    if (request_.replaces && index_.is_open()) return check_unlocked();
    if (resumes() || is_empty()) return {};
    return fail(ErrorCode::refused, "the S3 bucket has objects. To erase them, add --replace");
  }

  /// Refuses the restore if the backup has a public ACL or policy, and the bucket blocks those.
  Result<void> check_block() {
    if (state_.phase == Phase::installed) return {};
    const Exposure wanted = staged<Head>(Kind::head, {}).exposure();
    const AccessBlock block = index_.head().block();
    const bool is_by_acl =
        (wanted.by_acl || wanted.by_objects) && block.refuses_acls && !block.ignores_acls;
    const bool is_by_policy = wanted.by_policy && block.refuses_policy && !block.ignores_policy;
    if (!is_by_acl && !is_by_policy) return {};
    return fail(ErrorCode::refused,
                std::string("the backup has public files, but the S3 bucket has ") +
                    (is_by_acl ? "BlockPublicAcls" : "BlockPublicPolicy") +
                    ". Remove that setting, or add " +
                    (is_by_acl ? "IgnorePublicAcls" : "RestrictPublicBuckets") +
                    " to restore the files as private ones (`aws s3api put-public-access-block`)");
  }

  Result<Bytes> stage() {
    if (state_.phase != Phase::staging) return Bytes();
    for (ByteReader reader(request_.data); reader.left() > 0;) {
      const BytesView key = reader.sized();
      const BytesView value = reader.sized();
      if (!reader.ok() || key.empty() || !file_restore::needed_kinds.contains(key.front())) {
        return fail(ErrorCode::invalid_argument, "a record to restore is malformed");
      }
      index_.draft().put(sort_key(Kind::staged, key), value, 0);
    }
    return Bytes();
  }

  Result<Bytes> open() {
    const auto head = staged<Head>(Kind::head, {});
    const bool lacks_versions = head.sizes.old_versions != 0 && !staged_row(Kind::version, {});
    if (head.format > index_format || lacks_versions) {
      return fail(ErrorCode::unsupported_version,
                  "a newer version has written the backup's index; upgrade the nodes and "
                  "cluster-admin");
    }
    if (auto fine = check_block(); !fine) return std::unexpected(fine.error());
    if (state_.phase == Phase::staging) state_.phase = Phase::opening;
    for (std::size_t seen = 0; state_.phase == Phase::opening; ++seen) {
      if (must_pause(seen)) return Bytes();
      if (const auto row = next_staged_object()) {
        open_uploads(*row);
        continue;
      }
      state_.next_name.clear();
      state_.is_at_versions = !state_.is_at_versions && staged_row(Kind::version, {});
      if (!state_.is_at_versions) state_.phase = Phase::copying;
    }
    return encoded(std::pair(state_.objects, state_.block_bytes));
  }

  /// Opens as many uploads of an object as fit into this change. Their numbers are consecutive, so
  /// one change can commit them all.
  void open_uploads(const Index::Row& row) {
    const auto parts = staged_parts(index_.decode<Object>(row.value));
    for (; state_.next_part < parts.size(); ++state_.next_part) {
      if (index_.is_full()) return;
      const Part& part = parts[state_.next_part];
      index_.put(Kind::staged, sort_key(Kind::kept, part.upload), state_.ids);
      index_.put(Kind::open, id_of(state_.ids++),
                 RestoredUpload{{index_.now_ms(), part.stamp.bytes}, state_.run});
      state_.block_bytes += part.stamp.bytes;
    }
    state_.next_name = Bytes(row.name) + '\0';
    state_.next_part = 0;
    if (!state_.is_at_versions) ++state_.objects;
  }

  Result<Bytes> translate() {
    Bytes reply;
    for (ByteReader reader(request_.data); reader.left() > 0;) {
      const Bytes key = sort_key(Kind::kept, reader.sized());
      if (!reader.ok()) return fail(ErrorCode::invalid_argument, "an upload's id is malformed");
      const auto number = index_.get<std::uint64_t>(Kind::staged, key);
      ByteWriter(reply).sized(number ? id_of(*number) : UploadId());
    }
    return reply;
  }

  Result<Bytes> install() {
    if (state_.phase < Phase::copying) {
      return fail(ErrorCode::invalid_argument, "the uploads of the restore are not open yet");
    }
    if (auto fine = check_block(); !fine) return std::unexpected(fine.error());
    if (state_.phase == Phase::copying) {
      if (auto fine = check_empty(); !fine) return std::unexpected(fine.error());
      state_.phase = Phase::installing;
      // Clients may have changed or deleted what the interrupted run has installed.
      if (resumes() && !is_empty()) {
        state_.next_name = index_.get<Bytes>(Kind::restoration, progress_name).value_or("");
        state_.is_at_versions = state_.next_name.starts_with('\xff');
        if (state_.is_at_versions) state_.next_name.erase(0, 1);
      } else {
        install_settings();
      }
      index_.remove(Kind::restoration, progress_name);
      state_.half_installed = request_.replaces ? std::nullopt : std::optional(request_.backup);
    }
    for (std::size_t seen = 0; state_.phase == Phase::installing; ++seen) {
      if (must_pause(seen)) return Bytes();
      auto fine = check_unlocked();
      if (fine && !erase_old_version())
        fine = state_.is_at_versions ? install_next_version() : install_next_name();
      if (!fine) return std::unexpected(fine.error());
    }
    return encoded(true);
  }

  /// Runs before any object is installed, because the bucket's present lifecycle rules might delete
  /// restored objects.
  void install_settings() {
    for (const Setting setting :
         {Setting::cors, Setting::lifecycle, Setting::tags, Setting::encryption}) {
      const auto document =
          index_.get<Bytes>(Kind::staged, sort_key(Kind::setting, encoded(setting)));
      WriteSetting call{setting, document.value_or("")};
      if (setting == Setting::lifecycle) call.rules = staged_rules(call.document);
      (void)serve(index_, call);
    }
    // While the bucket has objects of both states, it allows only what both states allowed.
    const auto wanted = staged<Head>(Kind::head, {});
    Head& head = index_.head();
    head.format = std::max(head.format, wanted.format);
    head.is_public = head.is_public && wanted.is_public;
    head.features.is_writable = head.features.is_writable && wanted.features.is_writable;
    // The settings that refuse come last. So check_block() sees only those of the bucket itself,
    // also if the restore is repeated.
    if (const auto& block = wanted.features.block) {
      add_to_block({.ignores_acls = block->ignores_acls, .ignores_policy = block->ignores_policy});
    }
    WritePolicy both = staged_policy();
    for (Statement& each : index_.get<std::vector<Statement>>(Kind::rules, policy_name)
                               .value_or(std::vector<Statement>())) {
      both.statements.push_back(std::move(each));
    }
    std::erase_if(both.statements, [](const Statement& each) { return !each.denies; });
    store_policy(index_, both);
    // The versions that clients write meanwhile must be newer than the restored ones.
    head.last_version = std::max(head.last_version, wanted.last_version);
    if (wanted.features.versioning != Versioning::never &&
        head.features.versioning != Versioning::enabled) {
      head.features.versioning = wanted.features.versioning;
    }
  }

  /// Earlier releases have stored the rules without their parts for old versions, as SetVersioning
  /// explains. A bucket that has versions already gets no such call, so the document is read here.
  std::vector<Rule> staged_rules(BytesView document) {
    if (index_.head().features.versioning != Versioning::never) {
      Element parsed = parse_xml(document).value_or(Element());
      if (auto rules = read_lifecycle(parsed)) return *std::move(rules);
    }
    return index_.get<std::vector<Rule>>(Kind::staged, sort_key(Kind::rules, {}))
        .value_or(std::vector<Rule>());
  }

  void add_to_block(const AccessBlock& theirs) {
    const AccessBlock ours = index_.head().block();
    index_.head().features.block = {
        ours.refuses_acls || theirs.refuses_acls, ours.ignores_acls || theirs.ignores_acls,
        ours.refuses_policy || theirs.refuses_policy, ours.ignores_policy || theirs.ignores_policy};
  }

  WritePolicy staged_policy() {
    if (!staged<Head>(Kind::head, {}).features.has_policy) return {};
    return {staged<Bytes>(Kind::setting, encoded(Setting::policy)),
            staged<std::vector<Statement>>(Kind::rules, policy_name)};
  }

  /// The object lock comes last, so that an interrupted --replace can be repeated. The bucket keeps
  /// its own lock, versions, block and size limit.
  void finish_installing() {
    const auto wanted = staged<Head>(Kind::head, {});
    Head& head = index_.head();
    head.is_public = wanted.is_public;
    head.created_ms = wanted.created_ms;
    Features features = wanted.features;
    if (features.block) add_to_block(*features.block);
    features.block = head.features.block;
    if (head.features.max_bytes != 0) features.max_bytes = head.features.max_bytes;
    if (head.features.locking) features.locking = head.features.locking;
    features.versioning = head.features.versioning;  // install_settings() has chosen it
    if (features.locking) features.versioning = Versioning::enabled;
    head.features = features;
    store_policy(index_, staged_policy());
    state_.phase = Phase::installed;
    state_.half_installed.reset();
  }

  /// With --replace, the old versions of the names that are yet to come go first. The oldest of a
  /// name goes first, so that no deleted file appears again. Returns false if there is none.
  bool erase_old_version() {
    if (!request_.replaces || state_.is_at_versions) return false;
    const auto last = index_.at(Kind::version, index_.seek(Kind::version, "\xff") - 1);
    if (!last || cut_at(last->name, '\0').first < state_.next_name) return false;
    erase_version(index_, cut_at(last->name, '\0').first, index_.decode<Object>(last->value));
    return true;
  }

  /// Takes the next name that the backup or the bucket has, and gives it the state of the backup.
  Result<void> install_next_name() {
    const auto wanted = next_staged_object();
    const auto present = index_.at(Kind::object, index_.seek(Kind::object, state_.next_name));
    if (!wanted && !present) {
      state_.is_at_versions = staged_row(Kind::version, {}).has_value();
      state_.is_at_versions ? state_.next_name.clear() : finish_installing();
      return {};
    }
    const bool is_present = present && (!wanted || present->name <= wanted->name);
    const BytesView name = is_present ? present->name : wanted->name;
    state_.next_name = Bytes(name) + '\0';
    if (is_present && request_.replaces)
      erase_version(index_, name, index_.decode<Object>(present->value));
    if (!wanted || wanted->name != name) return {};
    return install_version(name, index_.decode<Object>(wanted->value));
  }

  Result<void> install_next_version() {
    const auto wanted = next_staged_object();
    if (!wanted) {
      finish_installing();
      return {};
    }
    state_.next_name = Bytes(wanted->name) + '\0';
    return install_version(cut_at(wanted->name, '\0').first, index_.decode<Object>(wanted->value));
  }

  /// What a client has written to a name that the restore has reached stays the latest version.
  Result<void> install_version(BytesView name, Object object) {
    Version& version = object.version;
    const auto latest = find_version(index_, name, std::nullopt);
    if (latest &&
        (latest->version.number <= version.number || find_version(index_, name, version.id()))) {
      return {};
    }
    if (latest && version.replaced_ms == 0) version.replaced_ms = index_.now_ms();
    if (!latest) version.replaced_ms = 0;
    if (!version.is_marker) {
      if (auto fine = install_data(object); !fine) return fine;
    }
    link_version(index_, name, object);
    return {};
  }

  Result<void> install_data(Object& object) {
    auto parts = staged_parts(object);
    std::uint64_t number = parts.empty() ? 0 : staged<std::uint64_t>(Kind::kept, parts[0].upload);
    for (Part& part : parts) {
      part.upload = id_of(number++);
      const auto kept = keep_upload(index_, part.upload, part.stamp.bytes);
      if (!kept) return fail(ErrorCode::refused, kept.error().message);
    }
    if (object.is_inline || object.stamp.parts != 0) {
      const UploadId old = std::exchange(object.upload, id_of(state_.ids++));
      object.is_inline
          ? index_.put(Kind::contents, object.upload, staged<Bytes>(Kind::contents, old))
          : index_.put(Kind::contents, object.upload, parts);
      index_.remove(Kind::staged, sort_key(Kind::contents, old));
    } else {
      object.upload = parts[0].upload;
    }
    return {};
  }

  Bytes end() {
    state_.is_running = false;
    drop_staged(index_);
    if (state_.phase != Phase::installed) return {};
    (void)serve(index_, Publish{Bytes(request_.data)});
    return {};
  }

  /// Reads a staged record that must exist. If it is missing, the step fails in the end.
  template <class T>
  T staged(Kind kind, BytesView name) {
    const auto entry = index_.draft().get(sort_key(Kind::staged, sort_key(kind, name)));
    return index_.decode<T>(entry ? entry->value : BytesView());
  }

  /// Returns the first staged record of this kind whose name is not less than `from`.
  std::optional<Index::Row> staged_row(Kind kind, BytesView from) {
    auto row = index_.at(Kind::staged, index_.seek(Kind::staged, sort_key(kind, from)));
    if (!row || !row->name.starts_with(std::to_underlying(kind))) return std::nullopt;
    row->name.remove_prefix(1);
    return row;
  }

  std::optional<Index::Row> next_staged_object() {
    return staged_row(state_.is_at_versions ? Kind::version : Kind::object, state_.next_name);
  }

  /// Returns the uploads that have the blocks of a staged object.
  std::vector<Part> staged_parts(const Object& object) {
    if (object.is_inline || object.version.is_marker) return {};
    if (object.stamp.parts == 0) return {{.stamp = object.stamp, .upload = object.upload}};
    return staged<std::vector<Part>>(Kind::contents, object.upload);
  }

  /// The ids of a restore begin with its revision. Their second halves count up from a random
  /// number, and never begin with the byte 0xff.
  [[nodiscard]] UploadId id_of(std::uint64_t number) const {
    UploadId id;
    ByteWriter writer(id);
    writer.u64_sorted(state_.revision);
    writer.u64_sorted(state_.run / 2 + number);
    return id;
  }

  bool must_pause(std::size_t names) {
    return names >= limits::s3_page || index_.is_full() || index_.draft().is_stuck();
  }

  Index& index_;
  const file_restore::Request& request_;
  Restoration state_;
};

}  // namespace

Result<Bytes> serve_restore(Index& index, BytesView arguments) {
  const auto request = file_restore::decode_request(arguments);
  if (!request) return fail(ErrorCode::invalid_argument, "a step of a restore is malformed");
  return RestoreStep(index, *request).run();
}

// This function makes no record larger, so it works even when a restore has filled the disks.
std::optional<std::uint64_t> tend_restore(Index& index, std::uint64_t silence_ms) {
  auto state = index.get<Restoration>(Kind::restoration, {});
  if (!state || !state->is_running) return std::nullopt;
  // A last step far in the future also counts as silence. Otherwise a wrong clock would keep the
  // blocks of the restore until that time.
  const auto is_recent = [&](std::uint64_t now_ms) {
    return std::max(now_ms, state->time_ms) - std::min(now_ms, state->time_ms) < silence_ms;
  };
  // This node's clock may be wrong, so the collector's time must agree.
  if (is_recent(index.now_ms()) || (index.asker() && is_recent(index.asker()->confirmed_ms))) {
    return state->run;
  }
  state->is_running = false;
  index.put(Kind::restoration, {}, *state);
  drop_staged(index);
  return std::nullopt;
}

bool is_half_restored(Index& index) {
  const auto state = index.get<Restoration>(Kind::restoration, {});
  return state && (state->phase == Phase::installing || state->half_installed);
}

void forget_restore(Index& index) {
  if (!index.draft().remove(sort_key(Kind::restoration, {}))) return;
  index.remove(Kind::restoration, progress_name);
  drop_staged(index);
}

std::size_t behind_restored_uploads(Index& index, BytesView upload) {
  return index.seek(Kind::open, Bytes(upload.substr(0, sizeof(Restoration::revision))) + '\xff');
}

}  // namespace coterie::s3
