#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace coterie {

/// What a node knows about the file store, and what its S3 port has done since the start.
struct FileStatus {
  struct Bucket {
    std::string name;
    bool is_deleted = false;  ///< a deleted bucket is listed until its garbage is gone
    /// The ways in which requests without a signature get in: "acl", "policy" or "objects".
    std::vector<std::string_view> public_by = {};
    bool is_tended_here = false;  ///< true if this node collects its garbage
    std::uint64_t objects = 0;
    std::uint64_t bytes = 0;
    std::uint64_t unfinished_bytes = 0;
    std::uint64_t garbage_bytes = 0;
    std::uint64_t old_versions = 0;  ///< with the delete markers
    std::uint64_t old_bytes = 0;
    std::uint64_t max_bytes = 0;
    std::string_view versioning = "off";  ///< or "enabled", or "suspended"
    bool has_lock = false;
  };
  struct Answers {
    std::uint64_t good = 0;
    std::uint64_t refused = 0;  ///< with a status from 400 to 499, or 501
    std::uint64_t failed = 0;
  };

  /// Sorted by name. Null if the cluster has no file store, or this node has not read it yet.
  std::shared_ptr<const std::vector<Bucket>> buckets;
  bool is_held = false;     ///< true while a backup keeps the garbage from being erased
  bool is_hurried = false;  ///< true while garbage does not wait, because a disk was full
  std::string trouble;      ///< why the collector's last round has failed, or empty
  std::map<std::string_view, Answers> answers;  ///< by the name of the operation
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t collected_blocks = 0;
  std::uint64_t swept_blocks = 0;
};

}  // namespace coterie
