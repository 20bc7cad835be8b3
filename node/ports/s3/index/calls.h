#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "node/ports/s3/formats/fault.h"
#include "node/ports/s3/index/fields.h"
#include "node/ports/s3/index/records.h"

/// The calls that read and change an index. Each one is atomic. A call that fails changes nothing.
namespace coterie::s3 {

inline constexpr std::string_view function_name = "s3";

struct Done {};

/// How a call uses its register.
enum class Use : std::uint8_t { reads, changes };
/// Most calls fail with no_such_bucket unless their bucket exists. Some work on any register, and
/// some of those use the catalog as well.
enum class Reach : std::uint8_t { bucket, any, catalog_too };

template <class T, Use U, Reach R = Reach::bucket>
struct Traits {
  using Reply = T;
  static constexpr Use use = U;
  static constexpr Reach reach = R;
};

/// What all members know. Each value includes those before it. Earlier releases read it as a flag.
enum class Known : std::uint8_t { format_1, format_2, hidden_checksums };

/// What a call says about the request for which it is made. The index decides on the rights, so a
/// new policy holds at all nodes at once.
struct Asker {
  Sender sender = {};
  Action action = Action::none;
  std::string name = {};  ///< see Wish::name
  /// The time, if the clocks of the cluster confirm it, or else 0. No retention ends before it.
  std::uint64_t confirmed_ms = 0;
  Known known = Known::format_1;

  [[nodiscard]] bool may_upgrade() const { return known >= Known::format_2; }
  [[nodiscard]] bool is_granted() const {
    return action == Action::none || decide(sender, {action, name}, {}).has_value();
  }
  static auto fields(auto& self) {
    return std::tie(self.sender, self.action, self.name, self.confirmed_ms, self.known);
  }
};

/// Returns true if the id is one that an earlier release would take for the current object.
[[nodiscard]] inline bool is_own_id(const std::optional<VersionId>& version) {
  return version.value_or(null_version) != null_version;
}

/// When a lifecycle rule will delete an object.
struct Expiry {
  std::uint64_t time_ms = 0;
  std::string rule = {};

  static auto fields(auto& self) { return std::tie(self.time_ms, self.rule); }
};

struct Stored {
  Stamp stamp = {};
  Checksum checksum = {};
  std::optional<Expiry> expiry = {};
  VersionId version = null_version;

  static auto fields(auto& self) { return std::tie(self.stamp, self.checksum, self.expiry); }
  static auto later(auto& self) { return std::tie(self.version); }
};

// ---- Buckets

struct CreateBucket {
  using Is = Traits<Done, Use::changes, Reach::catalog_too>;
  std::string bucket = {};
  bool is_public = false;
  bool is_writable = false;
  bool has_locking = false;

  [[nodiscard]] bool needs_format_2() const { return is_writable || has_locking; }
  static auto fields(auto& self) { return std::tie(self.bucket, self.is_public); }
  static auto later(auto& self) { return std::tie(self.is_writable, self.has_locking); }
};

/// A call of the catalog. It creates all these buckets, unless the catalog has ever listed a
/// bucket. Returns true if it has created them.
struct CreateFirstBuckets {
  using Is = Traits<bool, Use::changes, Reach::any>;
  std::vector<std::string> buckets = {};

  static auto fields(auto& self) { return std::tie(self.buckets); }
};

/// Aborts the multipart uploads of an empty bucket, and deletes it. Returns false if there were too
/// many for one change, so that the call must be repeated.
struct DeleteBucket {
  using Is = Traits<bool, Use::changes, Reach::catalog_too>;
  std::string bucket = {};

  static auto fields(auto& self) { return std::tie(self.bucket); }
};

/// Returns the bucket's head and the document of one setting. That is empty if the bucket lacks it.
struct ReadBucket {
  using Is = Traits<std::pair<Head, Bytes>, Use::reads>;
  std::optional<Setting> setting = {};

  static auto fields(auto& self) { return std::tie(self.setting); }
};

/// An empty document removes the setting.
struct WriteSetting {
  using Is = Traits<Done, Use::changes>;
  Setting setting = Setting::cors;
  Bytes document = {};
  std::vector<Rule> rules = {};  ///< for Setting::lifecycle

  static auto fields(auto& self) { return std::tie(self.setting, self.document, self.rules); }
};

struct SetPublic {
  using Is = Traits<Done, Use::changes>;
  bool is_public = false;
  bool is_writable = false;

  [[nodiscard]] bool needs_format_2() const { return is_writable; }
  static auto fields(auto& self) { return std::tie(self.is_public); }
  static auto later(auto& self) { return std::tie(self.is_writable); }
};

/// Only checks the rights of the Asker. Without an action, it fails if only grants allow changes.
struct Authorize {
  using Is = Traits<Done, Use::reads>;
};

/// An empty document removes the policy. If that policy was public, or if there was none, the
/// bucket's ACL also becomes private.
struct WritePolicy {
  using Is = Traits<Done, Use::changes>;
  Bytes document = {};
  std::vector<Statement> statements = {};

  static auto fields(auto& self) { return std::tie(self.document, self.statements); }
};

struct SetAccessBlock {
  using Is = Traits<Done, Use::changes>;
  std::optional<AccessBlock> block = {};

  static auto fields(auto& self) { return std::tie(self.block); }
};

/// Earlier releases have stored lifecycle rules without their parts for old versions. So the call
/// brings the rules again. They are taken if the bucket still has their document.
struct SetVersioning {
  using Is = Traits<Done, Use::changes>;
  Versioning versioning = Versioning::enabled;
  WriteSetting lifecycle = {.setting = Setting::lifecycle};

  static auto fields(auto& self) { return std::tie(self.versioning, self.lifecycle); }
};

/// Turns the object lock on for ever, and sets the default retention.
struct SetLocking {
  using Is = Traits<Done, Use::changes>;
  Locking locking = {};

  static auto fields(auto& self) { return std::tie(self.locking); }
};

struct Catalog {
  std::vector<std::pair<std::string, Head>> buckets = {};  ///< sorted by name
  bool is_held = false;                                    ///< true while a backup runs

  static auto fields(auto& self) { return std::tie(self.buckets, self.is_held); }
};

/// Runs on the catalog.
struct ReadCatalog {
  using Is = Traits<Catalog, Use::reads, Reach::any>;
  bool wants_buckets = true;

  static auto fields(auto& self) { return std::tie(self.wants_buckets); }
};

/// Runs on the catalog, and updates the sizes of a bucket there.
struct ReportSizes {
  using Is = Traits<Done, Use::changes, Reach::any>;
  std::string bucket = {};
  Sizes sizes = {};

  static auto fields(auto& self) { return std::tie(self.bucket, self.sizes); }
};

/// Copies the head into the catalog. It removes both if the bucket is deleted and has no garbage.
struct Publish {
  using Is = Traits<Done, Use::changes, Reach::catalog_too>;
  std::string bucket = {};

  static auto fields(auto& self) { return std::tie(self.bucket); }
};

// ---- The life of an upload

/// Opens an upload, which may then write blocks up to `bytes`. To spare the client a vain upload,
/// it already checks what the commit will check. Returns the id, and the checksum algorithm of the
/// multipart upload.
struct Open {
  using Is = Traits<std::pair<UploadId, Algorithm>, Use::changes>;
  std::string name = {};
  Conditions conditions = {};
  UploadId multipart = {};
  std::uint64_t bytes = 0;
  std::uint64_t salt = 0;  ///< a random number
  Visibility visibility = Visibility::like_bucket;
  std::uint64_t least_bytes = 0;  ///< the size of the object, if that is known

  static auto later(auto& self) { return std::tie(self.least_bytes); }
  static auto fields(auto& self) {
    return std::tie(self.name, self.conditions, self.multipart, self.bytes, self.salt,
                    self.visibility);
  }
};

/// Says that an open upload is alive, and may write blocks up to `bytes`.
struct Renew {
  using Is = Traits<Done, Use::changes>;
  UploadId upload = {};
  std::uint64_t bytes = 0;

  static auto fields(auto& self) { return std::tie(self.upload, self.bytes); }
};

/// Gives up an upload that has begun to write `bytes`. Does nothing if the upload is not open. So
/// it is safe after a commit with an unknown outcome.
struct Abandon {
  using Is = Traits<Done, Use::changes, Reach::any>;
  UploadId upload = {};
  std::uint64_t bytes = 0;

  static auto fields(auto& self) { return std::tie(self.upload, self.bytes); }
};

/// Makes an object visible. An inline object brings its data, and any other needs an open upload.
struct Commit {
  using Is = Traits<Stored, Use::changes>;
  std::string name = {};
  Conditions conditions = {};
  Object object = {};
  Bytes data = {};

  [[nodiscard]] bool needs_format_2() const { return object.attributes.has_lock(); }
  static auto fields(auto& self) {
    return std::tie(self.name, self.conditions, self.object, self.data);
  }
};

// ---- Objects

/// `first` and `last` are as in the header Range: without `first`, `last` counts the final bytes.
struct Range {
  std::optional<std::uint64_t> first = {};
  std::optional<std::uint64_t> last = {};

  static auto fields(auto& self) { return std::tie(self.first, self.last); }
};

struct Found {
  Object object = {};
  std::optional<Expiry> expiry = {};
  bool is_public = false;
  bool is_partial = false;
  /// The selected bytes. A range that lies outside of the object selects none.
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
  Bytes data = {};               ///< the selected bytes of an inline object
  Extents extents = {};          ///< the selected bytes of any other object
  std::vector<Part> parts = {};  ///< the selected part, or all for Want::parts
  bool has_versions = false;     ///< true if the bucket has, or once had, versions
  bool has_locking = false;

  static auto later(auto& self) { return std::tie(self.has_versions, self.has_locking); }
  static auto fields(auto& self) {
    return std::tie(self.object, self.expiry, self.is_public, self.is_partial, self.offset,
                    self.bytes, self.data, self.extents, self.parts);
  }
};

struct Read {
  using Is = Traits<Found, Use::reads>;
  enum class Want : std::uint8_t { head, bytes, parts };
  std::string name = {};
  bool needs_public = false;  ///< true if the client has no right of its own
  Want want = Want::head;
  std::optional<Range> range = {};
  std::string if_range = {};  ///< an ETag or a date; the range counts only if the object has it
  std::uint32_t part = 0;     ///< selects this part, counted from 1
  std::optional<VersionId> version = {};

  [[nodiscard]] bool needs_format_2() const { return is_own_id(version); }
  static auto later(auto& self) { return std::tie(self.version); }
  static auto fields(auto& self) {
    return std::tie(self.name, self.needs_public, self.want, self.range, self.if_range, self.part);
  }
};

/// Changes an object's attributes. New headers make it count as modified. In a bucket with
/// versions, they fail with precondition_failed, because they need a new version.
struct Amend {
  using Is = Traits<Stored, Use::changes>;
  std::string name = {};
  Conditions conditions = {};
  std::optional<Pairs> headers = {};
  std::optional<Pairs> tags = {};
  std::optional<Visibility> visibility = {};
  std::optional<Retention> retention = {};
  std::optional<bool> legal_hold = {};

  [[nodiscard]] bool needs_format_2() const {
    return retention || legal_hold || is_own_id(conditions.version);
  }
  static auto later(auto& self) { return std::tie(self.retention, self.legal_hold); }
  static auto fields(auto& self) {
    return std::tie(self.name, self.conditions, self.headers, self.tags, self.visibility);
  }
};

/// The outcome of deleting one object or version.
struct Deleted {
  Fault fault = Fault::none;
  std::string message = {};
  std::optional<VersionId> marker = {};  ///< the delete marker that was made or removed

  static auto fields(auto& self) { return std::tie(self.fault); }
  static auto later(auto& self) { return std::tie(self.message, self.marker); }
};

/// Deletes the first of these objects, as many as fit into one change. It checks the rights for
/// each. In a bucket with versions, a delete without a version's id only adds a delete marker.
struct Delete {
  using Is = Traits<std::vector<Deleted>, Use::changes>;
  std::vector<std::pair<std::string, Conditions>> objects = {};
  bool lacks_grant = false;  ///< true if only a policy or an ACL can allow one of the deletes

  [[nodiscard]] bool needs_format_2() const {
    return lacks_grant || std::ranges::any_of(objects, [](const auto& each) {
             return is_own_id(each.second.version);
           });
  }
  static auto fields(auto& self) { return std::tie(self.objects); }
};

struct Listing {
  struct Entry {
    std::string name = {};
    Stamp stamp = {};
    UploadId multipart = {};
    bool is_prefix = false;  ///< true for a common prefix, which has only a name
    Version version = {};
    std::string storage_class = {};  ///< empty for STANDARD

    static auto later(auto& self) { return std::tie(self.version, self.storage_class); }
    static auto fields(auto& self) {
      return std::tie(self.name, self.stamp, self.multipart, self.is_prefix);
    }
  };
  std::vector<Entry> entries = {};
  bool has_more = false;

  static auto fields(auto& self) { return std::tie(self.entries, self.has_more); }
};

/// Lists objects, their versions, or unfinished multipart uploads.
struct List {
  using Is = Traits<Listing, Use::reads>;
  bool is_of_multiparts = false;
  bool needs_public = false;
  std::string prefix = {};
  std::string delimiter = {};
  std::string after = {};
  UploadId after_multipart = {};
  std::uint32_t most = 0;
  bool is_of_versions = false;
  std::optional<VersionId> after_version = {};

  static auto later(auto& self) { return std::tie(self.is_of_versions, self.after_version); }
  static auto fields(auto& self) {
    return std::tie(self.is_of_multiparts, self.needs_public, self.prefix, self.delimiter,
                    self.after, self.after_multipart, self.most);
  }
};

// ---- Multipart uploads

struct BeginMultipart {
  using Is = Traits<UploadId, Use::changes>;
  std::string name = {};
  Multipart multipart = {};
  std::uint64_t salt = 0;

  [[nodiscard]] bool needs_format_2() const { return multipart.attributes.has_lock(); }
  static auto fields(auto& self) { return std::tie(self.name, self.multipart, self.salt); }
};

/// Makes an open upload a part. An earlier part with this number becomes garbage.
struct CommitPart {
  using Is = Traits<Stored, Use::changes>;
  std::string name = {};
  UploadId multipart = {};
  Part part = {};
  /// True for a copy from a hidden object. It hides the whole, unless that has an ACL of its own.
  bool is_hidden = false;

  static auto fields(auto& self) {
    return std::tie(self.name, self.multipart, self.part, self.is_hidden);
  }
};

/// Joins parts to an object. The other parts become garbage.
struct Complete {
  using Is = Traits<Stored, Use::changes>;
  std::string name = {};
  UploadId multipart = {};
  Conditions conditions = {};
  std::vector<Part> parts = {};  ///< the numbers, the MD5s and perhaps the checksums
  std::optional<Checksum> checksum = {};
  std::optional<std::uint64_t> bytes = {};

  static auto fields(auto& self) {
    return std::tie(self.name, self.multipart, self.conditions, self.parts, self.checksum,
                    self.bytes);
  }
};

struct AbortMultipart {
  using Is = Traits<Done, Use::changes>;
  std::string name = {};
  UploadId multipart = {};

  static auto fields(auto& self) { return std::tie(self.name, self.multipart); }
};

struct ListParts {
  using Is = Traits<std::pair<Multipart, std::vector<Part>>, Use::reads>;
  std::string name = {};
  UploadId multipart = {};
  std::uint32_t after = 0;
  std::uint32_t most = 0;

  static auto fields(auto& self) {
    return std::tie(self.name, self.multipart, self.after, self.most);
  }
};

// ---- Garbage

struct Tended {
  std::optional<Head> head = {};  ///< its garbage_bytes include the uploads that were given up
  /// The sort keys of some records of garbage that has waited long enough, and their blocks.
  std::vector<std::pair<Bytes, Extents>> garbage = {};

  static auto fields(auto& self) { return std::tie(self.head, self.garbage); }
};

/// Gives up the uploads that have been silent for too long, and finds garbage.
struct Tend {
  using Is = Traits<Tended, Use::changes, Reach::any>;
  std::uint64_t silence_ms = 0;
  std::uint64_t wait_ms = 0;

  static auto fields(auto& self) { return std::tie(self.silence_ms, self.wait_ms); }
};

/// Removes records of garbage whose blocks are erased.
struct Forget {
  using Is = Traits<Done, Use::changes, Reach::any>;
  std::vector<Bytes> keys = {};

  static auto fields(auto& self) { return std::tie(self.keys); }
};

/// Applies the lifecycle rules to some records, from a sort key on. Returns the next sort key, or
/// an empty one at the end.
struct Expire {
  using Is = Traits<Bytes, Use::changes>;
  Bytes from = {};

  static auto fields(auto& self) { return std::tie(self.from); }
};

/// Returns those of the uploads that the index does not know.
struct FindOrphans {
  using Is = Traits<std::vector<UploadId>, Use::reads, Reach::catalog_too>;
  std::string bucket = {};
  std::vector<UploadId> uploads = {};

  static auto fields(auto& self) { return std::tie(self.bucket, self.uploads); }
};

/// The arguments of a call begin with its place in this list, so add new calls at the end.
template <class... Call>
struct CallList {
  template <class Wanted>
  static constexpr char number_of() {
    char number = 0;
    (void)((std::is_same_v<Wanted, Call> || (++number, false)) || ...);
    return number;
  }
};
using Calls = CallList<CreateBucket, DeleteBucket, ReadBucket, WriteSetting, SetPublic, ReadCatalog,
                       ReportSizes, Publish, Open, Renew, Abandon, Commit, Read, Amend, Delete,
                       List, BeginMultipart, CommitPart, Complete, AbortMultipart, ListParts, Tend,
                       Forget, Expire, FindOrphans, CreateFirstBuckets, Authorize, WritePolicy,
                       SetAccessBlock, SetVersioning, SetLocking>;

template <class Call>
using ReplyTo = typename Call::Is::Reply;

/// A call as it travels. An earlier release ignores the asker.
template <class Call>
struct Envelope {
  Call call;
  std::optional<Asker> asker;

  static auto fields(auto& self) { return std::tie(self.call); }
  static auto later(auto& self) { return std::tie(self.asker); }
};

/// Arguments begin with this byte if an earlier release would get them wrong. It then refuses them.
inline constexpr char format_2_mark = '\x7d';

template <class Call>
[[nodiscard]] Bytes arguments_of(const Call& call, const std::optional<Asker>& asker = {}) {
  bool is_marked = asker && !asker->is_granted();
  if constexpr (requires { call.needs_public; }) is_marked = is_marked && !call.needs_public;
  if constexpr (requires { call.needs_format_2(); }) is_marked = is_marked || call.needs_format_2();
  Bytes start(is_marked ? 1 : 0, format_2_mark);
  return encoded(Envelope<const Call&>{call, asker}, start + Calls::number_of<Call>());
}

/// Decodes the result of a call: a zero byte and the reply, or a Failure.
template <class Reply>
[[nodiscard]] Outcome<Reply> reply_in(BytesView result) {
  if (!result.starts_with('\0'))
    return std::unexpected(decoded<Failure>(result).value_or(Failure{}));
  auto reply = decoded<Reply>(result.substr(1));
  if (!reply) return refusal(Fault::internal_error, "the answer of the index is malformed");
  return *std::move(reply);
}

}  // namespace coterie::s3
