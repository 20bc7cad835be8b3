#include "node/accounts/audit.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <system_error>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/limits/account_limits.h"

namespace coterie::accounts {
namespace {

std::string audit_time(WallTime time) {
  const auto ms = std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch()).count();
  const std::time_t seconds = ms / 1000;
  std::tm parts{};
  std::array<char, 32> text{};
  (void)std::strftime(text.data(), text.size(), "%FT%T.", gmtime_r(&seconds, &parts));
  return text.data() + std::to_string(1000 + ms % 1000).substr(1) + "Z";
}

std::string audit_line(const Audit::Entry& entry, WallTime time) {
  using Json = nlohmann::ordered_json;
  const auto cut = [](const std::string& text) { return text.substr(0, limits::audit_text_bytes); };
  Json line;
  line["time"] = audit_time(time);
  line["event"] = entry.event;
  line["user"] = entry.user.empty() ? Json() : Json(cut(entry.user));
  if (!entry.origin.door.empty()) {
    line["door"] = entry.origin.door;
    line["from"] = entry.origin.from.text();
  }
  line["result"] = entry.result;
  for (const auto& [name, value] : entry.details) line["details"][cut(name)] = cut(value);
  return line.dump(-1, ' ', true, Json::error_handler_t::replace);
}

}  // namespace

Audit::Audit(std::string path, const Clock& clock, Log& log)
    : path_(std::move(path)), clock_(clock), log_(log) {}

Result<void> Audit::open() {
  if (path_.empty()) return {};
  const int file =
      ::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0640);
  if (file < 0) {
    const std::string why = std::generic_category().message(errno);
    return fail(ErrorCode::io, "log.audit_file: cannot open " + path_ + ": " + why);
  }
  const std::scoped_lock lock(mutex_);
  file_ = FileDescriptor(file);
  return {};
}

void Audit::record(const Entry& entry) {
  const std::string line = audit_line(entry, clock_.wall_now());
  if (path_.empty()) return log_.info("audit", line);
  const std::string whole = line + '\n';
  const std::scoped_lock lock(mutex_);
  if (::write(file_.get(), whole.data(), whole.size()) != std::ssize(whole)) {
    log_.error("audit", "cannot write this line to " + path_ + ": " + line);
  }
}

void Audit::record_limited(const Entry& entry) {
  const std::scoped_lock lock(mutex_);
  on_time();
  if (lines_ >= limits::audit_refusals ||
      ++lines_by_host_[entry.origin.from.host] > limits::audit_refusals_a_host) {
    ++left_out_;
    return;
  }
  ++lines_;
  record(entry);
}

void Audit::on_time() {
  const std::scoped_lock lock(mutex_);
  if (clock_.now() < period_end_) return;
  period_end_ = clock_.now() + limits::audit_period;
  lines_ = 0;
  lines_by_host_.clear();
  if (left_out_ == 0) return;
  record({.event = "left_out", .details = {{"lines", std::to_string(left_out_)}}});
  left_out_ = 0;
}

}  // namespace coterie::accounts
