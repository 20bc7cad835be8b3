#pragma once

#include "node/common/file_status.h"
#include "node/ports/admin/metrics/metrics_page.h"

namespace coterie::admin {

/// Writes the metrics of the file store and of the S3 port.
void write_files(Page& page, const FileStatus& files);

}  // namespace coterie::admin
