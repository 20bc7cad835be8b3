#include "node/config/overrides.h"

#include <algorithm>

#include "base/text/text.h"
#include "node/config/settings.h"

namespace coterie {
namespace {

constexpr std::string_view variable_prefix = "COTERIE__";
/// These look like settings with single underscores.
constexpr std::string_view variables_of_tools[] = {"COTERIE_TLS_AUTHORITY",
                                                   "COTERIE_TLS_CERTIFICATE", "COTERIE_TLS_KEY"};

/// Kubernetes makes such variables for a service with a name like `coterie--a`.
bool describes_service(std::string_view name, std::string_view value) {
  if (name.starts_with("COTERIE__BUCKET__")) return false;
  if (name.ends_with("_PORT") && value.contains("://")) return true;
  return name.ends_with("_SERVICE_HOST") || name.contains("_SERVICE_PORT") ||
         (name.contains("_PORT_") && (name.contains("_TCP") || name.contains("_UDP")));
}

std::string letters_of(std::string_view name) {
  std::string out = upper_case(name);
  std::erase(out, '_');
  return out;
}

}  // namespace

std::string variable_of(std::string_view setting) {
  std::string out = "COTERIE";
  for (const auto part : pieces_of(setting, '.')) out += "__" + upper_case(part);
  return out;
}

void Overrides::add_variable(std::string_view entry) {
  const auto [name, value] = cut_at(entry, '=');
  if (describes_service(name, value) || std::ranges::count(variables_of_tools, name) > 0) return;
  if (name.starts_with(variable_prefix)) {
    std::string setting = lower_case(name.substr(variable_prefix.size()));
    while (setting.contains("__")) setting.replace(setting.find("__"), 2, ".");
    return settings.push_back({setting, std::string(value), std::string(name)});
  }
  if (!letters_of(name).starts_with("COTERIE")) return;
  for (const Setting& setting : all_settings()) {
    const std::string meant = variable_of(setting.name().text());
    if (letters_of(meant) != letters_of(name)) continue;
    warnings.push_back(std::string(name) + " is ignored; did you mean " + meant + "?");
  }
}

bool Overrides::add_option(std::string_view text) {
  if (!text.contains('=')) return false;
  const auto [name, value] = cut_at(text, '=');
  settings.push_back({std::string(trimmed(name)), std::string(value), std::string(option_source)});
  return true;
}

}  // namespace coterie
