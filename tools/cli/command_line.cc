#include "tools/cli/command_line.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <sstream>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/env/posix/system.h"
#include "base/text/text.h"
#include "base/wire/expiry.h"
#include "tools/cli/error_json.h"
#include "tools/cli/time_text.h"

namespace coterie::tool {
namespace {

const CLI::App* command_named(const CLI::App& app, const std::string& word) {
  for (const auto* command : app.get_subcommands([](const CLI::App*) { return true; })) {
    if (command->get_name() == word) return command;
  }
  return nullptr;
}

/// Returns true if the first `count` words are valid options of the command, together with their
/// values.
bool are_options(const CLI::App& command, const std::vector<std::string>& words,
                 std::size_t count) {
  std::size_t at = 0;
  while (at < count) {
    const std::string& word = words[at++];
    const bool is_long = word.starts_with("--");
    const auto equals = is_long ? word.find('=') : std::string::npos;
    const std::string name = is_long ? word.substr(0, equals) : word.substr(0, 2);
    const auto* option = name.starts_with('-') ? command.get_option_no_throw(name) : nullptr;
    if (option == nullptr) return false;
    const bool has_value_in_it = is_long ? equals != std::string::npos : word.size() > 2;
    if (option->get_items_expected_min() > 0 && !has_value_in_it) ++at;
  }
  return at == count;
}

/// Parses a duration such as "5s" and converts it to the unit `rule.unit`. Returns an error if
/// `rule` does not allow that duration.
Result<std::string> count_of(const std::string& text, const TimeRule& rule) {
  const auto wrong = [&text](const std::string& why) {
    return fail(ErrorCode::invalid_argument, text + " " + why);
  };
  const auto time = parse_time(text, rule.unit);
  if (!time) return std::unexpected(time.error());
  if (*time < rule.least || *time > rule.most) {
    return wrong("is not between " + time_text(rule.least) + " and " + time_text(rule.most));
  }
  if (*time % rule.unit == std::chrono::milliseconds(0)) return std::to_string(*time / rule.unit);
  if (!rule.takes_parts) return wrong("is not a whole number of seconds");
  return std::to_string(static_cast<double>(time->count()) /
                        static_cast<double>(rule.unit.count()));
}

/// Rewrites a number without a unit, such as .5, +5 or 1e3, in the form that parse_time() reads.
void write_plainly(std::string& text) {
  char* end = nullptr;
  const double number = std::strtod(text.c_str(), &end);
  if (text.empty() || *end != '\0' || !std::isfinite(number) || number < 0) return;
  std::array<char, 32> digits{};
  const auto written =
      std::to_chars(digits.data(), digits.data() + digits.size(), number, std::chars_format::fixed);
  if (written.ec == std::errc{}) text.assign(digits.data(), written.ptr);
}

void print_json(const std::string& mistake) {
  const Error error{.code = ErrorCode::invalid_argument, .message = mistake};
  std::printf("%s\n", to_json(error).c_str());
}

void warn_of_bare_number(const std::string& option, const std::string& number,
                         const TimeRule& rule) {
  const bool is_ms = rule.unit == std::chrono::milliseconds(1);
  std::string advice = number + (is_ms ? "ms" : "s");
  if (is_ms && count_of(number + "s", rule)) advice.insert(0, number + "s for seconds, or ");
  std::fprintf(stderr, "warning: %s %s means %s %s; write %s\n", option.c_str(), number.c_str(),
               number.c_str(), is_ms ? "ms" : "s", advice.c_str());
}

/// CLI11 reads whole numbers as C does: 010 is 8, and a number that does not fit becomes another.
/// Returns what is wrong with `text`, or an empty text. It warns if the value may surprise.
std::string check_whole_number(const std::string& option, const std::string& text, bool is_signed) {
  const auto warn = [&option](const std::string& what) {
    std::fprintf(stderr, "warning: %s %s\n", option.c_str(), what.c_str());
  };
  if (text.empty()) {
    warn("is empty; give a number");
    return {};
  }
  char* end = nullptr;
  errno = 0;
  const std::string read = is_signed ? std::to_string(std::strtoll(text.c_str(), &end, 0))
                                     : std::to_string(std::strtoull(text.c_str(), &end, 0));
  const bool overflows = errno == ERANGE;
  if (*end == '_' || *end == '\'') return {};  // newer versions of CLI11 allow these separators
  if (*end != '\0') {
    return "\"" + text + "\" must be a whole number: only digits, without a unit or a leading zero";
  }
  if (overflows && is_signed) return text + " does not fit into 64 bits";
  const std::string_view digits = trimmed(text, " +-");
  if (!is_signed && (overflows || (text.contains('-') && read != "0"))) {
    warn(text + " is out of range, and counts as " + read);
  } else if (digits.starts_with('0') && whole_number(digits).value_or(0) > 7) {
    warn(text + " is octal, and means " + read + "; write it without leading zeros");
  }
  return {};
}

void check_whole_numbers(CLI::App& command) {
  for (CLI::Option* option : command.get_options()) {
    const std::string type = option->get_type_name();
    const std::string_view name = cut_at(type, ':').first;
    if (name != "INT" && name != "UINT") continue;
    // Unlike a check, a transformation runs before the check of the option's range.
    option->transform(CLI::Validator(
        [option, is_signed = name == "INT"](const std::string& text) {
          return check_whole_number(option->get_name(), text, is_signed);
        },
        ""));
  }
}

constexpr std::size_t help_columns = 80;

/// Formats --help like CLI11, but breaks long lines.
class HelpFormatter final : public CLI::Formatter {
 public:
  std::string make_option_desc(const CLI::Option* option) const override {
    return wrapped(CLI::Formatter::make_option_desc(option), help_columns - get_column_width());
  }
  /// Shows only the first line of the command's description.
  std::string make_subcommand(const CLI::App* command) const override {
    const std::string text = command->get_description();
    const std::string summary = text.substr(0, text.find('\n'));
    std::ostringstream out;
    CLI::detail::format_help(out, command->get_name(),
                             wrapped(summary, help_columns - get_column_width()),
                             get_column_width());
    return out.str();
  }
  std::string make_description(const CLI::App* app) const override {
    return wrapped(app->get_description(), help_columns) + "\n\n";
  }
  std::string make_footer(const CLI::App* app) const override {
    return wrapped(app->get_footer(), help_columns) + "\n";
  }
};

}  // namespace

std::string wrapped(const std::string& text, std::size_t columns) {
  std::string out;
  for (std::size_t begin = 0; begin < text.size();) {
    std::size_t end = std::min(text.find('\n', begin), text.size());
    if (end - begin > columns && text[begin] != ' ') {
      const auto last = text.rfind(' ', begin + columns);
      const bool is_in_line = last != std::string::npos && last > begin;
      end = std::min(end, is_in_line ? last : text.find(' ', begin));
    }
    out.append(text, begin, end - begin);
    if (end < text.size()) out += '\n';
    begin = end + 1;
  }
  return out;
}

void speak_plainly(CLI::App& app) {
  const auto formatter = std::make_shared<HelpFormatter>();
  app.formatter(formatter);
  check_whole_numbers(app);
  for (auto* command : app.get_subcommands({})) {
    command->formatter(formatter);
    check_whole_numbers(*command);
  }
  app.failure_message([](const CLI::App* root, const CLI::Error& error) {
    const auto given = root->get_subcommands();
    const std::string command = given.empty() ? "" : " " + given.front()->get_name();
    return root->get_name() + ": " + error.what() + "\nSee: " + root->get_name() + command +
           " --help\n";
  });
}

std::vector<std::string> command_first(const CLI::App& app, int argc, const char* const* argv) {
  std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  if (words.empty() || !words.front().starts_with('-')) return words;
  std::size_t found = words.size();
  for (std::size_t i = 1; i < words.size(); ++i) {
    const auto* command = command_named(app, words[i]);
    if (command == nullptr) continue;
    const bool is_it = are_options(*command, words, i);
    // A command name may also appear as an option's value, so treat it as the command only if all
    // arguments before it are valid options. If no argument qualifies, use the first command name,
    // so that the parser can report the mistake.
    if (is_it || found == words.size()) found = i;
    if (is_it) break;
  }
  if (found == words.size() || app.get_option_no_throw(words.front()) != nullptr) return words;
  const auto command = words.begin() + static_cast<std::ptrdiff_t>(found);
  std::rotate(words.begin(), command, command + 1);
  return words;
}

bool complain_of_command(const CLI::App& app, const std::vector<std::string>& words) {
  const std::string word = words.empty() ? "" : words.front();
  if (command_named(app, word) != nullptr) return false;
  if (word == "--help" || word == "-h" || word == "--version") return false;
  std::string commands;
  for (const auto* command : app.get_subcommands([](const CLI::App*) { return true; })) {
    commands += (commands.empty() ? "" : ", ") + command->get_name();
  }
  std::string wrong = "there is no command \"" + word + "\"";
  if (word.empty() || word.starts_with('-')) wrong = "a command is missing";
  const std::string& name = app.get_name();
  std::fprintf(stderr, "%s: %s. Commands: %s\nSee: %s --help\n", name.c_str(), wrong.c_str(),
               commands.c_str(), name.c_str());
  if (has_json_option(words)) print_json(wrong);
  return true;
}

void take_words(CLI::Option& option) {
  // CLI11 takes a word in brackets apart if a list allows "extra" words. So this list allows none,
  // but expects more words than a command line can have, and takes as many as there are.
  option.required()->take_all()->expected(1 << 24, -1)->allow_extra_args(false);
}

void take_time(CLI::Option& option, const TimeRule& rule) {
  option.type_name("TIME")->transform(CLI::Validator(
      [&option, rule](std::string& text) {
        if (!parse_time(text, rule.unit)) write_plainly(text);
        const auto count = count_of(text, rule);
        if (!count) return count.error().message;
        if (is_bare_number(text)) warn_of_bare_number(option.get_name(), text, rule);
        const std::string doubt =
            wire::time_to_live_warning(*parse_time(text, rule.unit), SystemClock().wall_now());
        if (!doubt.empty()) std::fprintf(stderr, "warning: %s\n", doubt.c_str());
        text = *count;
        return std::string();
      },
      ""));
}

std::optional<int> parse(CLI::App& app, const std::vector<std::string>& words, int usage_code) {
  std::vector<std::string> rest = words;
  // For "--option=" with nothing after it, CLI11 would take the next word as the value. An empty
  // word after the option prevents that.
  for (std::size_t i = 0; i < rest.size() && rest[i] != "--"; ++i) {
    if (!rest[i].starts_with("--") || rest[i].find('=') + 1 != rest[i].size()) continue;
    rest[i].pop_back();
    rest.insert(rest.begin() + static_cast<std::ptrdiff_t>(i) + 1, "");
  }
  // CLI11 expects the arguments in reverse order.
  std::ranges::reverse(rest);
  try {
    app.parse(std::move(rest));
    return std::nullopt;
  } catch (const CLI::ParseError& error) {
    if (app.exit(error) == 0) return 0;
    if (has_json_option(words)) print_json(error.what());
    return usage_code;
  }
}

bool has_json_option(const std::vector<std::string>& words) {
  const auto end = std::ranges::find(words, "--");
  return std::find(words.begin(), end, "--json") != end;
}

}  // namespace coterie::tool
