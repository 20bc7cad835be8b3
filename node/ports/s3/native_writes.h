#pragma once

#include "node/service/file_rules.h"

namespace coterie::s3 {

/// Lets native clients only read the file store, hold it for a backup, and restore an S3 bucket.
/// NativeGuard lets only administrators use the buckets of the file store.
[[nodiscard]] service::FileRules file_rules();

}  // namespace coterie::s3
