#include "tools/coterie/collect/rejects.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/system_calls.h"
#include "tools/coterie/output.h"

namespace coterie::tool {

Result<Rejects> Rejects::open(const std::string& path) {
  Rejects out;
  if (path.empty()) return out;
  out.path_ = path;
  out.file_ = FileDescriptor(::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640));
  if (!out.file_.is_open()) return cannot("open " + path);
  return out;
}

Result<void> Rejects::keep(const std::vector<Item>& items, const Patience& patience) {
  Bytes texts;
  for (const Item& item : items) {
    if (!item.problem.empty()) texts += item.text;
  }
  std::string_view rest = texts;
  const auto write = [&]() -> Result<void> {
    rest.remove_prefix(write_until_error(file_.get(), rest));
    return rest.empty() ? Result<void>() : cannot("write to " + path_);
  };
  const bool writes = file_.is_open() && !texts.empty();
  Result<void> written;
  if (writes) {
    written = is_regular_file(file_.get()) ? Outage(path_, patience).outlast(write)
                                           : write_to_pipe(file_.get(), path_, texts, patience);
  }
  // fsync() fails with EINVAL for a pipe or a device.
  if (writes && written && ::fsync(file_.get()) != 0 && errno != EINVAL) {
    written = cannot("write to " + path_);
  }
  for (const Item& item : items) {
    if (item.problem.empty()) continue;
    const bool is_kept = file_.is_open() && written;
    std::string_view line = item.text;
    if (line.ends_with('\n')) line.remove_suffix(1);
    tell(item.place + ": " + printable(item.problem) +
         (is_kept ? ". Kept in " + path_ : ". Not stored: " + printable(line, "\t")));
  }
  return written;
}

}  // namespace coterie::tool
