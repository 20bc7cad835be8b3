#pragma once

#include <functional>
#include <optional>

#include "base/log.h"
#include "node/accounts/accounts.h"
#include "node/common/file_status.h"
#include "node/common/port.h"
#include "node/config/config.h"
#include "node/config/host_rules.h"
#include "node/registers/functions.h"

namespace coterie::s3 {

/// What a node needs for the file store. Every node has it, also one without s3.listen, because it
/// may own an index.
struct FileService {
  std::optional<Port> port;  ///< nullopt without s3.listen
  MakeShardTask upkeep;
  registers::Function function;
  std::function<FileStatus()> status;  ///< any thread may call it
};

/// Gives the order topology::CreateFileStore. Its callback may run on any thread.
using OrderFileStore = std::function<void(std::function<void(Result<void>)>)>;

/// `is_certified` knows the names of the port's public certificate.
[[nodiscard]] FileService make_file_service(const Config& config, accounts::Accounts& accounts,
                                            OrderFileStore order, Log& log, IsOwnHost is_certified);

}  // namespace coterie::s3
