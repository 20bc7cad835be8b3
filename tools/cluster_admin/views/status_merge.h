#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/address.h"
#include "tools/cluster_admin/fetch.h"

namespace coterie::admin_tool {

/// The admin door of another node.
struct OtherDoor {
  std::string id;
  Address door;
  bool is_member = true;  // false if the node has left or is not a member yet
};

/// Parses one node's /v1/status document, and returns the admin doors of the peers that it lists as
/// alive or suspect. Error: `corrupt` if the document is malformed.
[[nodiscard]] Result<std::vector<OtherDoor>> other_doors(const std::string& status);

/// The answer of another node to /v1/status.
struct OtherAnswer {
  std::string id;
  Result<Fetched> answer;
};

/// Merges the other nodes' replies into the /v1/status document of one node (`asked`): their own
/// state, their problems, how they see each other, and their clock offsets. Then recomputes the
/// verdict from all replies. Error: `corrupt` if a document is malformed.
[[nodiscard]] Result<std::string> merge_status(const Fetched& asked,
                                               const std::vector<OtherAnswer>& others);

}  // namespace coterie::admin_tool
