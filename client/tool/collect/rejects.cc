#include "client/tool/collect/rejects.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "client/tool/changes/durable_files.h"

namespace coterie::tool {
namespace {

/// Writes control characters as \xNN, so that a line cannot give orders to a terminal.
std::string printable(std::string_view text) {
  if (text.ends_with('\n')) text.remove_suffix(1);
  std::string out;
  for (const char byte : text) {
    const auto value = static_cast<unsigned char>(byte);
    if ((value >= 0x20 && value != 0x7f) || byte == '\t') {
      out.push_back(byte);
    } else {
      std::array<char, 5> code{};
      std::snprintf(code.data(), code.size(), "\\x%02x", value);
      out += code.data();
    }
  }
  return out;
}

}  // namespace

Result<Rejects> Rejects::open(const std::string& path) {
  Rejects out;
  if (path.empty()) return out;
  out.path_ = path;
  out.file_ = FileDescriptor(::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640));
  if (!out.file_.is_open()) return cannot("open " + path);
  return out;
}

Result<void> Rejects::keep(const std::vector<Item>& items) {
  Bytes texts;
  for (const Item& item : items) {
    if (!item.problem.empty()) texts += item.text;
  }
  Result<void> written;
  // fsync() fails with EINVAL for a pipe or a device.
  if (file_.is_open() && !texts.empty() &&
      (!write_fully(file_.get(), texts) || (::fsync(file_.get()) != 0 && errno != EINVAL))) {
    written = cannot("write to " + path_);
  }
  for (const Item& item : items) {
    if (item.problem.empty()) continue;
    const bool is_kept = file_.is_open() && written;
    tell(item.place + ": " + printable(item.problem) +
         (is_kept ? ". Kept in " + path_ : ". Not stored: " + printable(item.text)));
  }
  return written;
}

}  // namespace coterie::tool
