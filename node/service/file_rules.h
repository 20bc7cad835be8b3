#pragma once

#include <optional>

#include "base/error.h"
#include "base/wire/messages_registers.h"
#include "node/registers/functions.h"

namespace coterie::service {

/// Says what native clients may do in the buckets of the file store, besides gets and scans. Each
/// rule returns the request to serve, or nullopt to refuse it. A null rule refuses everything.
struct FileRules {
  std::optional<wire::Put> (*put)(wire::Put put) = nullptr;
  std::optional<wire::Apply> (*apply)(wire::Apply apply,
                                      const registers::Function& function) = nullptr;
};

[[nodiscard]] inline Error files_refusal() {
  return {.code = ErrorCode::refused,
          .message = "this bucket holds files; change them through the S3 port"};
}

}  // namespace coterie::service
