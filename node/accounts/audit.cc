#include "node/accounts/audit.h"

#include <fcntl.h>

#include <array>
#include <chrono>
#include <ctime>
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
  auto file = LineFile::open(
      {.path = path_,
       .flags = O_NONBLOCK,
       .mode = 0640,
       .on_unwritten =
           [this](std::string_view line) { log_unwritten(line.substr(0, line.size() - 1)); },
       .on_reopen_error =
           [this](const Error& why) { log_.error("audit", "log.audit_file: " + why.message); }});
  if (!file) return fail(file.error().code, "log.audit_file: " + file.error().message);
  const std::scoped_lock lock(mutex_);
  file_ = *std::move(file);
  return {};
}

void Audit::reopen() {
  const std::scoped_lock lock(mutex_);
  if (file_ != nullptr) file_->reopen();
}

void Audit::record(const Entry& entry) {
  const std::string line = audit_line(entry, clock_.wall_now());
  if (path_.empty()) return log_.info("audit", line);
  const std::scoped_lock lock(mutex_);
  if (file_ == nullptr || !file_->append(line + '\n')) log_unwritten(line);
}

void Audit::log_unwritten(std::string_view line) const {
  log_.error("audit", "cannot write this line to " + path_ + ": " + std::string(line));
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
