#include "node/config/first_start_rows.h"

#include <algorithm>
#include <string>

#include "base/text/name_rules.h"
#include "node/config/setting_rows.h"

namespace coterie {
namespace {

/// One transaction makes all of them.
constexpr std::size_t first_buckets_most = 100;

Setting credential_row(std::string_view key, std::string_view meaning,
                       std::string Config::FirstStart::*field,
                       bool (*is_valid)(std::string_view) = is_secret_line,
                       const char* rule = secret_rule) {
  const auto set = [=](Config& config, const SettingValue& value) -> Result<void> {
    const auto* text = std::get_if<std::string>(&value);
    if (text == nullptr) return values::should_be("a text in quotes");
    if (!text->empty() && !is_valid(bare_line(*text))) return values::should_be(rule);
    config.first_start.*field = bare_line(*text);
    return {};
  };
  const auto show = [field](const Config& config) {
    return values::quoted((config.first_start.*field).empty() ? "" : "(secret)");
  };
  return {"first_start", key, "", meaning, set, show, true};
}

Result<void> set_first_administrator(Config& config, const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  if (text == nullptr || (!text->empty() && !is_user_name(*text))) {
    return values::should_be("a name of up to " + std::to_string(limits::user_name_bytes) +
                             " letters, digits or . _ - @ that begins with a letter or digit");
  }
  if (!text->empty()) config.first_start.admin_user = *text;
  return {};
}

Result<void> set_first_buckets(Config& config, const SettingValue& value) {
  const auto* names = std::get_if<std::vector<std::string>>(&value);
  if (names == nullptr || names->size() > first_buckets_most) {
    return values::should_be("a list of up to " + std::to_string(first_buckets_most) + " names");
  }
  auto& kept = config.first_start.s3_buckets;
  for (const std::string& name : *names) {
    if (name.empty() || std::ranges::count(kept, name) > 0) continue;
    if (!is_s3_bucket_name(name)) {
      return values::should_be(
          "names of S3 buckets: 3 to 63 small letters and digits, with dots or hyphens between "
          "them; not " +
          values::quoted(name));
    }
    kept.push_back(name);
  }
  return {};
}

}  // namespace

void add_first_start_rows(std::vector<Setting>& out) {
  using Part = Config::FirstStart;
  out.push_back({"first_start", "admin_user", "",
                 "The name of the administrator that a new cluster makes, if `admin_password` or "
                 "`access_key` is set.",
                 set_first_administrator,
                 [](const Config& c) { return values::quoted(c.first_start.admin_user); }});
  out.push_back(credential_row("admin_password",
                               "The first password of that administrator. With any password or key "
                               "in this section, `accounts.mode` is `required` by default.",
                               &Part::admin_password));
  out.push_back(credential_row("access_key", "The id of that administrator's access key for S3.",
                               &Part::access_key, is_access_key, access_key_rule));
  out.push_back(credential_row("secret_key", "The secret of that access key.", &Part::secret_key));
  out.push_back(credential_row(
      "redis_password",
      "The first password of the user `default`, who may use the Redis databases and channels.",
      &Part::redis_password));
  out.push_back({"first_start", "s3_buckets", "names", "The S3 buckets that a new cluster makes.",
                 set_first_buckets,
                 [](const Config& c) { return values::list_of(c.first_start.s3_buckets); }});
  out.push_back(values::flag_row(
      "first_start", "autopilot_join",
      "If true, a new cluster begins as after `cluster-admin autopilot set --join on`. Only the "
      "first of `cluster.initial_members` reads this.",
      [](auto& c) -> auto& { return c.first_start.autopilot_joins; }));
}

std::vector<Complaint> check_first_start(const Config& config) {
  const Config::FirstStart& first = config.first_start;
  std::vector<Complaint> out;
  if (first.access_key.empty() != first.secret_key.empty()) {
    const bool has_id = !first.access_key.empty();
    out.push_back(
        {"first_start", has_id ? "access_key" : "secret_key",
         std::string("needs a valid first_start.") + (has_id ? "secret_key" : "access_key")});
  }
  if (first.has_credentials() && config.accounts.mode == AccountsMode::off) {
    out.push_back({"accounts", "mode",
                   "is \"off\", so the passwords and keys of first_start would protect nothing; "
                   "remove this setting, or remove them"});
  }
  // A node with an empty disk does not know of the passwords. Without listen.insecure, it refuses
  // to listen beyond loopback.
  if (first.has_credentials() && config.doors.insecure &&
      config.stated.at("accounts.mode") == "first_start") {
    out.push_back({"accounts", "mode",
                   "set it to \"required\"; with listen.insecure, the node would otherwise let "
                   "everybody in once the passwords of first_start are removed or empty"});
  }
  if (first.redis_password.empty()) return out;
  if (first.admin_user == "default") {
    out.push_back({"first_start", "admin_user",
                   "\"default\" is the user of first_start.redis_password; choose another name"});
  }
  // The channels need a grant, too.
  if (config.redis.databases.size() >= limits::grants_a_user) {
    out.push_back({"first_start", "redis_password",
                   "can cover only " + std::to_string(limits::grants_a_user - 1) +
                       " databases; shorten redis.databases"});
  }
  return out;
}

}  // namespace coterie
