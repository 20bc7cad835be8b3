#include "node/process/recover_command.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <future>
#include <memory>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "base/env/posix/posix_file.h"
#include "node/common/file_jobs.h"
#include "node/common/identity.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/epochs/founding.h"
#include "node/control/members/known_names.h"
#include "node/control/recovery/recovery.h"
#include "node/process/node.h"
#include "node/process/recover_as.h"
#include "redis_formats/record_roles.h"

namespace coterie {
namespace recovering {
namespace {

using namespace std::chrono_literals;
using Steady = std::chrono::steady_clock;

/// A service that fails and is started again holds the lock for a moment each time.
constexpr auto lock_patience = 2s;
/// Members call a missing member less and less often (gossip::Settings::join_retry_most).
constexpr auto cluster_patience = 60s;
/// How long to wait for the missing names once the members are known. Older nodes have no name.
constexpr auto names_patience = 3s;
constexpr auto look_again = 50ms;
/// To look up a name, the command runs a temporary empty node. That node keeps its files in this
/// subfolder of the data directory.
constexpr const char* inquiry_folder = "inquiry";

Result<DirectoryLock> lock(const std::string& directory) {
  const auto until = Steady::now() + lock_patience;
  while (true) {
    auto taken = DirectoryLock::take(directory);
    if (taken || taken.error().code != ErrorCode::refused) return taken;
    if (Steady::now() >= until) {
      taken.error().message += ". If it is the service, run `systemctl stop coterie` first";
      return taken;
    }
    std::this_thread::sleep_for(look_again);
  }
}

Result<void> erase(const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (!error) return {};
  return fail(ErrorCode::io, "cannot delete " + path.string() + ": " + error.message());
}

/// Returns the members that a running node has heard of.
std::vector<NamedNode> members_known_to(Node& node) {
  const auto promise = std::make_shared<std::promise<NodeNames>>();
  auto names = promise->get_future();
  (void)node.ask_status([promise](const NodeStatus& status) { promise->set_value(status.names); });
  std::vector<NamedNode> out;
  if (names.wait_for(1s) != std::future_status::ready) return out;
  const NodeNames known = names.get();
  for (const auto& entry : known.all()) {
    if (entry.second.is_member) out.push_back(entry.second);
  }
  return out;
}

std::vector<NamedNode> wait_for_members(Node& node) {
  auto until = Steady::now() + cluster_patience;
  while (true) {
    auto members = members_known_to(node);
    const bool are_named = std::ranges::count(members, std::string(), &NamedNode::name) == 0;
    if (!members.empty()) until = std::min(until, Steady::now() + names_patience);
    if ((!members.empty() && are_named) || Steady::now() >= until) return members;
    std::this_thread::sleep_for(look_again);
  }
}

/// Runs an empty node until it knows the members. It finds them through cluster.initial_members, or
/// they find it, because they keep calling the address of a dead member.
Result<std::vector<NamedNode>> run_empty_node(Config config) {
  std::signal(SIGPIPE, SIG_IGN);
  NoLog quiet;
  const auto node =
      Node::open(std::move(config), redis::record_roles, {}, quiet, Node::Purpose::ask);
  if (!node) return std::unexpected(node.error());
  std::vector<NamedNode> members;
  std::thread asker([&] {
    members = wait_for_members(**node);
    (*node)->stop();
  });
  const auto ran = (*node)->run();
  asker.join();
  if (!ran) return std::unexpected(ran.error());
  return members;
}

Result<NodeNames> ask_cluster(Config config) {
  const auto folder = std::filesystem::path(config.node.data_directory) / inquiry_folder;
  if (auto erased = erase(folder); !erased) return std::unexpected(erased.error());
  config.node.data_directory = folder;
  config.node.drives.clear();
  auto members = run_empty_node(config);
  if (members && !members->empty() && std::ranges::none_of(*members, &NamedNode::is_alive)) {
    // The members have only shown their epoch. Their gossip says who is alive and has which name.
    config.cluster.initial_members.clear();
    for (const NamedNode& member : *members) {
      if (const auto address = Address::parse(member.address)) {
        config.cluster.initial_members.push_back(*address);
      }
    }
    members = run_empty_node(std::move(config));
  }
  if (auto erased = erase(folder); !erased) return std::unexpected(erased.error());
  if (!members) return std::unexpected(members.error());
  if (!members->empty()) return NodeNames(*members);
  return fail(ErrorCode::unavailable,
              "no member of the cluster has answered; write the gossip addresses of members into "
              "cluster.initial_members, or give the whole id (cluster-admin members --json)");
}

/// Returns the id of the node that `text` names.
Result<std::string> id_of(const std::string& text, const Config& config, FileSystem& files,
                          Log& log) {
  if (hex_to_128(text)) return text;
  const auto identity = load_identity(files).value_or(std::nullopt);
  std::string own = identity ? to_hex(identity->node) : "";
  std::vector<NamedNode> stored;
  for (const auto& [node, name] : load_names(files).value_or(NameById())) {
    stored.push_back({.id = to_hex(node), .name = name});
  }
  // In a cluster that was founded by mistake, this node has its old name but a new id.
  if (read_file(files, mistake_path).value_or(std::nullopt)) stored.clear();
  if (const auto found = NodeNames(stored).find(text); found && found->id == own) return own;
  log.info("node", "this node asks the cluster which node \"" + text + "\" is");
  const auto members = ask_cluster(config);
  if (!members) return std::unexpected(members.error());
  const auto found = members->find(text);
  if (!found) return std::unexpected(found.error());
  // A name is easily mistyped, so do not take the place of a node that runs, and do not erase the
  // data of another member.
  if (found->is_alive && found->address != announced(config).gossip.text()) {
    return fail(ErrorCode::refused, "this node is alive at " + found->address +
                                        "; check the name, or stop that process first");
  }
  if (found->id != own && members->all().contains(own)) {
    return fail(ErrorCode::refused, "the data directory belongs to another member, " +
                                        members->label(own) +
                                        "; check the name, or move the directory away");
  }
  return found->id;
}

/// Deletes the node's data files, unless a recovery has begun with them. Also completes a deletion
/// that was interrupted.
Result<void> discard_data(FileSystem& files, const std::filesystem::path& directory, Log& log) {
  const auto known = load_recovery(files);
  const auto names = files.list("");
  if (!names) return std::unexpected(names.error());
  const bool is_old_copy = std::ranges::find(*names, restored_path) != names->end();
  if (known && *known && !is_old_copy) return {};
  for (const std::string& name : node_data(*names)) {
    log.warn("node", "--discard-data: this node deletes " + (directory / name).string());
    if (auto erased = erase(directory / name); !erased) return erased;
  }
  return {};
}

bool is_only_voter(NodeId node, FileSystem& files) {
  FileJobs jobs(files);
  EpochLog epochs(jobs);
  return epochs.open() && epochs.newest() != nullptr && epochs.newest()->voters().size() == 1 &&
         epochs.newest()->voters().front() == node;
}

/// A node that has lost shards begins a new life, because the others remember their logs.
Result<void> begin_new_life(const Identity& identity, std::size_t lost_shards, FileSystem& files) {
  const auto before = load_recovery(files);
  if (!before) return std::unexpected(before.error());
  Recovery next =
      before->value_or(Recovery{.life = 0, .votes = Recovery::Votes::over, .through = {}});
  // Without a kept log, the others cannot notice that the stored votes are an old copy. So the node
  // abstains, unless no epoch could be decided without it.
  if (lost_shards == identity.shards && !is_only_voter(identity.node, files)) {
    next.votes = Recovery::Votes::unknown;
  }
  // In a stored recovery, 0 means that the node has yet to ask the others for its life.
  if (!*before || next.life != 0) ++next.life;
  return keep_recovery(files, next);
}

/// Lets the shards that are on none of the drives begin without data. The node keeps its other
/// shards.
Result<void> refill_shards(const Config& config, bool only_prepares, FileSystem& files, Log& log) {
  const auto identity = load_identity(files);
  if (!identity) return std::unexpected(identity.error());
  const auto missing = *identity ? links_of_missing_shards(config, **identity)
                                 : std::vector<std::filesystem::path>();
  if (missing.empty()) {
    log.warn("node", "no shard is missing; leave --refill-shards out at the next start");
    return {};
  }
  if (read_file(files, restored_path).value_or(std::nullopt)) {
    return fail(ErrorCode::refused,
                "--refill-shards: the data directory is an old copy; start the "
                "node with --recover-as and --discard-data instead");
  }
  if (auto begun = begin_new_life(**identity, missing.size(), files); !begun) return begun;
  for (const auto& link : missing) {
    log.warn("node", link.filename().string() +
                         " starts without data, and will copy its data from the other nodes");
    if (auto erased = erase(link); !erased) return erased;
  }
  if (auto synced = files.sync_directory(""); !synced) return synced;
  auto made = make_new_shards(config, **identity);
  if (made && only_prepares) warn_of_unused_shards(unused_shards(config, **identity), log);
  return made;
}

}  // namespace
}  // namespace recovering

Result<void> refill_given_up_shards(const Config& config, const Identity& identity,
                                    FileSystem& files, Log& log) {
  const auto places = given_up_shards(config, identity);
  // A node with an old copy of its data directory is about to end.
  if (places.empty() || read_file(files, restored_path).value_or(std::nullopt)) return {};
  if (auto begun = recovering::begin_new_life(identity, places.size(), files); !begun) return begun;
  for (const ShardPlace& place : places) {
    const auto aside = place.set_aside();
    if (!aside) {
      log.error("node", place.link.filename().string() +
                            " has a damaged table, and counts as failed: " + aside.error().message);
      continue;
    }
    log.warn("node", place.link.filename().string() +
                         " has a damaged table, and will copy its data from the other nodes; its "
                         "files are now in " +
                         aside->string());
  }
  return {};
}

Result<void> prepare_recovery(const Config& config, const RecoverOrder& order, Log& log) {
  const std::string& directory = config.node.data_directory;
  const auto files = open_data_directory(config);
  if (!files) return std::unexpected(files.error());
  const auto lock = recovering::lock(directory);
  if (!lock) return std::unexpected(lock.error());
  if (auto fit = check_drives(config); !fit) return fit;
  give_up_ballast(**files);
  if (order.refills_shards)
    return recovering::refill_shards(config, order.only_prepares, **files, log);
  const auto id = recovering::id_of(order.node, config, **files, log);
  if (!id) return fail(id.error().code, "--recover-as " + order.node + ": " + id.error().message);
  if (order.discards_data) {
    if (auto done = recovering::discard_data(**files, directory, log); !done) return done;
  }
  const auto [high, low] = hex_to_128(*id).value();
  const NodeId node{.high = high, .low = low};
  const auto begun = begin_anew(**files, {.node = node, .shards = shards_wanted(config, true)});
  if (!begun) return std::unexpected(begun.error());
  if (const auto identity = load_identity(**files).value_or(std::nullopt)) {
    if (auto made = make_new_shards(config, *identity); !made) return made;
    if (order.only_prepares) warn_of_unused_shards(unused_shards(config, *identity), log);
  }
  log.warn("node", *begun ? "this node starts without data as node " + *id +
                                " and will copy its data from the others"
                          : "this node continues as node " + *id +
                                " and has done what --recover-as asks for; leave the option out "
                                "at the next start. Nothing was deleted. To begin anew once more, "
                                "move the data directory away");
  return {};
}

}  // namespace coterie
