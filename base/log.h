#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>

namespace coterie {

enum class LogLevel : std::uint8_t { debug, info, warn, error };
enum class LogFormat : std::uint8_t { text, json };

/// A named value that is attached to a log line, for programs to read.
struct LogField {
  std::string_view name;
  std::variant<std::string_view, std::uint64_t, double, bool> value;
};

/// Writes log lines for operators. Any thread may use it. A line says what happened, and what to do
/// if an operator must act.
class Log {
 public:
  virtual ~Log() = default;
  virtual void write(LogLevel level, std::string_view component, std::string_view line) = 0;
  /// Writes a line with structured fields. Only the JSON log format shows the fields, so `line`
  /// must contain the same information.
  virtual void write_fields(LogLevel level, std::string_view component, std::string_view line,
                            std::span<const LogField> /*fields*/) {
    write(level, component, line);
  }

  void debug(std::string_view c, std::string_view line) { write(LogLevel::debug, c, line); }
  void info(std::string_view c, std::string_view line) { write(LogLevel::info, c, line); }
  void warn(std::string_view c, std::string_view line) { write(LogLevel::warn, c, line); }
  void error(std::string_view c, std::string_view line) { write(LogLevel::error, c, line); }
};

/// A log that drops all lines.
class NoLog final : public Log {
 public:
  void write(LogLevel /*level*/, std::string_view /*component*/,
             std::string_view /*line*/) override {}
};

}  // namespace coterie
