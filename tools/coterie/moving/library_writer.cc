#include "tools/coterie/moving/library_writer.h"

#include <utility>

#include "base/limits/redis_limits.h"

namespace coterie::tool {
namespace {

/// Returns the name in a first line such as "#!lua name=shop".
Bytes name_of_library(const Bytes& code) {
  const Bytes line = code.substr(0, code.find('\n'));
  const std::size_t begin = line.find('=') + 1;
  return line.substr(begin, line.find_first_of(" \t\r", begin) - begin);
}

}  // namespace

Result<void> LibraryWriter::add(const redis::Saved& saved) {
  if (tally_.leaves_out(saved)) return {};
  if (auto good = read_existing(); !good) return good;
  const Bytes name = name_of_library(saved.key);
  const auto found = codes_.find(name);
  const bool is_new = found == codes_.end() || found->second != saved.key;
  std::string problem = is_new ? objection_to(name, saved.key) : "";
  if (is_new && problem.empty() && !options_.is_dry_run) {
    const auto answer =
        cluster_->ask(options_.overwrites ? Words{"FUNCTION", "LOAD", "REPLACE", saved.key}
                                          : Words{"FUNCTION", "LOAD", saved.key});
    if (!answer) return std::unexpected(answer.error());
    const bool is_own = answer->is_repeat && answer->text.starts_with("ERR Library '" + name + "'");
    if (answer->is_error() && !is_own) problem = answer->text;
  }
  if (problem.empty()) {
    codes_[name] = saved.key;
    ++tally_.libraries;
  } else {
    tally_.complain(saved, problem);
  }
  return {};
}

Result<void> LibraryWriter::read_existing() {
  if (std::exchange(knows_existing_, true) || cluster_ == nullptr) return {};
  const auto all = cluster_->ask({"FUNCTION", "LIST", "WITHCODE"});
  if (!all) return std::unexpected(all.error());
  if (all->is_error()) refusal_ = all->text;
  for (const Answer& library : all->items) {
    codes_[library.field("library_name").text] = library.field("library_code").text;
  }
  return {};
}

std::string LibraryWriter::objection_to(const Bytes& name, const Bytes& code) const {
  if (!refusal_.empty()) return refusal_;
  if (codes_.contains(name) && !options_.overwrites) {
    return "the cluster has other code under this name; --overwrite replaces it";
  }
  if (code.size() > limits::redis_script_bytes) {
    return "a library may have at most " + std::to_string(limits::redis_script_bytes >> 10) +
           " KiB";
  }
  std::size_t count = 1;
  std::size_t bytes = name.size() + code.size();
  for (const auto& [other, text] : codes_) {
    if (other == name) continue;
    ++count;
    bytes += other.size() + text.size();
  }
  if (count <= limits::redis_libraries && bytes <= limits::redis_library_bytes) return {};
  return "a cluster may have at most " + std::to_string(limits::redis_libraries) +
         " libraries, with " + std::to_string(limits::redis_library_bytes >> 20) + " MiB together";
}

}  // namespace coterie::tool
