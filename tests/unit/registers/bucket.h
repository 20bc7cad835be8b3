#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "node/registers/calls.h"
#include "tests/unit/registers/stored.h"

namespace coterie::registers {

/// Registers with one coordinator each, whose rounds and RPCs never fail.
class TestBucket {
 public:
  /// Runs a call, and all that follows from it.
  Result<Bytes> apply(const Bytes& home, const Function& function, Bytes arguments) {
    const bool only_reads = function.only_reads(arguments);
    add(home, {.request = client_request,
               .function = &function,
               .arguments = std::move(arguments),
               .id = {.high = 1, .low = ++changes_},
               .answered_through = changes_ - 1,
               .only_reads = only_reads});
    answers_.clear();
    while (!due_.empty()) {
      const Bytes key = std::move(due_.front());
      due_.pop_front();
      if (calls_.at(key).has_work()) run_round(key);
    }
    return answers_.at(0);
  }

  std::map<Bytes, Stored> stored;
  std::map<Rpc::Kind, std::size_t> rpcs;  // how many were sent
  WallTime now;
  std::chrono::milliseconds tick{0};  // the time that each round takes

 private:
  static constexpr RequestNumber client_request = 1;

  void add(const Bytes& key, Call call) {
    calls_.try_emplace(key, key, 1'000'000 * calls_.size()).first->second.add(std::move(call));
    due_.push_back(key);
  }

  void run_round(const Bytes& key) {
    Calls& calls = calls_.at(key);
    stored[key].now = now += tick;
    calls.begin_round();
    for (auto next = Calls::Next::again; next == Calls::Next::again;) {
      stored[key].round([&](Draft& draft) {
        next = calls.run(draft);
        if (next == Calls::Next::again) draft.pages().refuse({});  // this drops the draft
      });
    }
    for (const Answer& answer : calls.end_round()) {
      if (answer.request == client_request) answers_.push_back(answer.result);
      const auto sent = sent_.extract(answer.request);
      if (sent.empty()) continue;
      const auto& [home, rpc] = sent.mapped();
      calls_.at(home).on_rpc(rpc, answer.result.value(),
                             static_cast<std::uint64_t>(now.time_since_epoch().count()));
      send_rpcs(home);
    }
    send_rpcs(key);
  }

  void send_rpcs(const Bytes& home) {
    due_.push_back(home);
    for (const Rpc& rpc : calls_.at(home).take_rpcs()) {
      ++rpcs[rpc.kind];
      sent_[++requests_] = {home, rpc};
      add(rpc.partition_key, {.request = requests_,
                              .function = &function_of(rpc.kind),
                              .arguments = rpc.arguments,
                              .only_reads = true});
    }
  }

  std::map<Bytes, Calls> calls_;
  std::deque<Bytes> due_;
  std::map<RequestNumber, std::pair<Bytes, Rpc>> sent_;
  std::vector<Result<Bytes>> answers_;
  RequestNumber requests_ = client_request;
  std::uint64_t changes_ = 0;
};

}  // namespace coterie::registers
