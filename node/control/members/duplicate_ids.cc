#include "node/control/members/duplicate_ids.h"

#include <chrono>
#include <utility>

#include "base/wire/codec.h"

namespace coterie {
namespace {

constexpr auto answer_patience = std::chrono::seconds(1);
constexpr auto ask_again = std::chrono::milliseconds(500);
/// How long to wait for another process with this id to end. It may be this node's old process,
/// whose gossip door stays open until its shards have stopped.
constexpr auto stop_patience = std::chrono::seconds(6);
/// Another process with this node's id is assumed to have exited once it has not answered for this
/// long. A shorter silence may be caused by a lost packet or a stall.
constexpr auto silence_patience = std::chrono::seconds(3);
/// After running for this long, a process never concludes that its own data directory is a
/// duplicate. If it were one, the process would have discovered the original node soon after
/// startup.
constexpr auto youth = std::chrono::seconds(30);
constexpr auto remembered = std::chrono::minutes(2);

}  // namespace

/// Finds out whether another process with this node's id answers at `at`. The probe is an
/// EpochFetch, because every node answers it and the reply identifies the process. The probe claims
/// the highest epoch number, so that no epoch is sent back.
void DuplicateIds::ask(const Address& at, std::function<void(Found)> done) {
  const auto make = [](std::uint64_t id) {
    return wire::encode(wire::EpochFetch{.have = {.lineage = UINT32_MAX, .number = UINT64_MAX}},
                        {.request_id = id});
  };
  seams_.calls.call(at, make, answer_patience, [this, done = std::move(done)](auto reply) {
    if (!reply) return done(Found::nothing);
    const bool is_double = reply->from == self_.node && reply->run != self_.run;
    done(is_double ? Found::another_process : Found::no_other_process);
  });
}

void DuplicateIds::begin(const Address& known_at, std::function<void()> go_on) {
  is_known_here_ = known_at == self_.door;
  if (is_known_here_ && self_.is_bound_there) return go_on();
  started_ = seams_.clock.now();
  wait_for_end(known_at, std::move(go_on));
}

void DuplicateIds::wait_for_end(const Address& known_at, std::function<void()> go_on) {
  ask(known_at, [this, known_at, go_on = std::move(go_on)](Found found) mutable {
    const Instant now = seams_.clock.now();
    if (found == Found::no_other_process) return go_on();
    if (found == Found::nothing) {
      if (!silent_since_) silent_since_ = now;
      // No process answers at `known_at`, so continue the startup after `silence_patience`. Skip
      // that wait if `known_at` is this node's own address: some nodes cannot reach their own
      // advertised address, and would wait at every startup.
      if (is_known_here_ || now - *silent_since_ >= silence_patience) return go_on();
    } else {
      silent_since_.reset();
      if (now - started_ >= stop_patience) return end_as_copy_of(known_at);
      if (!std::exchange(has_warned_, true)) {
        seams_.log.warn("node", "another process with this node's id runs at " + known_at.text() +
                                    "; this node waits a few seconds for it to end");
      }
    }
    timer_ = seams_.timers.start(ask_again, [this, known_at, go_on = std::move(go_on)]() mutable {
      wait_for_end(known_at, std::move(go_on));
    });
  });
}

void DuplicateIds::end_as_copy_of(const Address& original) {
  const auto end = [this, original](const auto& /*answer*/) {
    seams_.on_copy("another process runs with this node's id, " + to_hex(self_.node) + ", at " +
                   original.text() +
                   ". This data directory is a copy, and the two must not run at the same time. "
                   "Delete the copy. To make a new node here, start it with an empty data "
                   "directory and without cluster.initial_members, and run `cluster-admin join " +
                   self_.door.text() +
                   "`. If you moved the node to this machine, stop the other process first");
  };
  seams_.calls.call(original, seams_.introduction, answer_patience, end);
}

void DuplicateIds::met(const Address& at) {
  const bool is_news = !trouble() || met_->at != at;
  met_ = {.at = at, .when = seams_.clock.now()};
  if (is_news) seams_.log.error("node", *trouble());
}

void DuplicateIds::heard_of(const Address& at) {
  if (is_asking_ || at == self_.door) return;
  is_asking_ = true;
  ask(at, [this, at](Found found) {
    is_asking_ = false;
    if (found != Found::another_process) return;
    const bool is_young = seams_.clock.now() - started_ < youth;
    if (is_young && !is_known_here_) return end_as_copy_of(at);
    met(at);
  });
}

std::optional<std::string> DuplicateIds::trouble() const {
  if (!met_ || seams_.clock.now() - met_->when > remembered) return std::nullopt;
  // The other process with this node's id may be using a copy of this node's configuration file. In
  // that case it advertises this node's address, and its real address is unknown.
  const bool is_place_known = !met_->at.host.empty() && met_->at != self_.door;
  return "a copy of this node's data directory was started" +
         (is_place_known ? " at " + met_->at.text() : std::string()) +
         " and has the same node id; stop that process and delete the copy; to make a new node, "
         "start it with an empty data directory";
}

}  // namespace coterie
