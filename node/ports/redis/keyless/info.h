#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "node/ports/redis/server/extension.h"
#include "node/shard/sizes/surveys.h"

namespace coterie::redis {

/// Implements INFO.
class Info final : public Extension {
 public:
  /// `expired` is the shard's counter of expired records. It must outlive this object.
  Info(Context& context, sizes::Surveys& surveys, const std::uint64_t& expired);

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  void forget(Caller& caller) override { waiting_.erase(caller.connection); }

 private:
  using Places = std::vector<std::pair<BucketId, std::size_t>>;
  /// An INFO that may wait for the count of keys.
  struct Question {
    const Caller* caller = nullptr;
    unsigned sections = 0;  // a bit for each section
    bool omits_role = false;
    Instant due = {};
    std::uint64_t survey = 0;  // the number of the first survey that began after the question
    unsigned tries = 1;        // how many surveys it may still wait for
    /// The partitions of each bucket that were changing in all of its surveys.
    std::optional<Places> changing = {};
    Done done = {};
  };

  /// The latest count of all databases.
  struct Counts {
    std::vector<sizes::BucketCount> buckets;
    std::optional<Instant> began;
    std::uint64_t surveys = 0;  // how many have begun
    bool is_running = false;
    Instant rests_until;  // a bare INFO begins no survey before this time
  };

  void share_expired();
  void answer_due();
  void begin_survey();
  void on_survey(std::vector<sizes::BucketCount> buckets, Instant began);
  [[nodiscard]] const sizes::BucketCount* count_of(const Caller& caller,
                                                   std::size_t database) const;
  [[nodiscard]] Bytes limit_fields(const Caller& caller) const;
  void answer(Question question);
  [[nodiscard]] Bytes server_fields(const Caller& caller) const;
  [[nodiscard]] Bytes stats_fields() const;
  [[nodiscard]] Bytes keyspace_fields(const Caller& caller) const;

  Context& context_;
  Instant started_;
  sizes::Surveys& surveys_;
  Counts counts_;
  Alarm next_survey_;
  std::map<ConnectionId, Question> waiting_;
  Alarm alarm_;
  const std::uint64_t& expired_;
  Alarm expired_alarm_;
  Lifeline lifeline_;
};

}  // namespace coterie::redis
