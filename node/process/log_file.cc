#include "node/process/log_file.h"

#include <utility>
#include <variant>
#include <vector>

#include <nlohmann/json.hpp>

// spdlog is slow to compile, so only this file includes it.
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/sinks/dist_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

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

spdlog::sink_ptr open_sink(const std::string& file, LogFormat format) {
  spdlog::sink_ptr sink;
  if (file.empty()) {
    sink = std::make_shared<spdlog::sinks::stderr_sink_mt>();
  } else {
    sink = std::make_shared<spdlog::sinks::basic_file_sink_mt>(file);
  }
  const char* pattern = format == LogFormat::json
                            ? R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l",%v})"
                            : "%Y-%m-%dT%H:%M:%S.%eZ %-7l %v";
  sink->set_formatter(
      std::make_unique<spdlog::pattern_formatter>(pattern, spdlog::pattern_time_type::utc));
  return sink;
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

Error cannot_open(const spdlog::spdlog_ex& error) {
  return {.code = ErrorCode::io, .message = "log.file: " + std::string(error.what())};
}

class SpdLog final : public RotatedLog {
 public:
  SpdLog(spdlog::level::level_enum level, std::string file, LogFormat format)
      : file_(std::move(file)),
        format_(format),
        sinks_(
            std::make_shared<spdlog::sinks::dist_sink_mt>(std::vector{open_sink(file_, format_)})),
        logger_("coterie", sinks_) {
    logger_.set_level(level);
    logger_.flush_on(spdlog::level::debug);
  }

  void write(LogLevel level, std::string_view component, std::string_view line) override {
    write_fields(level, component, line, {});
  }

  void write_fields(LogLevel level, std::string_view component, std::string_view line,
                    std::span<const LogField> fields) override {
    if (format_ == LogFormat::text) {
      logger_.log(level_of(level), "{} {}", component, line);
    } else if (logger_.should_log(level_of(level))) {
      logger_.log(level_of(level), "{}", json_members(component, line, fields));
    }
  }

  Result<void> reopen() override {
    if (file_.empty()) return {};
    try {
      sinks_->set_sinks({open_sink(file_, format_)});
      return {};
    } catch (const spdlog::spdlog_ex& error) {
      return std::unexpected(cannot_open(error));
    }
  }

 private:
  std::string file_;
  LogFormat format_;
  std::shared_ptr<spdlog::sinks::dist_sink_mt> sinks_;
  spdlog::logger logger_;
};

}  // namespace

Result<std::unique_ptr<RotatedLog>> make_log(const std::string& level, const std::string& file,
                                             LogFormat format) {
  try {
    return std::make_unique<SpdLog>(spdlog::level::from_str(level == "error" ? "err" : level), file,
                                    format);
  } catch (const spdlog::spdlog_ex& error) {
    return std::unexpected(cannot_open(error));
  }
}

}  // namespace coterie
