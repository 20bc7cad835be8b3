#include "bench/verify/aimed_faults.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <optional>
#include <span>
#include <string>
#include <thread>

#include "bench/verify/admin.h"
#include "bench/verify/eventual_requests.h"

namespace coterie::bench::verify {
namespace {

/// The search for keys with certain owners ends after this many groups.
constexpr int searched_groups_most = 5000;
/// The put reaches its coordinator in this time. A node would go to another owner after 300 ms.
constexpr auto put_travel_time = std::chrono::milliseconds(120);
/// On a busy machine, the threads of a node may run for a moment after SIGSTOP.
constexpr auto stop_time = std::chrono::milliseconds(30);
/// The other owners may need a moment for the put, or it may never have left the coordinator.
constexpr int reads_of_put_most = 3;
/// A request fails until the nodes have noticed that a cut has moved.
constexpr auto attempts_time = std::chrono::seconds(3);
constexpr auto attempt_pause = std::chrono::milliseconds(100);

void send_signal(std::span<LocalNodes::Node* const> nodes, int signal) {
  for (LocalNodes::Node* node : nodes) {
    if (node->process) node->process->send(signal);
  }
}

template <class Attempt>
void repeat_until_answered(const Attempt& attempt) {
  const auto until = std::chrono::steady_clock::now() + attempts_time;
  while (!attempt() && std::chrono::steady_clock::now() < until)
    std::this_thread::sleep_for(attempt_pause);
}

void delete_all_of(Caller& caller, Area& area, std::uint32_t key, Reach reach) {
  write_key(caller, {&area, key}, Action::remove, {.reach = reach, .lacks_context = true});
}

}  // namespace

std::vector<AimedFaults::Node*> AimedFaults::owners_of(const Area& area, std::uint32_t key) {
  std::vector<Node*> owners;
  for (const std::string& address : clients_.http_ports()->owners_of(key_of(area, key))) {
    for (Node& node : cluster_.nodes()) {
      if (node.config->http->text() == address) owners.push_back(&node);
    }
  }
  return owners;
}

std::vector<AimedFaults::Node*> AimedFaults::aim_at(const Node& first) {
  owners_.clear();
  targets_.clear();
  const auto next_group = [&](const Area& area) -> std::optional<std::uint32_t> {
    for (int i = 0; i < searched_groups_most; ++i) {
      next_key_ += keys_per_group;
      const std::vector<Node*> owners = owners_of(area, next_key_);
      if (owners_.empty() && owners.size() >= 3 && owners[0] == &first) owners_ = owners;
      if (!owners_.empty() && owners == owners_) return next_key_;
    }
    return std::nullopt;
  };
  if (!clients_.http_ports()->identify_all()) return {};
  for (Area* area : clients_.areas_of(Workload::deletes)) {
    const auto key = next_group(*area);
    const auto range = key ? next_group(*area) : std::nullopt;
    if (!range) return {};
    targets_.push_back({area, *key, *range});
  }
  return owners_;
}

void AimedFaults::ask(const Node& node, const Requests& requests) {
  std::vector<std::jthread> threads;
  for (const Target& target : targets_) {
    threads.emplace_back([&] {
      Caller caller = clients_.caller_at(node.config->http->text());
      requests(caller, target);
    });
  }
}

/// The short stops of the other nodes only fix the order of the events.
Result<void> AimedFaults::stall_coordinator(FaultKind kind) {
  Node& coordinator = *owners_[0];
  const auto others = std::span(owners_).subspan(1);
  // If all nodes are owners, the coordinator gets the put itself.
  Node* entry = &coordinator;
  for (Node& node : cluster_.nodes()) {
    if (std::ranges::count(owners_, &node) == 0) entry = &node;
  }
  send_signal(others, SIGSTOP);
  std::this_thread::sleep_for(stop_time);
  const std::jthread puts([&] {
    ask(*entry, [](Caller& caller, const Target& target) {
      write_key(caller, {target.area, target.key}, Action::write, {.reads_one_owner = true});
    });
  });
  std::this_thread::sleep_for(put_travel_time);
  send_signal({&entry, 1}, SIGSTOP);
  Result<void> done;
  if (kind == FaultKind::freeze) send_signal({owners_.data(), 1}, SIGSTOP);
  if (kind == FaultKind::kill) done = cluster_.kill(coordinator);
  if (kind == FaultKind::cut) done = move(coordinator, 1);
  std::this_thread::sleep_for(stop_time);
  send_signal(others, SIGCONT);
  ask(*others[0], [](Caller& caller, const Target& target) {
    for (int i = 0; i < reads_of_put_most; ++i) {
      const auto known = read_key(caller, *target.area, target.key);
      if (known && !known->values.empty()) {
        write_key(caller, *known, Action::remove);
        return;
      }
      std::this_thread::sleep_for(attempt_pause);
    }
  });
  send_signal({&entry, 1}, SIGCONT);
  return done;
}

Result<void> AimedFaults::move(Node& node, std::uint8_t side) {
  node.side = side;
  return cluster_.apply_sides();
}

Result<void> AimedFaults::set_repairs_paused(bool is_paused) {
  return Admin(cluster_.ports(&admin_tool::LocalConfig::admin)).set_repairs_paused(is_paused);
}

/// Without hints and comparisons, a copy stays behind until a request repairs it.
Result<void> AimedFaults::split_owners() {
  auto done = set_repairs_paused(true);
  if (done) done = miss_deletes();
  if (done) done = delete_half_deleted_range();
  auto resumed = set_repairs_paused(false);
  return done ? resumed : done;
}

/// The second owner is cut off, and stays so. It misses a delete and its repetition with W = all.
/// It also takes a put that the delete of the other owners cannot see.
Result<void> AimedFaults::miss_deletes() {
  Node& absent = *owners_[1];
  const Node& present = *owners_[2];
  ask(present, [](Caller& caller, const Target& target) {
    write_key(caller, {target.area, target.key}, Action::write, {.reach = Reach::all});
  });
  if (auto cut = move(absent, 1); !cut) return cut;
  ask(absent, [](Caller& caller, const Target& target) {
    write_key(caller, {target.area, target.key + 1}, Action::write, {.reach = Reach::one});
  });
  std::this_thread::sleep_for(std::chrono::microseconds(2 * local_clock_error));
  ask(present, [](Caller& caller, const Target& target) {
    delete_all_of(caller, *target.area, target.key + 1, Reach::usual);
    delete_all_of(caller, *target.area, target.key, Reach::usual);
    delete_all_of(caller, *target.area, target.key, Reach::all);
  });
  ask(absent, [](Caller& caller, const Target& target) {
    read_key(caller, *target.area, target.key, Reach::one);
  });
  return {};
}

/// The second owner misses a put, and only the first gets its delete. These two then serve the
/// delete of the range. Afterwards, a read asks the owners without the first.
Result<void> AimedFaults::delete_half_deleted_range() {
  Node& first = *owners_[0];
  Node& second = *owners_[1];
  ask(*owners_[2], [](Caller& caller, const Target& target) {
    write_key(caller, {target.area, target.range}, Action::write);
  });
  if (auto cut = move(first, 2); !cut) return cut;
  ask(first, [](Caller& caller, const Target& target) {
    delete_all_of(caller, *target.area, target.range, Reach::one);
  });
  if (auto cut = move(first, second.side); !cut) return cut;
  ask(first, [](Caller& caller, const Target& target) {
    repeat_until_answered([&] { return delete_group(caller, *target.area, target.range); });
  });
  if (auto cut = move(second, 0); !cut) return cut;
  ask(second, [](Caller& caller, const Target& target) {
    repeat_until_answered([&] { return read_key(caller, *target.area, target.range).has_value(); });
  });
  return {};
}

}  // namespace coterie::bench::verify
