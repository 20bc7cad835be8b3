#include "node/config/statements.h"

#include <algorithm>
#include <optional>
#include <utility>

// In this folder, only this file includes toml++, because it is slow to compile.
#include <toml++/toml.h>

#include "base/text/text.h"

namespace coterie {
namespace {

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

/// Reads the value of an override. Texts need no quotes there, so the type comes from the setting's
/// default value, as a file would state it.
SettingValue value_like(std::string_view example, const std::string& text) {
  if (example.starts_with('"')) return text;
  const bool is_list = example.starts_with('[');
  std::optional<SettingValue> value;
  try {
    const toml::table line = toml::parse("value = " + text);
    if (line.size() == 1 && line["value"].is_array() == is_list) value = value_of(line.at("value"));
  } catch (const toml::parse_error&) {
    value.reset();
  }
  if (value || !is_list) return value.value_or(text);
  const auto pieces = pieces_of(text, ',');
  return std::vector<std::string>(pieces.begin(), pieces.end());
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

/// One way to write the name of a setting.
struct Spelling {
  std::string name;
  std::string setting;  // its present name
  std::string example;  // its default value
  bool names_file = false;
};

std::vector<Spelling> all_spellings() {
  std::vector<Spelling> out;
  const Config defaults;
  for (const Setting& setting : all_settings()) {
    const std::string name = setting.name().text();
    const std::string example = setting.show(defaults);
    out.push_back({name, name, example});
    out.push_back({old_name_of(setting.name()).text(), name, example});
    if (setting.is_secret) out.push_back({name + "_file", name, example, true});
  }
  for (const BucketSetting& setting : bucket_settings()) {
    const std::string name = "bucket." + std::string(setting.key);
    out.push_back({name, name, setting.show({})});
  }
  return out;
}

/// Maps each name that is allowed in some place to the name that a message suggests for it.
using Suggestions = std::vector<std::pair<std::string, std::string>>;

std::string unknown(std::string_view name, const Suggestions& known, bool lists_all) {
  const auto edits = [name](const auto& each) { return edits_between(name, each.first); };
  const auto nearest = std::ranges::min(known, {}, edits);
  std::string out = "this setting does not exist; ";
  if (edits(nearest) <= 3) return out + "did you mean " + nearest.second + "?";
  if (!lists_all) return out + "see: coterie-node --print-settings";
  out += "the settings here are";
  for (const auto& [allowed, shown] : known) {
    if (!out.contains(" " + shown + ",")) out += " " + shown + ",";
  }
  return out.substr(0, out.size() - 1);
}

/// Compose and Kubernetes give an empty variable if they lack a value. Such a variable must not
/// remove a setting of the file, such as the key of the stored data.
bool is_blank_variable(const Override& given) {
  return given.value.empty() && given.source != option_source;
}

class StatementReader {
 public:
  StatementReader(std::string_view file_name, Complaints& complaints)
      : file_name_(file_name), complaints_(complaints) {}

  void read_section(const std::string& name, const toml::node& node) {
    const auto* array = node.as_array();
    if (name == "bucket" && array != nullptr && array->is_array_of_tables()) {
      for (const auto& element : *array) {
        const toml::table& table = *element.as_table();
        out_.buckets.push_back({table["name"].value_or(std::string()), source_of(element)});
        read_table(name, table);
      }
    } else if (name == "bucket") {
      complaints_.add(source_of(node), name,
                      "should be a section for each bucket: write [[bucket]] before its settings");
    } else if (keys_of(name).empty()) {
      Suggestions sections;
      for (const Spelling& each : spellings_)
        sections.emplace_back(cut_at(each.name, '.').first, cut_at(each.setting, '.').first);
      complaints_.add(source_of(node), "[" + name + "]", unknown(name, sections, true));
    } else if (const auto* table = node.as_table()) {
      read_table(name, *table);
    } else {
      complaints_.add(source_of(node), name, "should be a section: write [" + name + "]");
    }
  }

  void read(const Override& given) {
    const auto [section, rest] = cut_at(given.name, '.');
    if (section == "bucket") return read_of_bucket(given, rest);
    const Spelling* known = find(given.name);
    if (known == nullptr) return complain_of_name(given);
    if (is_blank_variable(given)) return;
    const auto earlier = out_.by_name.find(known->setting);
    // The environment has no order.
    if (earlier != out_.by_name.end() && given.source != option_source &&
        earlier->second.source == variable_of(earlier->second.name)) {
      return complaints_.add(given.source, given.name,
                             earlier->second.source + " sets this too; remove one of the two");
    }
    out_.by_name[known->setting] = {given.name, value_like(known->example, given.value),
                                    given.source, known->names_file};
  }

  [[nodiscard]] Statements take() { return std::move(out_); }

 private:
  [[nodiscard]] std::string source_of(const toml::node& node) const {
    return file_name_ + ":" + std::to_string(node.source().begin.line);
  }

  [[nodiscard]] const Spelling* find(const std::string& name) const {
    const auto found = std::ranges::find(spellings_, name, &Spelling::name);
    return found == spellings_.end() ? nullptr : &*found;
  }

  [[nodiscard]] Suggestions keys_of(std::string_view section) const {
    Suggestions out;
    for (const Spelling& each : spellings_) {
      const auto [its_section, key] = cut_at(each.name, '.');
      if (its_section == section)
        out.emplace_back(key, each.names_file ? key : cut_at(each.setting, '.').second);
    }
    return out;
  }

  void read_table(const std::string& section, const toml::table& table) {
    for (const auto& [key, node] : table) {
      const std::string name = section + "." + std::string(key.str());
      const Spelling* known = find(name);
      const auto value = value_of(node);
      if (known == nullptr) {
        complaints_.add(source_of(node), name, unknown(key.str(), keys_of(section), true));
      } else if (!value) {
        complaints_.add(source_of(node), name,
                        "should be a number, a text in quotes, true, false or a list of texts");
      } else if (section == "bucket") {
        out_.buckets.back().by_key[std::string(key.str())] = {name, *value, source_of(node)};
      } else {
        add_once(known->setting, {name, *value, source_of(node), known->names_file});
      }
    }
  }

  void add_once(const std::string& setting, Statement other) {
    const auto [place, is_new] = out_.by_name.try_emplace(setting, other);
    if (is_new) return;
    if (other.name == setting) std::swap(other, place->second);
    complaints_.add(other.source, other.name,
                    (other.names_file ? "replaces " : "is the old name of ") + setting +
                        ", which line " + place->second.source.substr(file_name_.size() + 1) +
                        " sets too; remove one of the two");
  }

  void read_of_bucket(const Override& given, std::string_view label_and_key) {
    const std::size_t dot = label_and_key.rfind('.');
    if (dot == std::string_view::npos) {
      return complaints_.add(given.source, given.name,
                             "should name a bucket and its setting, as in bucket.carts.kind");
    }
    const std::string label(label_and_key.substr(0, dot));
    const std::string key(label_and_key.substr(dot + 1));
    const Spelling* known = find("bucket." + key);
    if (known == nullptr)
      return complaints_.add(given.source, given.name, unknown(key, keys_of("bucket"), true));
    if (is_blank_variable(given)) return;
    auto bucket = std::ranges::find(out_.buckets, label, &Statements::OfBucket::label);
    if (bucket == out_.buckets.end()) {
      bucket = out_.buckets.insert(bucket, {label, given.source});
      bucket->by_key["name"] = {"bucket.name", label, given.source};
    }
    bucket->by_key[key] = {given.name, value_like(known->example, given.value), given.source};
  }

  void complain_of_name(const Override& given) {
    Suggestions names;
    for (const Spelling& each : spellings_) {
      if (each.name.starts_with("bucket.")) continue;
      const std::string& shown = each.names_file ? each.name : each.setting;
      names.emplace_back(each.name, given.source == option_source ? shown : variable_of(shown));
    }
    complaints_.add(given.source, given.name, unknown(given.name, names, false));
  }

  std::string file_name_;
  Complaints& complaints_;
  std::vector<Spelling> spellings_ = all_spellings();
  Statements out_;
};

/// Describes a syntax error. The parser's message may quote the faulty line, so that message is not
/// used for a line that may hold a secret.
std::string syntax_words(const toml::parse_error& error, std::string_view text) {
  for (std::uint32_t line = 1; line < error.source().begin.line; ++line) {
    text.remove_prefix(text.find('\n') + 1);
  }
  const std::string_view name = text.substr(0, text.find_first_of("=\n"));
  if (!name.contains("key") && !name.contains("password")) return std::string(error.description());
  return "this line cannot be read; write the setting once, with its value in quotes";
}

}  // namespace

void Complaints::add(std::string_view source, const std::string& setting, const std::string& what) {
  if (!text_.empty()) text_ += "\n";
  if (!source.empty()) text_.append(source).append(": ");
  text_ += setting + ": " + what;
}

Result<Statements> read_statements(std::string_view text, std::string_view file_name,
                                   const Overrides& overrides, Complaints& complaints) {
  StatementReader reader(file_name, complaints);
  try {
    for (const auto& [key, node] : toml::parse(text, file_name))
      reader.read_section(std::string(key.str()), node);
  } catch (const toml::parse_error& error) {
    return fail(ErrorCode::invalid_argument, std::string(file_name) + ":" +
                                                 std::to_string(error.source().begin.line) + ": " +
                                                 syntax_words(error, text));
  }
  for (const Override& given : overrides.settings) reader.read(given);
  return reader.take();
}

}  // namespace coterie
