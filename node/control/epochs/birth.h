#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "base/random.h"
#include "base/wire/messages.h"
#include "node/config/config.h"
#include "ring/epoch.h"

namespace coterie {

/// Decides the first epoch (docs/architecture.md, Topology). Only the first node of
/// `initial_members` proposes it, in three steps:
/// 1. It waits until every member has said that it is empty and has the same configuration.
/// 2. It makes the epoch and stores it durably. It never makes another one.
/// 3. It sends the epoch to the other members until all of them have stored it.
///
/// So there is at most one first epoch, whichever nodes crash. A proposer that has lost its disk
/// stops at step 1 when it finds members that are not empty. If the cluster has grown and all its
/// initial members have lost their disks, only the later members know of it; see has_outgrown().
///
/// The epoch has the Redis settings of the members' files, and allows transactions. If a member
/// runs an older release, later epochs add both.
///
/// This class does no I/O: the caller sends the requests, stores the proposal and reports the
/// answers.
class Birth {
 public:
  struct Options {
    NodeId self;
    Config config;
  };

  enum class Ask : std::uint8_t { info, accept };
  struct Question {
    Ask ask = Ask::info;
    Address to;
  };

  Birth(Options options, Random random);

  [[nodiscard]] bool is_proposer() const;
  /// Returns a hash of all settings that must be the same on all members.
  [[nodiscard]] std::uint64_t configuration_hash() const { return configuration_hash_; }
  /// Describes this node to the proposer of the first epoch. `is_empty` says that this node has no
  /// epoch and no data. The answer points to a string in this object, so it must not outlive this
  /// object.
  [[nodiscard]] wire::BirthInfoReply info(bool is_empty) const;

  /// Starts offering the proposed first epoch to the members, through questions(). Call this once
  /// the proposal is durable, whether this run or an earlier one stored it.
  void resume(std::shared_ptr<const Epoch> proposal);
  /// Returns the requests that the proposer should send now. Until a first epoch has been proposed,
  /// every call asks all members, so that the proposal is based on recent answers. Call this
  /// periodically until the first epoch is decided.
  [[nodiscard]] std::vector<Question> questions() const;
  void on_info(const Address& from, const Result<wire::BirthInfoReply>& reply);
  void on_accepted(const Address& from);
  void on_refused(const Address& from, const std::string& why);

  /// Returns the proposal for the first epoch once all members have answered, and nullptr before
  /// that. The proposal is returned only once. The caller must store it durably and then pass it to
  /// resume().
  [[nodiscard]] std::shared_ptr<const Epoch> take_proposal();
  /// Returns the proposed first epoch once it is durable, and nullptr before that.
  [[nodiscard]] const std::shared_ptr<const Epoch>& proposal() const { return proposal_; }
  /// Returns the first epoch once all members have stored it, or nullptr before that.
  [[nodiscard]] std::shared_ptr<const Epoch> decided() const;
  /// Checks whether this node may store a first epoch that the proposer has sent. If not, returns
  /// `refused` with the reason.
  [[nodiscard]] Result<void> admits(const Epoch& epoch) const;
  /// Returns true if `epoch` has a member at this node's address, and one that is not among the
  /// initial members. That cluster may have data even if all initial members are empty.
  [[nodiscard]] bool has_outgrown(const Epoch& epoch) const;
  /// Returns true if this node's cluster `own` was founded by nodes that belong to `other` and had
  /// lost their disks: `other` is larger, and has a member at each address of `own`.
  [[nodiscard]] static bool is_founded_within(const Epoch& own, const Epoch& other);
  [[nodiscard]] NodeId self() const { return options_.self; }
  [[nodiscard]] const std::string& own_address() const { return own_address_; }
  /// Explains to operators why the cluster has not formed yet, with one line per member.
  [[nodiscard]] std::vector<std::string> blockers() const;

 private:
  void propose_if_complete();
  [[nodiscard]] Result<Epoch> with_settings(const Epoch& bare) const;

  Options options_;
  Random random_;
  Address own_;
  std::string own_address_;  // this node's gossip address as text; info() points into it
  std::uint64_t configuration_hash_ = 0;
  Bytes own_settings_;
  std::map<Address, Member> infos_;
  std::map<Address, Bytes> settings_;  // the encoded SharedSettings of each member
  std::map<Address, std::uint64_t> features_;
  std::map<Address, std::string> problems_;
  std::map<Address, bool> accepted_;
  std::shared_ptr<const Epoch> fresh_;     // a proposed first epoch, not yet durable
  std::shared_ptr<const Epoch> proposal_;  // the proposed first epoch, once it is durable
};

}  // namespace coterie
