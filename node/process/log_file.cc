#include "node/process/log_file.h"

#include <cstdint>
#include <filesystem>
#include <mutex>
#include <system_error>
#include <utility>
#include <variant>

#include <nlohmann/json.hpp>

// spdlog is slow to compile, so only this file includes it.
#include <spdlog/pattern_formatter.h>
#include <spdlog/spdlog.h>

#include "base/env/posix/line_file.h"

namespace coterie {
namespace {

spdlog::level::level_enum level_of(LogLevel level) {
  switch (level) {
    case LogLevel::debug:
      return spdlog::level::debug;
    case LogLevel::info:
      return spdlog::level::info;
    case LogLevel::warn:
      return spdlog::level::warn;
    case LogLevel::error:
      return spdlog::level::err;
  }
  return spdlog::level::err;
}

const char* pattern_of(LogFormat format) {
  return format == LogFormat::json ? R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l",%v})"
                                   : "%Y-%m-%dT%H:%M:%S.%eZ %-7l %v";
}

/// Formats a log line as the fields of a JSON object, without the braces around them.
std::string json_members(std::string_view component, std::string_view line,
                         std::span<const LogField> fields) {
  using Json = nlohmann::ordered_json;
  Json object = {{"component", component}, {"message", line}};
  for (const LogField& field : fields) {
    std::visit([&](auto value) { object[std::string(field.name)] = value; }, field.value);
  }
  const std::string text = object.dump(-1, ' ', false, Json::error_handler_t::replace);
  return text.substr(1, text.size() - 2);
}

class SpdLog final : public RotatedLog {
 public:
  SpdLog(spdlog::level::level_enum level, LogFormat format)
      : level_(level),
        format_(format),
        formatter_(pattern_of(format), spdlog::pattern_time_type::utc) {}
  /// The file's last callbacks still use this object.
  ~SpdLog() override {
    if (file_ != nullptr) file_->close();
  }

  Result<void> open(const std::string& path) {
    std::error_code unknown;
    std::filesystem::create_directories(std::filesystem::path(path).parent_path(), unknown);
    auto file = LineFile::open(
        {.path = path,
         .on_dropped =
             [this](std::uint64_t lines) {
               error("node", std::to_string(lines) +
                                 " lines of this log were dropped, because it took no writes; "
                                 "check its disk, or the program that reads it");
             },
         .on_reopen_error =
             [this](const Error& why) { error("node", "log.file: " + why.message); }});
    if (!file) return fail(file.error().code, "log.file: " + file.error().message);
    file_ = *std::move(file);
    return {};
  }

  void write(LogLevel level, std::string_view component, std::string_view line) override {
    write_fields(level, component, line, {});
  }

  void write_fields(LogLevel level, std::string_view component, std::string_view line,
                    std::span<const LogField> fields) override {
    if (level_of(level) < level_) return;
    const std::string text = format_ == LogFormat::text
                                 ? std::string(component).append(" ").append(line)
                                 : json_members(component, line, fields);
    spdlog::memory_buf_t whole;
    {
      const std::scoped_lock lock(mutex_);
      formatter_.format(spdlog::details::log_msg("coterie", level_of(level), text), whole);
    }
    file_->append(std::string(whole.data(), whole.size()));
  }

  void reopen() override { file_->reopen(); }

 private:
  const spdlog::level::level_enum level_;
  const LogFormat format_;
  std::mutex mutex_;  // guards formatter_
  spdlog::pattern_formatter formatter_;
  std::unique_ptr<LineFile> file_;
};

}  // namespace

Result<std::unique_ptr<RotatedLog>> make_log(const std::string& level, const std::string& file,
                                             LogFormat format) {
  auto log =
      std::make_unique<SpdLog>(spdlog::level::from_str(level == "error" ? "err" : level), format);
  if (auto opened = log->open(file); !opened) return std::unexpected(std::move(opened).error());
  return log;
}

}  // namespace coterie
