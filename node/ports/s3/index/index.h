#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/wire/file_index.h"
#include "node/ports/s3/index/calls.h"
#include "node/registers/draft.h"
#include "ring/file_store.h"

namespace coterie::s3 {

/// The first byte of a sort key. The head lies next to the newest contents and uploads, so that a
/// put changes few pages.
enum class Kind : char {
  rules = 'a',                 ///< the lifecycle rules; with policy_name, the policy's statements
  entry = catalog_entry_mark,  ///< in the catalog: name -> Head
  setting = 'c',               ///< Setting -> document
  contents = 'd',              ///< upload -> the data of an inline object, or the list of parts
  head = 'e',
  open = 'f',                ///< upload -> OpenUpload
  garbage = 'g',             ///< time, first upload -> Extents
  hold = catalog_hold_mark,  ///< in the catalog
  kept = 'k',                ///< upload -> nothing; from its commit until its blocks are erased
  multipart = 'm',           ///< name, zero byte, upload -> Multipart
  object = 'o',              ///< name -> the latest Object, unless that is a delete marker
  part = 'p',                ///< multipart upload, number -> Part
  restoration = 'r',         ///< the latest restore of this bucket
  staged = 's',  ///< sort key in a backup -> its value; `kept`, old upload -> number of the new one
  null_number = 'u',  ///< name -> the number of the old version whose id is "null"
  version = 'v',      ///< name, zero byte, inverted number -> any other Object
  witness = 'w',      ///< in the catalog; it stays when the last bucket goes
};

inline constexpr BytesView policy_name = "policy";

[[nodiscard]] inline Bytes sort_key(Kind kind, BytesView name) {
  return Bytes(1, std::to_underlying(kind)).append(name);
}

[[nodiscard]] inline std::unexpected<Failure> needs_upgrade() {
  return refusal(Fault::not_implemented,
                 "this needs all nodes to run a version that knows policies and versions; "
                 "`cluster-admin members` shows theirs");
}

/// Reads and writes the records of an index or of the catalog as structs. It lives for one call.
class Index {
 public:
  explicit Index(registers::Draft& draft);

  template <class T>
  [[nodiscard]] std::optional<T> get(Kind kind, BytesView name) {
    const auto entry = draft_.get(sort_key(kind, name));
    return entry ? std::optional(decode<T>(entry->value)) : std::nullopt;
  }
  template <class T>
  void put(Kind kind, BytesView name, const T& value) {
    draft_.put(sort_key(kind, name), encoded(value), 0);
  }
  void put(Kind kind, BytesView name, const Object& object);
  [[nodiscard]] bool has(Kind kind, BytesView name) {
    return draft_.get(sort_key(kind, name)).has_value();
  }
  void remove(Kind kind, BytesView name) { draft_.remove(sort_key(kind, name)); }

  /// A record, whose name is its sort key without the kind.
  struct Row {
    BytesView name;
    BytesView value;
  };
  /// Returns the position of the first record of this kind whose name is not less than `name`.
  [[nodiscard]] std::size_t seek(Kind kind, BytesView name = {}) {
    return draft_.position(sort_key(kind, name));
  }
  /// Returns the record at a position, or nullopt if there is none of this kind.
  [[nodiscard]] std::optional<Row> at(Kind kind, std::size_t position);
  [[nodiscard]] bool has_any(Kind kind) { return at(kind, seek(kind)).has_value(); }
  /// If the value is malformed, the call fails in the end, and its writes are undone.
  template <class T>
  [[nodiscard]] T decode(BytesView value) {
    if constexpr (std::is_same_v<T, Object>) {
      // This fails for an object with later fields, but without a checksum behind them.
      if (auto both = decoded<ObjectAndChecksum>(value)) return join(*std::move(both));
    }
    auto out = decoded<T>(value);
    if (!out) is_damaged_ = true;
    return out ? *std::move(out) : T{};
  }

  /// Returns nullopt if the register has no head. Call finish() to store a change of the head.
  [[nodiscard]] std::optional<Head>& stored_head() { return head_; }
  [[nodiscard]] Head& head() { return head_ ? *head_ : head_.emplace(); }
  [[nodiscard]] bool is_open() const { return head_ && head_->is_open; }
  /// Stores the head. Errors: corrupt.
  [[nodiscard]] Result<void> finish();

  /// Gives the index format 2, if all members know that. Call this after all other checks.
  [[nodiscard]] Outcome<void> upgrade();

  /// Says for which request the call is made. Without that, the caller has checked the grants.
  void set_asker(std::optional<Asker> asker) { asker_ = std::move(asker); }
  [[nodiscard]] const std::optional<Asker>& asker() const { return asker_; }
  [[nodiscard]] BucketRights rights();
  /// Decides whether the asker may do this.
  [[nodiscard]] Outcome<void> permit(const Wish& wish);
  /// Decides whether the asker may list this name, and so know that no object has it.
  [[nodiscard]] Outcome<void> permit_listing(BytesView name);
  /// Returns a time that has surely come, even if this node's clock is wrong.
  [[nodiscard]] std::uint64_t confirmed_ms() const {
    return asker_ ? std::min(asker_->confirmed_ms, now_ms()) : 0;
  }
  /// Returns the time that decides what lifecycle rules and the collector may erase. A time that
  /// the caller has confirmed is the upper limit, because this node's clock may be ahead.
  [[nodiscard]] std::uint64_t passed_ms() const {
    return confirmed_ms() != 0 ? confirmed_ms() : now_ms();
  }

  [[nodiscard]] UploadId new_id(std::uint64_t salt) const;
  /// Makes whole uploads garbage.
  void discard(const Extents& uploads);
  /// Returns true if the change is so large that a call should leave further work to the next one.
  [[nodiscard]] bool is_full() const;
  [[nodiscard]] std::uint64_t now_ms() const { return draft_.now_ms(); }
  [[nodiscard]] registers::Draft& draft() { return draft_; }

 private:
  [[nodiscard]] Object join(ObjectAndChecksum both);

  registers::Draft& draft_;
  bool is_damaged_ = false;
  bool hides_checksums_ = false;  // set if this call has read a hidden one, which must stay hidden
  std::optional<Head> head_before_;
  std::optional<Head> head_;
  std::uint64_t writes_before_;
  std::optional<Asker> asker_;
  std::optional<std::vector<Statement>> policy_;  // read when it is first needed
};

}  // namespace coterie::s3
