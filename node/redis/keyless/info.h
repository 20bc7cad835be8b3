#pragma once

#include <map>
#include <memory>
#include <vector>

#include "node/common/alarm.h"
#include "node/redis/keyless/census.h"
#include "node/redis/server/extension.h"

namespace coterie::redis {

/// Implements INFO.
class Info final : public Extension {
 public:
  /// `expired` is the shard's counter of expired records. It must outlive this object.
  Info(Context& context, std::shared_ptr<Census::Shared> counts, const std::uint64_t& expired);

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  void forget(Caller& caller) override { waiting_.erase(caller.connection); }

 private:
  /// An INFO that may wait for the count of keys.
  struct Question {
    const Caller* caller = nullptr;
    unsigned sections = 0;  // a bit for each section
    Instant due = {};
    Done done = {};
  };

  void share_expired();
  void answer_due();
  void answer(Question question);
  [[nodiscard]] Bytes server_fields(const Caller& caller) const;
  [[nodiscard]] Bytes stats_fields() const;
  [[nodiscard]] Bytes keyspace_fields(const Caller& caller) const;

  Context& context_;
  Instant started_;
  Census census_;
  std::map<ConnectionId, Question> waiting_;
  Alarm alarm_;
  const std::uint64_t& expired_;
  Alarm expired_alarm_;
};

}  // namespace coterie::redis
