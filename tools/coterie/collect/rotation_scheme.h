#pragma once

#include <cstddef>
#include <string>

namespace coterie::tool {

/// Returns the part of a path up to and with its last slash.
[[nodiscard]] std::string folder_part(const std::string& path);
/// Returns the part of a path behind its last slash.
[[nodiscard]] std::string name_part(const std::string& path);
[[nodiscard]] bool has_compressed_name(const std::string& path);

/// Says which paths the rotated files of a log have. It learns this from one rotation: if app.log
/// has become old/app-2026-01-01.log, then old/app-2026-01-02.log fits, too.
class RotationScheme {
 public:
  /// All paths are absolute, and have no symbolic links.
  struct Example {
    std::string written;      ///< where the old file was written
    std::string rotated{};    ///< where it is now; empty if that is unknown
    std::string successor{};  ///< where the new file is written; empty if there is none
  };
  explicit RotationScheme(const Example& example);

  /// An ending such as .gz does not count.
  [[nodiscard]] bool fits(std::string path) const;
  /// Returns true if the path fits, or if its name has that of the log in it.
  [[nodiscard]] bool resembles(const std::string& path) const;
  /// The files lie at most depth() levels below folder(), or beside the log.
  [[nodiscard]] std::string folder() const { return folder_part(prefix_); }
  [[nodiscard]] std::size_t depth() const;

 private:
  [[nodiscard]] std::string shape_of(const std::string& path) const;

  std::string written_;
  std::string stem_;    // the log's name without its extension; its digits never vary
  std::string prefix_;  // all rotated files begin with it
  std::string shape_;   // of the rest of their paths; empty if there is no example
};

}  // namespace coterie::tool
