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
  // The list has only the records with keys below this one. Empty if it has all records.
  Bytes reach;
  Generation generation;  // the generation of the copy when it made the list
  Generation purged;      // the generation of the last purge that the copy has applied
  ActorId actor;          // the actor of the copy
};

/// The purge of one partition (docs/architecture.md, Deletes and expiry). It handles the records
/// page by page. For each page, it takes three steps:
/// 1. All N owners list the records that could be purged, and the generation of their copy.
/// 2. All owners durably raise their generation above all listed ones. An owner must refuse if its
///    copy is not the one that made the list. Its present copy may have come back from an old
///    state, and must not get the new generation.
/// 3. Each owner purges the records that all owners have listed with the same content, if they have
///    not changed since then.
///
/// After a purge, data that is older than the purged records cannot come back, for the following
/// reasons. Let P be the generation of the purge. Every owner already held the record when it
/// raised its generation to P. From then on, it holds a record that includes the purged one, or it
/// has purged it, too. An owner that has purged the record refuses all records that were read under
/// a generation below P. So it never gets older data than the purged record again. Slow owners are
/// not refused by mistake, because all owners had reached P before any of them purged. If an owner
/// shows a lower generation after that, it has lost data. If a round ends early, some generations
/// are higher than before, which does no harm.
///
/// If there are sloppy buckets, members that are not owners may keep hints of the partition. They
/// are called bystanders. Between steps 2 and 3, each bystander is asked to raise the generation
/// under which it keeps such hints. It must refuse if it keeps any hints of the partition. Once it
/// has raised the generation, it accepts no record that was read under a lower generation, so no
/// hint can bring back purged data. If a bystander refuses an owner's record because its generation
/// is too low, that owner was restored from an old copy.
///
/// This class does no I/O. It can be copied, which the explorer (tests/explore) needs. It ignores
/// answers to questions of an earlier step, and repeated answers.
class PurgeRound {
 public:
  enum class Step : std::uint8_t { list, raise, clear, apply, done, abandoned };
  struct Question {
    std::uint64_t id = 0;
    /// The index of the node to ask. The owners come first. The other members, which may keep
    /// hints, follow them and are asked in the step `clear`.
    std::size_t owner = 0;
  };

  explicit PurgeRound(std::size_t owners, std::size_t bystanders = 0);

  /// Returns the requests to send now, each only once. step() says which kind of request they are.
  [[nodiscard]] std::vector<Question> take_questions();
  [[nodiscard]] Step step() const { return step_; }
  /// For the step `list`: returns the key from which the owners must list their records.
  [[nodiscard]] const Bytes& from() const { return from_; }
  /// For the steps `raise`, `clear` and `apply`: returns the generation of the purge.
  [[nodiscard]] Generation generation() const { return generation_; }
  /// For the step `raise`: returns the generation of the last purge that any owner has applied. An
  /// owner with a lower generation was restored from an old copy. It must answer with an error, and
  /// not raise its generation.
  [[nodiscard]] Generation purged() const { return purged_; }
  /// For the step `raise`: returns the actor that this owner's copy had when it listed its records.
  /// If the owner has another copy by now, it must answer with an error.
  [[nodiscard]] ActorId actor(std::size_t owner) const {
    return owner < owners_ ? listings_[owner].actor : ActorId{};
  }
  /// For the step `apply`: returns the records to purge, which all owners have listed with the same
  /// content.
  [[nodiscard]] const std::vector<PurgeEntry>& batch() const { return batch_; }

  void on_listed(std::uint64_t id, PurgeListing listing);
  void on_raised(std::uint64_t id, Generation generation);
  void on_applied(std::uint64_t id);
  void on_failed(std::uint64_t id, const Error& error);

  /// For the step `abandoned`: returns the owner that made the purge fail. reason() says why.
  [[nodiscard]] std::size_t blamed() const { return blamed_; }
  [[nodiscard]] const std::string& reason() const { return reason_; }
  /// Returns the number of tombstones and expired values that are not the same at all owners yet.
  [[nodiscard]] std::uint64_t unequal() const { return unequal_; }

 private:
  enum class Answer : std::uint8_t { waiting, given, left_out };

  [[nodiscard]] std::optional<std::size_t> take(std::uint64_t id);
  void ask(Step step);
  void advance();
  void compare();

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
  Bytes reach_;  // where the next batch of records begins; empty if there is none
  Generation generation_;
  Generation purged_;
  bool is_one_behind_ = false;
  std::vector<PurgeEntry> batch_;
  std::size_t blamed_ = 0;
  std::string reason_;
  std::uint64_t unequal_ = 0;
};

}  // namespace coterie::transfer
