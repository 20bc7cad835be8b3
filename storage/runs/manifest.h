#pragma once

#include <functional>
#include <memory>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/runs/version.h"

/// The manifest is the file that stores a Version (docs/reference/storage-formats.md, Table).
namespace coterie::runs {

[[nodiscard]] Bytes encode_manifest(const Version& version);

using OpenRunFile = std::function<Result<std::shared_ptr<const RunFile>>(const FileFacts& facts)>;
/// Calls `open` once for each file. Errors: corrupt, unsupported_version, those of `open`.
[[nodiscard]] Result<Version> decode_manifest(BytesView bytes, const OpenRunFile& open);

}  // namespace coterie::runs
