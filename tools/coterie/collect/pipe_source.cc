#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/system.h"
#include "tools/coterie/collect/line_items.h"
#include "tools/coterie/collect/sources.h"
#include "tools/coterie/files/system_calls.h"

namespace coterie::tool {
namespace {

class PipeSource final : public Source {
 public:
  PipeSource(FileDescriptor pipe, const FileChoice& choice)
      : pipe_(std::move(pipe)),
        name_(choice.path == "-" ? "standard input" : choice.path),
        lines_(choice, {.name = name_, .label = "pipe", .id = random_bits()}) {}

  Result<std::vector<Item>> read() override {
    std::vector<Item> out;
    pollfd waiting{.fd = pipe_.get(), .events = POLLIN, .revents = 0};
    if (is_closed_ || ::poll(&waiting, 1, collect_read_wait.count()) <= 0) return out;
    const ssize_t size = ::read(pipe_.get(), buffer_.data(), buffer_.size());
    if (size < 0 && (errno == EINTR || errno == EAGAIN)) return out;
    if (size < 0) return cannot("read " + name_);
    lines_.add({buffer_.data(), static_cast<std::size_t>(size)}, out);
    is_closed_ = size == 0;
    if (is_closed_) lines_.finish(out);
    return out;
  }

  [[nodiscard]] bool is_at_end() const override { return is_closed_; }
  Result<void> commit() override { return {}; }

  std::optional<std::vector<Item>> abandon() override {
    // One read takes all that a pipe of the usual size holds.
    auto out = read().value_or(std::vector<Item>());
    const std::size_t whole = out.size();
    lines_.finish(out);
    if (out.size() > whole) out.back().problem = "the command ended before the line did";
    return out;
  }

 private:
  FileDescriptor pipe_;
  std::string name_;
  LineItems lines_;
  Bytes buffer_ = Bytes(collect_read_bytes, '\0');
  bool is_closed_ = false;
};

}  // namespace

Result<std::unique_ptr<Source>> open_pipe_source(const Arguments& arguments) {
  const std::string& path = arguments.file.path;
  FileDescriptor pipe(path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                  : ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (!pipe.is_open()) return cannot("open " + path);
  return std::make_unique<PipeSource>(std::move(pipe), arguments.file);
}

}  // namespace coterie::tool
