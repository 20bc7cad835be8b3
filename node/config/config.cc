#include "node/config/config.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>
#include <system_error>

// In this folder, only this file includes toml++, because it is slow to compile.
#include <toml++/toml.h>

#include "base/env/uv/look_up.h"
#include "node/config/address_checks.h"
#include "node/config/settings.h"
#include "ring/bucket_entries.h"
#include "ring/epoch_check.h"

namespace coterie {
namespace {

/// Collects the errors in a configuration file with their line numbers, so that they can all be
/// reported at once.
class Complaints {
 public:
  explicit Complaints(std::string_view file) : file_(file) {}

  void add(std::uint32_t line, const std::string& setting, const std::string& what) {
    if (!text_.empty()) text_ += "\n";
    text_ += file_;
    if (line > 0) text_ += ":" + std::to_string(line);
    text_ += ": " + (setting.empty() ? "" : setting + ": ") + what;
  }
  [[nodiscard]] bool any() const { return !text_.empty(); }
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  std::string file_;
  std::string text_;
};

std::uint32_t line_of(const toml::node& node) {
  return node.source().begin.line;
}

std::optional<SettingValue> value_of(const toml::node& node) {
  if (const auto* flag = node.as_boolean()) return SettingValue(flag->get());
  if (const auto* number = node.as_integer()) return SettingValue(number->get());
  if (const auto* text = node.as_string()) return SettingValue(text->get());
  if (const auto* array = node.as_array()) {
    std::vector<std::string> texts;
    for (const auto& element : *array) {
      const auto* text = element.as_string();
      if (text == nullptr) return std::nullopt;
      texts.push_back(text->get());
    }
    return SettingValue(std::move(texts));
  }
  return std::nullopt;
}

std::size_t edits_between(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::size_t diagonal = row[0];
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t replaced = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = row[j];
      row[j] = std::min({replaced, row[j] + 1, row[j - 1] + 1});
    }
  }
  return row[b.size()];
}

/// The name of a section or a key. Both fields are equal if it was never renamed.
struct KnownName {
  std::string_view name;
  std::string_view old_name;

  [[nodiscard]] bool matches(std::string_view text) const {
    return text == name || text == old_name;
  }
};

KnownName known_key(const Setting& setting) {
  return {setting.key, old_name_of(setting.name()).key};
}

KnownName known_key(const BucketSetting& setting) {
  return {setting.key, setting.key};
}

/// Describes an unknown name. Recognizes a mistyped old name too, but suggests only present names.
std::string unknown(std::string_view name, const std::vector<KnownName>& known) {
  const auto edits = [name](const KnownName& candidate) {
    return std::min(edits_between(name, candidate.name), edits_between(name, candidate.old_name));
  };
  const KnownName nearest = std::ranges::min(known, {}, edits);
  if (edits(nearest) <= 3) {
    return "this setting does not exist; did you mean " + std::string(nearest.name) + "?";
  }
  std::string all;
  for (const auto& candidate : known) {
    all += (all.empty() ? "" : ", ") + std::string(candidate.name);
  }
  return "this setting does not exist; the settings here are " + all;
}

template <class Settings, class Target>
void read_table(const toml::table& table, const std::string& prefix, const Settings& settings,
                Target& target, Complaints& complaints) {
  for (const auto& [key, node] : table) {
    const std::string setting = prefix + std::string(key.str());
    std::vector<KnownName> known;
    bool found = false;
    for (const auto& candidate : settings) {
      known.push_back(known_key(candidate));
      if (!known.back().matches(key.str())) continue;
      found = true;
      const auto value = value_of(node);
      const auto set =
          value ? candidate.set(target, *value)
                : Result<void>(
                      fail(ErrorCode::invalid_argument,
                           "should be a number, a text in quotes, true, false or a list of texts"));
      if (!set) complaints.add(line_of(node), setting, set.error().message);
    }
    if (!found) complaints.add(line_of(node), setting, unknown(key.str(), known));
  }
}

void read_section(const std::string& name, const toml::node& node, Config& config,
                  Complaints& complaints) {
  std::vector<Setting> settings;
  std::vector<KnownName> sections = {{"bucket", "bucket"}};
  for (const auto& setting : all_settings()) {
    const KnownName section{setting.section, old_name_of(setting.name()).section};
    if (section.matches(name)) settings.push_back(setting);
    if (std::ranges::find(sections, section.name, &KnownName::name) == sections.end()) {
      sections.push_back(section);
    }
  }
  if (settings.empty()) {
    complaints.add(line_of(node), "[" + name + "]", unknown(name, sections));
  } else if (const auto* table = node.as_table()) {
    read_table(*table, name + ".", settings, config, complaints);
  } else {
    complaints.add(line_of(node), name, "should be a section: write [" + name + "]");
  }
}

void read_buckets(const toml::node& node, Config& config, Complaints& complaints) {
  const auto* array = node.as_array();
  if (array == nullptr || !array->is_array_of_tables()) {
    complaints.add(line_of(node), "bucket",
                   "should be a section for each bucket: write [[bucket]] before its settings");
    return;
  }
  std::set<std::string> names;
  for (const auto& element : *array) {
    Bucket bucket;
    bucket.r = bucket.w = config.cluster.replicas / 2 + 1;
    read_table(*element.as_table(), "bucket.", bucket_settings(), bucket, complaints);
    complete_quorums(bucket, element.as_table()->contains("r"), element.as_table()->contains("w"));
    if (bucket.name.empty()) {
      complaints.add(line_of(element), "bucket.name", "is missing; give the bucket a name");
    } else if (!names.insert(bucket.name).second) {
      complaints.add(line_of(element), "bucket.name",
                     "there are two buckets with the name \"" + bucket.name + "\"");
    }
    const std::uint32_t n = config.cluster.replicas;
    const bool counts_sites = bucket.has_site_quorums() || bucket.r_sites != SiteQuorum::none;
    if (bucket.r > n || bucket.w > n || bucket.r + bucket.w <= n) {
      complaints.add(line_of(element), "bucket.r, bucket.w",
                     "r and w must not exceed cluster.replicas (" + std::to_string(n) +
                         "), and their sum must be greater than it, so that every read meets every "
                         "write; r and w are " +
                         std::to_string(bucket.r) + " and " + std::to_string(bucket.w));
    } else if ((bucket.is_linearizable() || counts_sites) && !bucket.name.empty()) {
      const auto fine = check_bucket(bucket, n);
      if (!fine)
        complaints.add(line_of(element), counts_sites ? "bucket.r, bucket.w" : "bucket.kind",
                       fine.error().message);
    }
    config.buckets.push_back(std::move(bucket));
  }
  if (config.buckets.size() > limits::buckets) {
    complaints.add(0, "bucket",
                   "the file has too many buckets; a cluster may have " +
                       std::to_string(limits::buckets) + " buckets");
  }
  // Assign bucket ids in name order, to match the ids in the cluster's first epoch.
  std::ranges::sort(config.buckets, {}, &Bucket::name);
  for (std::size_t i = 0; i < config.buckets.size(); ++i) {
    config.buckets[i].id = BucketId{static_cast<std::uint32_t>(i + 1)};
  }
}

const toml::node* node_at(const toml::table& file, SettingName name) {
  return file[name.section][name.key].node();
}

void check_old_names(const toml::table& file, Complaints& complaints) {
  for (const auto& setting : all_settings()) {
    const SettingName old_name = old_name_of(setting.name());
    const auto* present = node_at(file, setting.name());
    const auto* old = node_at(file, old_name);
    if (present == nullptr || old == nullptr || present == old) continue;
    complaints.add(line_of(*old), old_name.text(),
                   "is the old name of " + setting.name().text() + ", which line " +
                       std::to_string(line_of(*present)) + " sets too; remove one of the two");
  }
}

/// Adds errors, each under the name that the file uses for its setting.
void add_all(const std::vector<Complaint>& found, const toml::table& file, Complaints& out) {
  for (const Complaint& each : found) {
    SettingName name{each.section, each.key};
    if (node_at(file, old_name_of(name)) != nullptr) name = old_name_of(name);
    const auto* node = node_at(file, name);
    out.add(node != nullptr ? line_of(*node) : 0, name.text(), each.what);
  }
}

void check_whole(Config& config, const toml::table& file, const Surroundings& surroundings,
                 Complaints& complaints) {
  if (config.node.data_directory.empty()) {
    complaints.add(0, "node.data_directory",
                   "is missing; name the directory in which this node keeps its data");
  }
  add_all(check_doors(config, surroundings), file, complaints);
  add_all(check_tls(config.tls, file["tls"]["mode"].is_value()), file, complaints);
  add_all(check_members(config, surroundings), file, complaints);
  for (const std::string& name : config.redis.atomic) {
    if (std::ranges::count(config.redis.databases, name) > 0) continue;
    add_all({{"redis", "atomic",
              "the bucket \"" + name + "\" is not in redis.databases; add it there"}},
            file, complaints);
  }
  const auto& members = config.cluster.initial_members;
  if (members.empty()) return;
  const auto replicas = file["cluster"]["replicas"];
  if (!replicas && config.cluster.replicas > members.size()) {
    config.cluster.replicas = static_cast<std::uint32_t>(members.size());
  }
  // `replicas` may exceed the number of initial members if this node is a member already, because
  // the cluster may have grown since it was created.
  const bool is_born = surroundings.is_member && surroundings.is_member(config.node.data_directory);
  if (!is_born && config.cluster.replicas > members.size()) {
    complaints.add(
        replicas ? line_of(*replicas.node()) : 0, "cluster.replicas",
        std::to_string(config.cluster.replicas) +
            " copies need as many nodes; the number of nodes in cluster.initial_members is " +
            std::to_string(members.size()));
  }
}

/// Returns true if the data directory holds an epoch. Also returns true if permission to read the
/// directory is denied, since an epoch cannot be ruled out.
bool has_epoch(const std::string& data_directory) {
  std::error_code error;
  const std::filesystem::directory_iterator epochs(std::filesystem::path(data_directory) / "epochs",
                                                   error);
  if (error) return error == std::errc::permission_denied;
  return epochs != std::filesystem::directory_iterator();
}

void add_default_bucket(Config& config) {
  Bucket bucket{.id = BucketId{1}, .name = "default"};
  bucket.r = bucket.w = config.cluster.replicas / 2 + 1;
  config.buckets.push_back(std::move(bucket));
}

std::set<std::string> stated_in(const toml::table& file) {
  std::set<std::string> out;
  for (const auto& setting : all_settings()) {
    const SettingName name = setting.name();
    if (node_at(file, name) != nullptr || node_at(file, old_name_of(name)) != nullptr) {
      out.insert(name.text());
    }
  }
  if (const auto* buckets = file["bucket"].as_array()) {
    for (const auto& bucket : *buckets) {
      const auto& settings = *bucket.as_table();
      const std::string prefix = "bucket." + settings["name"].value_or(std::string()) + ".";
      for (const auto& [key, value] : settings) out.insert(prefix + std::string(key.str()));
    }
  }
  return out;
}

Result<Config> read_config(const toml::table& file, std::string_view name,
                           const Surroundings& surroundings) {
  Complaints complaints(name);
  Config config;
  for (const auto& [key, node] : file) {
    if (key.str() != "bucket") read_section(std::string(key.str()), node, config, complaints);
  }
  check_old_names(file, complaints);
  check_whole(config, file, surroundings, complaints);
  if (const auto buckets = file["bucket"]) {
    read_buckets(*buckets.node(), config, complaints);
  } else {
    add_default_bucket(config);
  }
  if (complaints.any()) return fail(ErrorCode::invalid_argument, complaints.text());
  config.stated = stated_in(file);
  return config;
}

/// Describes a syntax error. The parser's message may quote the faulty line, so that message is not
/// used for a line that may hold a secret.
std::string syntax_words(const toml::parse_error& error, std::string_view text) {
  for (std::uint32_t line = 1; line < error.source().begin.line; ++line) {
    text.remove_prefix(text.find('\n') + 1);
  }
  if (!text.substr(0, text.find_first_of("=\n")).contains("key"))
    return std::string(error.description());
  return "this line cannot be read; write the setting once, with its value in quotes";
}

}  // namespace

Result<Config> parse_config(std::string_view text, std::string_view name,
                            const Surroundings& surroundings) {
  try {
    return read_config(toml::parse(text, name), name, surroundings);
  } catch (const toml::parse_error& error) {
    return fail(ErrorCode::invalid_argument, std::string(name) + ":" +
                                                 std::to_string(error.source().begin.line) + ": " +
                                                 syntax_words(error, text));
  }
}

Announced announced(const Config& config) {
  const auto& said = config.advertise;
  const auto address = [&said](const std::optional<Address>& own, const Address& door) {
    if (own) return *own;
    return Address{.host = said.host.empty() ? door.host : said.host, .port = door.port};
  };
  return {.client = address(said.client, config.doors.client),
          .peer = address(said.peer, config.doors.peer),
          .gossip = address(said.gossip, config.doors.gossip),
          .admin = address(said.admin, config.doors.admin),
          .redis = config.redis.listen ? address(said.redis, *config.redis.listen) : Address{}};
}

transfer::AntiEntropyOptions options_of(const Config::AntiEntropy& config) {
  return {.enabled = config.enabled,
          .interval = std::chrono::seconds(config.interval_s),
          .pause = std::chrono::milliseconds(config.pause_ms),
          .bytes_a_second = config.bytes_a_second,
          .cpu_percent = config.cpu_percent,
          .from_hour = config.from_hour,
          .to_hour = config.to_hour};
}

Result<Config> load_config(const std::string& path, bool is_member) {
  const auto unreadable = [&path](const std::string& why) {
    return fail(ErrorCode::not_found, path + ": cannot be read: " + why);
  };
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) {
    return unreadable("it is a directory; name a configuration file, such as configs/one.toml");
  }
  errno = 0;
  std::ifstream in(path, std::ios::binary);
  if (!in && errno == EACCES)
    return unreadable("permission denied; run this command as the owner of the file or as root");
  if (!in) {
    return unreadable(std::generic_category().message(errno) +
                      "; name a configuration file, such as configs/one.toml");
  }
  std::ostringstream text;
  text << in.rdbuf();
  return parse_config(
      text.str(), path,
      {.look_up = [](const Address& name) { return look_up(name); },
       .is_member = [is_member](const std::string& data) { return is_member || has_epoch(data); }});
}

std::vector<SettingText> settings_of(const Config& config) {
  std::vector<SettingText> out;
  for (const auto& setting : all_settings()) {
    out.push_back({.name = setting.name().text(),
                   .value = setting.show(config),
                   .unit = std::string(setting.unit),
                   .meaning = std::string(setting.meaning)});
  }
  return out;
}

}  // namespace coterie
