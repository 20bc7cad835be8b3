#pragma once

#include <algorithm>
#include <functional>
#include <string>

#include "base/limits/account_limits.h"
#include "base/limits/activity_limits.h"
#include "base/limits/index_limits.h"
#include "base/wire/fields.h"

namespace coterie::wire {

/// A bound of a range of stored keys may be one byte longer than the longest key, because "just
/// after key K" is written as K followed by a zero byte.
inline constexpr std::size_t bound_bytes = limits::stored_key_bytes + 1;
inline constexpr std::uint8_t tree_depth_most = 6;
/// The deepest level of a Merkle tree whose cells have children.
inline constexpr std::uint8_t tree_level_most = tree_depth_most - 1;
inline constexpr std::size_t tree_children = 16;

/// The checks that need more than a limit. The attributes `rule` and `entry_rule` in the schema
/// name them. A rule sees the fields that have been read so far, and runs even after an error.
namespace rules {

// Sessions.

inline void versions(const Hello& hello, Fields& fields) {
  fields.require(0 < hello.version_oldest && hello.version_oldest <= hello.version,
                 "its oldest protocol version is greater than its newest");
  if (hello.version_oldest <= protocol_version && protocol_version_oldest <= hello.version) return;
  const auto range = [](unsigned oldest, unsigned newest) {
    return std::to_string(oldest) + " to " + std::to_string(newest);
  };
  fields.require(false,
                 "the other side uses protocol versions " +
                     range(hello.version_oldest, hello.version) + ", and this build uses " +
                     range(protocol_version_oldest, protocol_version) +
                     "; upgrade one version at a time",
                 ErrorCode::unsupported_version);
}

inline void authentication(const Hello& hello, Fields& fields) {
  fields.require(hello.authentication == 0, "this build does not know the method of authentication",
                 ErrorCode::unsupported_version);
}

// Keys, puts and scans.

void key_parts(const auto& key, Fields& fields) {
  fields.within(key.partition_key.size() + key.sort_key.size(), limits::key_bytes,
                "partition key and sort key together", " bytes");
}

/// Only the results of a query may have longer keys, because they may come from registers.
void entry_keys(const auto& page, Fields& fields) {
  for (const auto& entry : page.entries) key_parts(entry, fields);
}

void key(const auto& message, Fields& fields) {
  key_parts(message.key, fields);
}

/// Checks a record's key as nodes store it (storage/records/key.h).
void stored_key(const auto& message, Fields& fields) {
  fields.require(message.key.size() > limits::stored_key_bytes - limits::key_bytes,
                 "the key is too short");
}

inline void time_to_live(const Put& put, Fields& fields) {
  constexpr auto most = static_cast<std::uint64_t>(limits::time_to_live_most.count());
  if (put.time_to_live_ms > most) [[unlikely]] {
    fields.refuse_value("the time to live in milliseconds", put.time_to_live_ms,
                        "at most " + std::to_string(most) + " ms are allowed");
  }
}

inline void delete_has_no_value(const Put& put, Fields& fields) {
  fields.require(!put.is_delete || put.value.empty(), "a delete carries no value");
  fields.require(!put.is_delete || !put.is_change, "a delete carries no change");
}

/// Lowers the number of records that a scan asks for to the size of one page.
void page_records(auto& scan, Fields& /*fields*/) {
  scan.limit_records =
      std::min(scan.limit_records, static_cast<std::uint32_t>(limits::scan_page_records));
}

void sort_key_range(const auto& scan, Fields& fields) {
  const std::size_t sort_key_bytes = std::max(scan.sort_key_from.size(), scan.sort_key_to.size());
  fields.require(sort_key_bytes == 0 || !scan.partition_key.empty(),
                 "a range of sort keys needs a partition key; name it");
  fields.require(scan.partition_key.size() + sort_key_bytes <= limits::key_bytes,
                 "partition key and sort key together are too long", ErrorCode::too_large);
}

// Anti-entropy.

inline void tree_difference(const TreeRootsReply& reply, Fields& fields) {
  const TreeDifference& tree = reply.differing.back();
  fields.require(tree.place < reply.states.size(),
                 "a difference belongs to no partition of the request");
  fields.require(tree.depth <= tree_depth_most, "a tree is too deep");
  fields.within(tree.cells.size(), tree_children, "a tree's first level");
  fields.require(tree.cells.size() == (tree.depth == 0 ? 0 : tree_children),
                 "a tree's first level has 16 cells");
}

inline void tree_parents(const TreeCells& message, Fields& fields) {
  const unsigned level = std::min(message.level, tree_level_most);
  for (const std::uint64_t parent : message.parents) {
    fields.require((parent >> (4 * level)) == 0, "a cell lies outside its level");
  }
}

inline void record_answer(const RecordAnswer& answer, Fields& fields) {
  fields.require(answer.record.empty() == (answer.state != RecordState::differing),
                 "a record that differs is missing, or one that does not differ was sent");
}

// Purges and changes of owners.

void keys_ascend(const auto& message, Fields& fields) {
  const auto& list = message.entries;
  fields.require(list.size() == 1 || list[list.size() - 2].key < list.back().key,
                 "the keys are not in ascending order");
}

void stream_session(const auto& message, Fields& fields) {
  fields.require(!message.receiver.is_zero() && message.session != 0,
                 "the session number is missing");
}

inline void stream_entry(const StreamBatchReply& reply, Fields& fields) {
  keys_ascend(reply, fields);
  fields.require(reply.reach.empty() || reply.entries.back().key < reply.reach,
                 "a record lies after the end of the batch");
}

inline void sources(const PartitionEvidence& evidence, Fields& fields) {
  fields.within(evidence.covered.size(), limits::copies_most, "the list of sources");
}

inline void partitions_ascend(const ChangeEvidenceReply& reply, Fields& fields) {
  const auto& list = reply.partitions;
  fields.require(list.size() == 1 || list[list.size() - 2].partition < list.back().partition,
                 "the partitions are not in ascending order");
}

inline void partition_sizes(const NodeFactsReply& facts, Fields& fields) {
  const auto& list = facts.partitions;
  fields.require(list.size() == facts.partition_bytes.size(),
                 "the number of partitions differs from the number of their sizes");
  const bool ascend = std::ranges::adjacent_find(list, std::greater_equal{}) == list.end();
  fields.require(ascend && (list.empty() || list.back() < limits::partitions_most),
                 "the partitions are not in ascending order, or one does not exist");
}

// Votes on epochs, and life marks.

void ballot(const auto& message, Fields& fields) {
  fields.require(message.ballot.round != 0 && !message.ballot.proposer.is_zero(),
                 "the ballot is missing");
}

inline void vote(const EpochVote& vote, Fields& fields) {
  const bool has_accepted = vote.accepted.round != 0;
  fields.require(vote.verdict == EpochVerdict::granted || !has_accepted,
                 "only a promise may contain an accepted epoch");
  const bool has_epoch = has_accepted || vote.verdict == EpochVerdict::decided;
  fields.require(has_epoch == !vote.epoch.empty(), "the epoch is missing, or there should be none");
}

inline void logs(const LifeMark& mark, Fields& fields) {
  fields.within(mark.logs.size(), limits::shards_most, "the list of logs");
}

}  // namespace rules
}  // namespace coterie::wire
