#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "ring/epoch.h"

/// The epoch says which Redis database a bucket is, and how its keys are laid out. These functions
/// choose both for a bucket of which the epoch does not say it yet.
namespace coterie::redis {

/// The settings redis.databases and redis.atomic of one node.
struct FileSettings {
  std::vector<std::string> databases;  ///< empty if the node has no Redis port
  std::vector<std::string> atomic;
  /// Whether the file contains the setting. If it does not, the setting has its default.
  bool states_databases = false;
  bool states_atomic = false;

  bool operator==(const FileSettings&) const = default;
};

/// Settings that the files of one or more nodes contain.
struct NodeFile {
  FileSettings settings;
  std::vector<NodeId> nodes;
};

/// The question whether a bucket holds Redis keys in a layout. An eventual bucket has no layout.
struct Probe {
  BucketId bucket;
  KeyLayout layout = KeyLayout::none;

  auto operator<=>(const Probe&) const = default;
};
using Findings = std::map<Probe, bool>;

struct Choice {
  enum class State : std::uint8_t { made, needs_probe, refused };

  BucketId bucket;
  State state = State::made;
  std::uint32_t number = 0;
  KeyLayout layout = KeyLayout::none;
  Probe probe = {};  ///< the question that must be answered next
  /// Says how the files differ, and what to do. Empty if they agree. A refused choice always has
  /// this text.
  std::string dispute = {};
};

/// Returns a choice for each bucket that is to serve Redis but lacks its number or its layout.
///
/// The files decide if they agree, unless all stored keys are in the other layout. If they differ,
/// the stored keys decide. If the keys do not show the answer, the choice is refused.
[[nodiscard]] std::vector<Choice> choose_databases(std::span<const Bucket> buckets,
                                                   std::span<const NodeFile> files,
                                                   const Findings& findings);
/// The same for buckets that hold no keys.
[[nodiscard]] std::vector<Choice> choose_for_empty(std::span<const Bucket> buckets,
                                                   std::span<const NodeFile> files);

/// Writes the choices that are made into the draft of an epoch. It keeps what the epoch already
/// says. Returns false if nothing has changed.
bool adopt_choices(EpochContents& next, std::span<const Choice> choices);

/// Returns a text for each setting in the files that is ignored, because the epoch contradicts it.
[[nodiscard]] std::vector<std::string> contradictions(std::span<const Bucket> buckets,
                                                      std::span<const NodeFile> files);

/// Returns a text such as "nodes 1a2b3c4d, 5e6f7a8b". It leaves out the end of a long list.
[[nodiscard]] std::string nodes_named(std::span<const NodeId> nodes);

}  // namespace coterie::redis
