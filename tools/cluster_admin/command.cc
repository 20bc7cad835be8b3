#include "tools/cluster_admin/command.h"

// CLI11 is slow to compile. In this folder, only this file and main.cc include it.
#include <CLI/CLI.hpp>

namespace coterie::admin_tool {
namespace {

CLI::Option& ruled(CLI::Option& option, const OptionRule& rule) {
  if (rule.is_required) option.required();
  if (!rule.choices.empty()) {
    // An option with an empty value counts as not given, as in --resolver="$UNSET".
    const CLI::Validator is_choice = CLI::IsMember(rule.choices);
    option.check(CLI::Validator(
        [is_choice, is_option = option.nonpositional()](std::string& text) {
          return is_option && text.empty() ? std::string() : is_choice(text);
        },
        is_choice.get_description()));
  }
  if (!rule.value_if_missing.empty()) option.expected(0, 1)->default_str(rule.value_if_missing);
  if (!rule.may_be_empty) {
    option.check([](const std::string& text) { return text.empty() ? "must not be empty" : ""; });
  }
  return option;
}

}  // namespace

CLI::Option& OptionList::add(const std::string& name, std::string& value,
                             const std::string& meaning, const OptionRule& rule) {
  auto& option = *command_.add_option(name, value, meaning);
  if (!value.empty()) option.capture_default_str();
  return ruled(option, rule);
}

CLI::Option& OptionList::add(const std::string& name, int& value, const std::string& meaning,
                             const OptionRule& rule) {
  return ruled(*command_.add_option(name, value, meaning), rule);
}

CLI::Option& OptionList::add(const std::string& name, std::vector<std::string>& values,
                             const std::string& meaning, const OptionRule& rule) {
  // Each use of the option takes only one value. Otherwise CLI11 would read a following positional
  // argument as a further value.
  return ruled(*command_.add_option(name, values, meaning)->allow_extra_args(name[0] != '-'), rule);
}

void OptionList::add_flag(const std::string& name, bool& value, const std::string& meaning) {
  command_.add_flag(name, value, meaning);
}

}  // namespace coterie::admin_tool
