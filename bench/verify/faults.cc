#include "bench/verify/faults.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <system_error>
#include <thread>
#include <utility>

#include "bench/verify/aimed_faults.h"
#include "bench/verify/http_ports.h"
#include "ring/shuffle.h"
#include "tools/cluster_admin/local/local_cut.h"
#include "tools/cluster_admin/local/local_readiness.h"

namespace coterie::bench::verify {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t last_log_lines = 5;
/// With the defaults, a short run would see no purge and no comparison of copies.
constexpr const char* frequent_upkeep =
    "\n[purge]\ninterval_seconds = 1\n\n[anti_entropy]\ninterval_s = 20\n";

std::unexpected<Error> system_failure(const std::string& what) {
  return fail(ErrorCode::io, "cannot " + what + ": " + std::generic_category().message(errno));
}

/// Runs in the child process. It waits until the parent's end of the pipe is closed.
[[noreturn]] void guard(int pipe, const fs::path& folder, bool keeps_folder) {
  ::setsid();  // Signals for the parent's process group must not end the guard.
  char ignored = 0;
  while (::read(pipe, &ignored, 1) < 0 && errno == EINTR) continue;
  (void)admin_tool::kill_all_local_nodes(folder);
  std::error_code error;
  if (!keeps_folder) fs::remove_all(folder, error);
  ::_exit(0);
}

std::string end_of_log(const fs::path& path) {
  std::ifstream file(path);
  std::deque<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    lines.push_back(line);
    if (lines.size() > last_log_lines) lines.pop_front();
  }
  std::string out;
  for (const std::string& line : lines) out += "\n" + line;
  return out;
}

using Node = LocalNodes::Node;

constexpr Micros exit_poll_period = 50'000;
constexpr Micros change_poll_period = 300'000;
constexpr Micros change_timeout = 120'000'000;
/// Aimed faults come at the start, and again after this many other faults.
constexpr std::size_t aimed_faults_period = 10;
/// A site keeps at least as many nodes as a record has copies there.
constexpr std::ptrdiff_t site_nodes_least = 3;
/// The cluster grows by at most this many nodes.
constexpr std::size_t added_nodes_most = 2;

template <class Item>
void shuffle(std::vector<Item>& items, Random& random) {
  const std::vector<Item> before = std::exchange(items, {});
  for (const auto i : shuffled(static_cast<std::uint32_t>(before.size()), random)) {
    items.push_back(before[i]);
  }
}

std::vector<std::size_t> removable_nodes(const std::vector<Node>& nodes) {
  std::vector<std::size_t> out;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const auto is_neighbour = [&](const Node& other) {
      return other.config->site == nodes[i].config->site;
    };
    if (std::ranges::count_if(nodes, is_neighbour) > site_nodes_least) out.push_back(i);
  }
  return out;
}

}  // namespace

LocalNodes::~LocalNodes() {
  for (Node& node : nodes_) (void)kill(node);
  guard_pipe_ = FileDescriptor();
  if (guard_ > 0) ::waitpid(guard_, nullptr, 0);
}

Result<void> LocalNodes::create() {
  std::error_code error;
  const fs::path parent = settings_.directory.empty() ? fs::temp_directory_path(error)
                                                      : fs::absolute(settings_.directory, error);
  std::string path = parent / "coterie-verify-XXXXXX";
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) < 0) return system_failure("make a pipe");
  const FileDescriptor guards_end(ends[0]);
  guard_pipe_ = FileDescriptor(ends[1]);
  if (::mkdtemp(path.data()) == nullptr)
    return system_failure("make a folder in " + parent.string());
  folder_ = path;
  guard_ = ::fork();
  if (guard_ == 0) {
    guard_pipe_ = FileDescriptor();
    guard(guards_end.get(), folder_, settings_.keeps_folder);
  }
  if (guard_ < 0) {
    auto failure = system_failure("start a process");
    fs::remove(folder_, error);
    return failure;
  }
  if (auto added = add(settings_.sites); !added) return added;
  return wait_until_healthy();
}

Ports LocalNodes::ports(Address admin_tool::LocalConfig::*port) const {
  Ports out;
  for (const Node& node : nodes_) {
    if (node.process) out.addresses.push_back(((*node.config).*port).text());
  }
  return out;
}

std::vector<std::string> LocalNodes::http_addresses() const {
  std::vector<std::string> out;
  for (const Node& node : nodes_) {
    if (node.config->http) out.push_back(node.config->http->text());
  }
  return out;
}

Result<void> LocalNodes::add(const std::vector<std::string>& sites) {
  std::vector<admin_tool::LocalConfig> configs;
  for (const Node& node : nodes_) configs.push_back(*node.config);
  auto planned = admin_tool::plan_local_nodes(configs, nodes_.size() + sites.size(), true);
  if (!planned) return planned;
  for (const std::string& site : sites) {
    admin_tool::LocalConfig& config = configs[nodes_.size()];
    config.site = site;
    config.redis = config.s3 = std::nullopt;
    if (!settings_.has_http) config.http.reset();
    const fs::path directory = folder_ / ("node" + std::to_string(++nodes_made_));
    std::error_code error;
    fs::create_directory(directory, error);
    if (auto written = admin_tool::write_local_config(directory, config); !written) return written;
    std::ofstream file(directory / admin_tool::local_config_file, std::ios::app);
    if (!(file << frequent_upkeep).flush()) return system_failure("write to " + directory.string());
    nodes_.push_back({.number = nodes_made_, .directory = directory, .config = config});
  }
  return restore();
}

Result<void> LocalNodes::kill(Node& node) {
  if (!node.process) return {};
  const int id = node.process->id();
  auto ended = admin_tool::end_local_nodes({&node, 1}, SIGKILL);
  if (ended) ::waitpid(id, nullptr, 0);
  return ended;
}

Result<void> LocalNodes::restore() {
  for (Node& node : nodes_) {
    node.side = 0;
    if (node.process) node.process->send(SIGCONT);
  }
  if (auto healed = apply_sides(); !healed) return healed;
  return admin_tool::start_local_nodes(nodes_, settings_.program);
}

Result<void> LocalNodes::apply_sides() {
  return admin_tool::write_local_sides(folder_, nodes_);
}

void LocalNodes::discard(std::size_t index) {
  std::error_code ignored;
  fs::remove_all(nodes_[index].directory / "data", ignored);
  nodes_.erase(nodes_.begin() + static_cast<std::ptrdiff_t>(index));
}

Result<void> LocalNodes::wait_until_healthy() {
  try {
    return admin_tool::wait_for_local_nodes({}, nodes_);
  } catch (const std::exception& error) {
    return fail(ErrorCode::corrupt, std::string("a node's status is unexpected: ") + error.what());
  }
}

std::optional<std::string> LocalNodes::take_exit() {
  for (Node& node : nodes_) {
    int status = 0;
    if (!node.process || ::waitpid(node.process->id(), &status, WNOHANG) <= 0) continue;
    node.process.reset();
    const std::string how = WIFSIGNALED(status) ? "signal " + std::to_string(WTERMSIG(status))
                                                : "code " + std::to_string(WEXITSTATUS(status));
    return node.name() + " has exited by itself, with " + how +
           ". Its log ends with:" + end_of_log(node.directory / admin_tool::local_log_file);
  }
  return std::nullopt;
}

Result<void> Faults::run() {
  const Micros until =
      parts_.recorder.now() + std::chrono::microseconds(parts_.settings.duration).count();
  std::vector<FaultKind> kinds = parts_.settings.local->faults;
  if (kinds.empty()) wait(until - parts_.recorder.now());
  Result<void> done;
  Micros calm = draw_time(1, 2.5);
  for (std::size_t count = 0; done && !kinds.empty() && wait(calm); ++count) {
    if (count >= kinds.size() && parts_.recorder.now() >= until) break;
    if (count % aimed_faults_period == 0) done = strike_aimed_faults();
    if (!done || !wait(0)) break;
    if (count % kinds.size() == 0) shuffle(kinds, random_);
    poll_change();
    const FaultKind kind = kinds[count % kinds.size()];
    const bool changes_ring = kind == FaultKind::join || kind == FaultKind::remove;
    done = changes_ring ? change_ring(kind) : disturb(kind);
    // A change with so little data ends quickly, so the next fault must come soon to meet it.
    calm = changes_ring ? draw_time(0, 0.8) : draw_time(1, 2.5);
  }
  auto restored = parts_.cluster.restore();
  return done ? restored : done;
}

Result<void> Faults::settle() {
  auto done = wait_for_change();
  if (change_) parts_.history.faults[fault_of_change_].end = parts_.recorder.now();
  if (!done || !wait(0)) return done;
  return parts_.cluster.wait_until_healthy();
}

void Faults::note_exits() {
  while (auto text = parts_.cluster.take_exit()) {
    parts_.history.exits.push_back({parts_.recorder.now(), *std::move(text)});
  }
}

bool Faults::wait(Micros time) {
  const Micros until = parts_.recorder.now() + time;
  while (true) {
    note_exits();
    if (!parts_.history.exits.empty() || parts_.must_end()) return false;
    const Micros left = until - parts_.recorder.now();
    if (left <= 0) return true;
    std::this_thread::sleep_for(std::chrono::microseconds(std::min(left, exit_poll_period)));
  }
}

Micros Faults::draw_time(double least_s, double most_s) {
  return static_cast<Micros>(1e6 * (least_s + random_.unit() * (most_s - least_s)));
}

/// Two nodes may take the quorum of some keys away. Sometimes all nodes are killed, or a whole site
/// is cut off.
std::vector<Node*> Faults::draw_nodes(FaultKind kind) {
  std::vector<Node*> nodes;
  for (Node& node : parts_.cluster.nodes()) nodes.push_back(&node);
  shuffle(nodes, random_);
  if (kind == FaultKind::cut && parts_.settings.sites.size() > 1 && random_.chance(0.5)) {
    const std::string site = nodes[0]->config->site;
    std::erase_if(nodes, [&site](const Node* node) { return node->config->site != site; });
  } else if (kind != FaultKind::kill || random_.chance(0.9)) {
    nodes.resize(random_.chance(0.3) ? 2 : 1);
  }
  std::ranges::sort(nodes, {}, &Node::number);
  return nodes;
}

void Faults::note(FaultKind kind, const std::vector<Node*>& nodes, bool is_aimed) {
  const Micros now = parts_.recorder.now();
  Fault fault{.kind = kind, .start = now, .end = now, .is_aimed = is_aimed};
  for (const Node* node : nodes) fault.nodes += (fault.nodes.empty() ? "" : ", ") + node->name();
  parts_.say(fmt::format("{:7.1f} s  {} {}{}", static_cast<double>(now) / 1e6,
                         name_in(fault_names, kind), fault.nodes, is_aimed ? ", aimed" : ""));
  parts_.history.faults.push_back(std::move(fault));
}

Admin Faults::admin() const {
  return Admin(parts_.cluster.ports(&admin_tool::LocalConfig::admin));
}

Result<void> Faults::disturb(FaultKind kind) {
  const std::vector<Node*> nodes = draw_nodes(kind);
  // After a long fault, the other nodes have declared its victims dead.
  const Micros length = random_.chance(0.1) ? draw_time(8, 15) : draw_time(0.5, 4);
  note(kind, nodes);
  Result<void> done;
  for (Node* node : nodes) {
    if (kind == FaultKind::kill && done) done = parts_.cluster.kill(*node);
    if (kind == FaultKind::freeze) node->process->send(SIGSTOP);
    if (kind == FaultKind::cut) node->side = 1;
  }
  if (kind == FaultKind::cut) done = parts_.cluster.apply_sides();
  if (!done) return done;
  wait(length);
  parts_.history.faults.back().end = parts_.recorder.now();
  return parts_.cluster.restore();
}

/// A stalled coordinator needs short freezes of other nodes, whichever fault then strikes it.
Result<void> Faults::strike_aimed_faults() {
  if (parts_.aimed == nullptr) return {};
  const auto is_chosen = [this](FaultKind kind) {
    return std::ranges::count(parts_.settings.local->faults, kind) > 0;
  };
  Result<void> done;
  for (const FaultKind kind : {FaultKind::cut, FaultKind::freeze, FaultKind::kill}) {
    if (done && is_chosen(FaultKind::freeze) && is_chosen(kind)) done = strike_aimed(kind, false);
  }
  if (done && is_chosen(FaultKind::cut)) done = strike_aimed(FaultKind::cut, true);
  return done;
}

Result<void> Faults::strike_aimed(FaultKind kind, bool splits_owners) {
  if (auto settled = settle(); !settled || !wait(0)) return settled;
  const std::vector<Node>& nodes = parts_.cluster.nodes();
  std::vector<Node*> struck;
  // With several sites, some nodes are the first owner of no key.
  for (const auto i : shuffled(static_cast<std::uint32_t>(nodes.size()), aim_random_)) {
    if (struck.empty()) struck = parts_.aimed->aim_at(nodes[i]);
  }
  if (struck.empty()) return {};
  struck.resize(splits_owners ? 2 : 1);
  note(kind, struck, true);
  auto done = splits_owners ? parts_.aimed->split_owners() : parts_.aimed->stall_coordinator(kind);
  parts_.history.faults.back().end = parts_.recorder.now();
  auto restored = parts_.cluster.restore();
  return done ? restored : done;
}

/// If the cluster is too small for a removal, or too large for a join, the other change comes
/// first.
Result<void> Faults::change_ring(FaultKind kind) {
  const std::vector<Node>& nodes = parts_.cluster.nodes();
  const std::size_t nodes_most = parts_.settings.local->sites.size() + added_nodes_most;
  while (true) {
    if (auto done = wait_for_change(); !done || !wait(0)) return done;
    const auto removable = removable_nodes(nodes);
    const bool joins = removable.empty() || (kind == FaultKind::join && nodes.size() < nodes_most);
    auto begun = joins ? join() : remove(removable[random_.below(removable.size())]);
    if (!begun || joins == (kind == FaultKind::join)) return begun;
  }
}

Result<void> Faults::join() {
  const std::vector<std::string>& sites = parts_.settings.sites;
  auto added = parts_.cluster.add({sites.empty() ? "" : sites[random_.below(sites.size())]});
  if (!added) return added;
  Node& node = parts_.cluster.nodes().back();
  note(FaultKind::join, {&node});
  return begin({.address = node.config->gossip.text(), .is_join = true});
}

Result<void> Faults::remove(std::size_t index) {
  Node& node = parts_.cluster.nodes()[index];
  const MemberChange change{.address = node.config->gossip.text()};
  note(FaultKind::remove, {&node});
  if (auto killed = parts_.cluster.kill(node); !killed) return killed;
  parts_.cluster.discard(index);
  return begin(change);
}

/// The cluster refuses the change until the new node runs, or the killed one counts as dead.
Result<void> Faults::begin(const MemberChange& change) {
  if (parts_.http_ports != nullptr) parts_.http_ports->set(parts_.cluster.http_addresses());
  change_ = change;
  fault_of_change_ = parts_.history.faults.size() - 1;
  const Micros until = parts_.recorder.now() + change_timeout;
  while (wait(change_poll_period)) {
    const auto begun = admin().begin(change);
    if (begun) break;
    if (parts_.recorder.now() < until) continue;
    return fail(ErrorCode::refused, "the cluster refuses a change: " + begun.error().message);
  }
  return {};
}

void Faults::poll_change() {
  if (!change_) return;
  if (admin().has_ended(*change_)) change_.reset();
  parts_.history.faults[fault_of_change_].end = parts_.recorder.now();
}

Result<void> Faults::wait_for_change() {
  const Micros until = parts_.recorder.now() + change_timeout;
  while (change_ && wait(change_poll_period)) {
    poll_change();
    if (!change_ || parts_.recorder.now() < until) continue;
    return fail(ErrorCode::unavailable, "a change of the ring has not ended within two minutes");
  }
  return {};
}

}  // namespace coterie::bench::verify
