#include "redis_formats/databases.h"

#include <algorithm>
#include <optional>
#include <set>

#include "ring/bucket_kinds.h"

namespace coterie::redis {
namespace {

constexpr std::size_t nodes_named_most = 5;

bool has_name(const std::vector<std::string>& names, const std::string& name) {
  return std::ranges::find(names, name) != names.end();
}

const Bucket* bucket_called(std::span<const Bucket> buckets, const std::string& name) {
  const auto found = std::ranges::find(buckets, name, &Bucket::name);
  return found == buckets.end() ? nullptr : &*found;
}

bool has_register_indexes(const Bucket& bucket) {
  return bucket.is_linearizable() && !bucket.indexes.empty();
}

/// Returns the number under which a node would serve the bucket by its own file.
std::optional<std::uint32_t> number_in(const FileSettings& file, const Bucket& bucket) {
  const auto found = std::ranges::find(file.databases, bucket.name);
  const bool fits =
      bucket.can_be_database() && (bucket.is_linearizable() || !has_name(file.atomic, bucket.name));
  if (found == file.databases.end() || !fits || has_register_indexes(bucket)) return std::nullopt;
  return static_cast<std::uint32_t>(found - file.databases.begin());
}

std::string list_text(const std::vector<std::string>& names) {
  std::string out;
  for (const auto& name : names) out += (out.empty() ? "\"" : ", \"") + name + "\"";
  return "[" + out + "]";
}

/// Describes the values that a setting has at the nodes.
std::string values_text(std::span<const NodeFile> files,
                        std::vector<std::string> FileSettings::*setting) {
  std::map<std::string, std::vector<NodeId>> nodes;
  for (const NodeFile& file : files) {
    auto& with_value = nodes[list_text(file.settings.*setting)];
    with_value.insert(with_value.end(), file.nodes.begin(), file.nodes.end());
  }
  std::string out;
  for (const auto& [value, at] : nodes) {
    out += (out.empty() ? "" : " but ") + value + " at " + nodes_named(at);
  }
  return out;
}

/// Makes the choice for one bucket.
class Chooser {
 public:
  Chooser(const Bucket& bucket, std::span<const Bucket> buckets, std::span<const NodeFile> files,
          const Findings& findings)
      : bucket_(bucket), buckets_(buckets), files_(files), findings_(findings) {}

  std::optional<Choice> choose() {
    if (bucket_.is_staging() || bucket_.is_settled_database()) return std::nullopt;
    const std::set<std::uint32_t> numbers = wanted_numbers();
    if (numbers.empty()) return std::nullopt;
    out_ = {.bucket = bucket_.id, .number = *numbers.begin(), .layout = bucket_.key_layout};
    if (!bucket_.database_number) check_number(numbers.size());
    const bool lacks_layout = bucket_.is_linearizable() && out_.layout == KeyLayout::none;
    if (out_.state == Choice::State::made && lacks_layout) choose_layout();
    return out_;
  }

 private:
  [[nodiscard]] std::set<std::uint32_t> wanted_numbers() const {
    if (bucket_.database_number) return {*bucket_.database_number};
    std::set<std::uint32_t> out;
    for (const NodeFile& file : files_) {
      const auto number = number_in(file.settings, bucket_);
      if (number && bucket_of_database(buckets_, *number) == nullptr) out.insert(*number);
    }
    return out;
  }

  /// Returns a finding. If it is missing, the choice ends as `needs_probe`, whatever follows.
  bool holds(const Bucket& bucket, KeyLayout layout) {
    const Probe probe{.bucket = bucket.id, .layout = layout};
    if (const auto found = findings_.find(probe); found != findings_.end()) return found->second;
    if (out_.state == Choice::State::made) {
      out_.state = Choice::State::needs_probe;
      out_.probe = probe;
    }
    return false;
  }
  bool holds_keys(const Bucket& bucket) {
    if (!bucket.is_linearizable()) return holds(bucket, KeyLayout::none);
    return holds(bucket, KeyLayout::atomic) || holds(bucket, KeyLayout::tags);
  }
  void refuse() {
    if (out_.state == Choice::State::made) out_.state = Choice::State::refused;
  }

  /// If the files name several buckets for the number, only the one with keys may get it.
  void check_number(std::size_t numbers) {
    bool is_disputed = numbers > 1;
    std::vector<const Bucket*> rivals;
    for (const NodeFile& file : files_) {
      if (out_.number >= file.settings.databases.size()) continue;
      const std::string& name = file.settings.databases[out_.number];
      const Bucket* rival = bucket_called(buckets_, name);
      // A bucket that does not exist counts too, because it may be about to be made anew.
      const bool counts = rival == nullptr ? file.settings.states_databases
                                           : !rival->database_number && rival->can_be_database();
      if (name == bucket_.name || !counts) continue;
      is_disputed = true;
      if (rival != nullptr) rivals.push_back(rival);
    }
    if (!is_disputed) return;
    out_.dispute = "redis.databases is " + values_text(files_, &FileSettings::databases) +
                   ", and the cluster has not stored which database the bucket " + bucket_.name +
                   " is; make the files agree and restart those nodes, or run `cluster-admin "
                   "bucket set " +
                   bucket_.name + " --redis-database NUMBER`";
    const auto has_keys = [this](const Bucket* rival) { return holds_keys(*rival); };
    if (numbers > 1 || !holds_keys(bucket_) || std::ranges::any_of(rivals, has_keys)) refuse();
  }

  void choose_layout() {
    std::set<KeyLayout> wishes;
    for (const NodeFile& file : files_) {
      if (!has_name(file.settings.databases, bucket_.name)) continue;
      const bool is_atomic = has_name(file.settings.atomic, bucket_.name);
      wishes.insert(is_atomic ? KeyLayout::atomic : KeyLayout::tags);
    }
    const std::string command =
        "run `cluster-admin bucket set " + bucket_.name + " --redis-layout tags` or `atomic`";
    if (wishes.size() > 1) {
      out_.dispute = "redis.atomic is " + values_text(files_, &FileSettings::atomic) +
                     ", and the cluster has not stored the layout of the bucket " + bucket_.name +
                     "; make the files agree and restart those nodes, or " + command;
    }
    // Atomic keys are found with one read, but the search for other keys may read all partitions.
    // So it comes last, and only if its result matters.
    const bool has_atomic = holds(bucket_, KeyLayout::atomic);
    const KeyLayout wish = wishes.size() == 1 ? *wishes.begin() : KeyLayout::none;
    out_.layout = has_atomic ? KeyLayout::atomic : KeyLayout::tags;
    if (out_.layout == wish || (wishes.empty() && !has_atomic)) return;
    if (has_atomic != holds(bucket_, KeyLayout::tags)) return;
    // The bucket holds keys in both layouts, or in none.
    out_.layout = wish;
    if (wish != KeyLayout::none) return;
    refuse();
    if (out_.state == Choice::State::refused && wishes.empty()) {
      out_.dispute = "the bucket " + bucket_.name + " holds keys in both layouts; " + command;
    }
  }

  const Bucket& bucket_;
  std::span<const Bucket> buckets_;
  std::span<const NodeFile> files_;
  const Findings& findings_;
  Choice out_;
};

/// Says how the epoch contradicts redis.databases. Returns an empty text if it does not.
std::string against_numbers(std::span<const Bucket> buckets, const FileSettings& file) {
  for (std::uint32_t number = 0; number < file.databases.size(); ++number) {
    const Bucket* held = bucket_of_database(buckets, number);
    if (held == nullptr) held = bucket_called(buckets, file.databases[number]);
    if (held == nullptr || !held->database_number) continue;
    if (held->name == file.databases[number] && *held->database_number == number) continue;
    return "database " + std::to_string(*held->database_number) + " is the bucket " + held->name;
  }
  return {};
}

/// Says how the epoch contradicts redis.atomic. Returns an empty text if it does not.
std::string against_layouts(std::span<const Bucket> buckets, const FileSettings& file) {
  for (const std::string& name : file.databases) {
    const Bucket* held = bucket_called(buckets, name);
    if (held == nullptr) continue;
    const bool is_atomic = has_name(file.atomic, name);
    if (is_atomic && !held->is_linearizable()) return "the bucket " + name + " is eventual";
    if (held->key_layout == (is_atomic ? KeyLayout::tags : KeyLayout::atomic)) {
      return "the bucket " + name + " has the layout " + std::string(name_of(held->key_layout));
    }
  }
  return {};
}

}  // namespace

std::vector<Choice> choose_databases(std::span<const Bucket> buckets,
                                     std::span<const NodeFile> files, const Findings& findings) {
  std::vector<Choice> out;
  for (const Bucket& bucket : buckets) {
    if (auto choice = Chooser(bucket, buckets, files, findings).choose()) {
      out.push_back(*std::move(choice));
    }
  }
  return out;
}

std::vector<Choice> choose_for_empty(std::span<const Bucket> buckets,
                                     std::span<const NodeFile> files) {
  Findings empty;
  for (const auto layout : {KeyLayout::none, KeyLayout::tags, KeyLayout::atomic}) {
    for (const Bucket& bucket : buckets) empty[{.bucket = bucket.id, .layout = layout}] = false;
  }
  return choose_databases(buckets, files, empty);
}

bool adopt_choices(EpochContents& next, std::span<const Choice> choices) {
  bool has_changed = false;
  for (const Choice& choice : choices) {
    const auto bucket = std::ranges::find(next.buckets, choice.bucket, &Bucket::id);
    if (choice.state != Choice::State::made || bucket == next.buckets.end()) continue;
    if (bucket->is_settled_database() || has_register_indexes(*bucket)) continue;
    if (!bucket->database_number) {
      if (bucket_of_database(next.buckets, choice.number) != nullptr) continue;
      bucket->database_number = choice.number;
    }
    if (bucket->key_layout == KeyLayout::none) bucket->key_layout = choice.layout;
    has_changed = true;
  }
  return has_changed;
}

std::vector<std::string> contradictions(std::span<const Bucket> buckets,
                                        std::span<const NodeFile> files) {
  std::vector<std::string> out;
  for (const NodeFile& file : files) {
    const FileSettings& settings = file.settings;
    const auto add = [&](const std::string& setting, const std::string& why, const char* remedy) {
      if (why.empty()) return;
      std::string text = setting + " at " + nodes_named(file.nodes) + " is ignored, because ";
      out.push_back(text.append(why).append("; correct the file and restart the node. ") + remedy);
    };
    if (settings.states_databases) {
      add("redis.databases = " + list_text(settings.databases), against_numbers(buckets, settings),
          "Only `cluster-admin bucket set NAME --redis-database NUMBER` changes a number");
    }
    if (settings.states_databases || settings.states_atomic) {
      add("redis.atomic = " + list_text(settings.atomic), against_layouts(buckets, settings),
          "Only a new bucket can have another layout");
    }
  }
  return out;
}

std::string nodes_named(std::span<const NodeId> nodes) {
  std::string out = nodes.size() == 1 ? "node " : "nodes ";
  const std::size_t shown = std::min(nodes.size(), nodes_named_most);
  for (std::size_t i = 0; i < shown; ++i) out += (i == 0 ? "" : ", ") + short_name(nodes[i]);
  if (shown < nodes.size()) out += " and " + std::to_string(nodes.size() - shown) + " more";
  return out;
}

}  // namespace coterie::redis
