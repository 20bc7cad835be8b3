#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "node/config/config.h"

namespace coterie {

/// The types of values that a configuration file may contain.
using SettingValue = std::variant<bool, std::int64_t, std::string, std::vector<std::string>>;

struct SettingName {
  std::string_view section;
  std::string_view key;

  /// Returns the full name, such as "node.shards".
  [[nodiscard]] std::string text() const { return std::string(section) + "." + std::string(key); }
  friend bool operator==(const SettingName&, const SettingName&) = default;
};

/// Says how one setting is read, checked and shown.
struct Setting {
  std::string_view section;
  std::string_view key;
  std::string_view unit;
  std::string_view meaning;
  /// Stores a value in the Config. If the value is invalid, the error says what is expected.
  std::function<Result<void>(Config&, const SettingValue&)> set;
  std::function<std::string(const Config&)> show;
  /// A secret is never shown. With `_file` after its key, it comes from a file.
  bool is_secret = false;

  [[nodiscard]] SettingName name() const { return {section, key}; }
};

/// Returns the name that a setting had in earlier releases, or `name` if it was never renamed. A
/// configuration file may use either name. People see the present name, but JSON documents, the
/// audit log and stored files keep the old one, because programs read them.
[[nodiscard]] SettingName old_name_of(SettingName name);

/// Returns all settings except the per-bucket ones.
[[nodiscard]] const std::vector<Setting>& all_settings();

/// Says how one setting of a [[bucket]] is read, checked and shown.
struct BucketSetting {
  std::string_view key;
  std::string_view unit;
  std::string_view meaning;
  std::function<Result<void>(Bucket&, const SettingValue&)> set;
  std::function<std::string(const Bucket&)> show;
};
[[nodiscard]] const std::vector<BucketSetting>& bucket_settings();

/// Returns the table of settings for docs/reference/configuration.md, with their defaults.
[[nodiscard]] std::string settings_table();

}  // namespace coterie
