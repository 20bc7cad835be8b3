#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/wire/messages.h"

namespace coterie::transfer {

struct PurgeEntry {
  Bytes key;
  std::uint64_t digest = 0;
  wire::Purging what = wire::Purging::erase;

  bool operator==(const PurgeEntry&) const = default;
};

/// One owner's list of the records that it could purge.
struct PurgeListing {
  std::vector<PurgeEntry> entries;  // sorted by key
  // The exclusive upper bound of the key range that the list covers; empty if there is no bound.
  Bytes reach;
  Generation generation;  // the generation of the copy when it made the list
  Generation purged;      // the generation of the last purge that the copy has applied
  ActorId actor;          // the actor that the owner's copy had when it made the list
};

/// An owner's answer in the step `apply`.
struct PurgeCompared {
  /// The indexes of the batch's entries of kind `fold` that have not changed.
  std::vector<std::uint16_t> foldable;
  ActorId actor;
};

/// Coordinates the erasing of one partition's tombstones and expired values (docs/architecture.md,
/// Deletes and expiry). It handles the records in batches, with three steps per batch:
/// 1. All N owners list the records that could be purged, and report their copy's generation.
/// 2. All owners durably raise their generation above every reported one. An owner must refuse if
///    its copy is not the one that made the list: the current copy may have been restored to an
///    older state, and must not get the new generation.
/// 3. Each owner purges the records that all owners listed with identical content, unless they have
///    changed since.
///
/// The generations keep deleted data from coming back. Suppose that step 2 raises them to 7. Every
/// owner already holds the tombstone by then, so any older version of the record was read under
/// generation 6 or lower. After purging the tombstone, an owner refuses all records that were read
/// under those generations.
///
/// Slow owners are not refused by mistake, because all owners reach 7 before any of them purges. An
/// owner that later reports a lower generation has lost data. A round that ends early only leaves
/// some generations raised, which is harmless.
///
/// If there are sloppy buckets, members that are not owners may hold hints for the partition. These
/// members are called bystanders. Between steps 2 and 3, each bystander is asked to raise its own
/// generation for the partition, and must refuse if it still holds any such hints. Afterwards it
/// accepts no record that was read under a lower generation, so no hint can bring back purged data.
/// If a bystander refuses an owner's record for this reason, that owner was restored to an older
/// state.
///
/// The counters of merging buckets need a fourth step, `fold`. It is for those that no owner found
/// changed in step 3, after which no old message can bring a further addition to their sealed
/// chains.
///
/// This class does no I/O. It is copyable, because the state explorer (tests/explore) needs that.
/// It ignores duplicate replies, and replies to requests of an earlier step.
class PurgeRound {
 public:
  enum class Step : std::uint8_t { list, raise, clear, apply, fold, done, abandoned };
  struct Question {
    std::uint64_t id = 0;
    /// The index of the node to ask. The owners come first, then the other members. Those members
    /// are asked only in the step `clear`, which makes sure that they hold no hints for the
    /// partition.
    std::size_t owner = 0;
  };

  explicit PurgeRound(std::size_t owners, std::size_t bystanders = 0);

  /// Returns the requests to send now, and removes them from the queue. step() gives their kind.
  [[nodiscard]] std::vector<Question> take_questions();
  [[nodiscard]] Step step() const { return step_; }
  /// Returns the key at which the owners must start listing their records. Valid while step() is
  /// `list`.
  [[nodiscard]] const Bytes& from() const { return from_; }
  /// Returns the generation of this purge. Valid while step() is `raise`, `clear`, `apply` or
  /// `fold`.
  [[nodiscard]] Generation generation() const { return generation_; }
  /// Returns the generation of the last purge that any owner has applied. An owner whose generation
  /// is lower has been restored to an older state. In the step `raise`, such an owner must reply
  /// with an error instead of raising its generation.
  [[nodiscard]] Generation purged() const { return purged_; }
  /// Returns the actor that this owner's copy had when it listed its records. In the step `raise`,
  /// the owner must reply with an error if its actor has changed since.
  [[nodiscard]] ActorId actor(std::size_t owner) const {
    return owner < owners_ ? listings_[owner].actor : ActorId{};
  }
  /// For the steps `apply` and `fold`: returns the records to purge, which all owners have listed
  /// with the same content.
  [[nodiscard]] const std::vector<PurgeEntry>& batch() const { return batch_; }
  [[nodiscard]] const std::vector<std::uint16_t>& foldable() const { return foldable_; }

  void on_listed(std::uint64_t id, PurgeListing listing);
  void on_raised(std::uint64_t id, Generation generation);
  void on_applied(std::uint64_t id, const PurgeCompared& compared = {});
  void on_failed(std::uint64_t id, const Error& error);

  /// Returns the index of the node that made the purge fail; reason() says why. Valid once step()
  /// is `abandoned`.
  [[nodiscard]] std::size_t blamed() const { return blamed_; }
  [[nodiscard]] const std::string& reason() const { return reason_; }
  /// Returns the number of tombstones and expired values that still differ between the owners.
  [[nodiscard]] std::uint64_t unequal() const { return unequal_; }

 private:
  enum class Answer : std::uint8_t { waiting, given, left_out };

  [[nodiscard]] std::optional<std::size_t> take(std::uint64_t id);
  void ask(Step step);
  void advance();
  void compare();
  [[nodiscard]] bool keep_foldable();

  Step step_ = Step::list;
  std::size_t owners_;
  std::size_t bystanders_;
  std::uint64_t last_id_ = 0;
  // The requests of the current step have consecutive ids, beginning with this one.
  std::uint64_t first_id_ = 0;
  std::vector<Question> questions_;
  std::vector<Answer> answers_;
  std::vector<PurgeListing> listings_;
  Bytes from_;
  // The key at which the next batch of records begins. Empty if the current batch is the last.
  Bytes reach_;
  Generation generation_;
  Generation purged_;
  bool is_one_behind_ = false;
  std::vector<PurgeEntry> batch_;
  // The indexes of the entries to fold that no owner has found changed so far.
  std::vector<std::uint16_t> foldable_;
  std::size_t blamed_ = 0;
  std::string reason_;
  std::uint64_t unequal_ = 0;
};

}  // namespace coterie::transfer
