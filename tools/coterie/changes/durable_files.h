#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/env/posix/file_descriptor.h"
#include "base/error.h"

namespace coterie::tool {

/// Makes the name of a file durable.
[[nodiscard]] Result<void> sync_folder_of(const std::string& path);

/// Creates and locks the file `path` for as long as the result lives. `subject` says in the error
/// what another process is using. Readers with a different `name` can share the file.
[[nodiscard]] Result<FileDescriptor> lock_for_reader(const std::string& path,
                                                     const std::string& subject,
                                                     std::string_view name = {});

/// A cursor as one line of Base64 in a file. Only one process at a time can open the file.
class CursorFile {
 public:
  /// A missing or empty file has an empty cursor. Error `corrupt` means that it holds no cursor.
  [[nodiscard]] static Result<CursorFile> open(const std::string& path);

  [[nodiscard]] const Bytes& cursor() const { return cursor_; }
  /// Replaces the cursor atomically and durably, if it differs.
  [[nodiscard]] Result<void> save(const Bytes& cursor);

 private:
  std::string path_;
  FileDescriptor lock_;
  Bytes cursor_;
};

}  // namespace coterie::tool
