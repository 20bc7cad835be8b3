#include "tests/sim/disks/probes.h"

#include <chrono>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "ring/bucket_entries.h"

namespace coterie::sim {
namespace {

constexpr const char* eventual_probes = "probes";
constexpr const char* linearizable_probes = "linearizable-probes";
/// A shard may refuse a call at random (Cluster::Settings::brakes).
constexpr int probe_tries = 3;
/// The writer's and the reader's time may each differ from the true one: by the allowed skew, the
/// error of a reading, and the step in which a node corrects its time.
constexpr Duration expiry_slack =
    2 * (limits::max_clock_skew + Duration(limits::clock_error_most) + limits::clock_step);

}  // namespace

void Probes::create_buckets() {
  scene_.amend([this](EpochContents& next) {
    for (const auto& [like, name] : {std::pair(commit_bucket, eventual_probes),
                                     std::pair(register_bucket, linearizable_probes)}) {
      Bucket bucket = *scene_.epoch().bucket(like);
      bucket.name = name;
      bucket.sloppy = false;
      bucket.feed = {};
      check(create_bucket(next, bucket).has_value(), "the bucket can be created");
    }
  });
  host_.emplace(scene_.cluster, 0, random_.fork(), scene_.lasting_site());
}

std::optional<std::string> Probes::write_everywhere(Duration life) {
  if (scene_.is_over()) return std::nullopt;
  error_.reset();
  for (PartitionId partition{0}; partition.value < scene_.epoch().partitions(); ++partition.value) {
    for (const char* bucket : {eventual_probes, linearizable_probes}) {
      write(bucket, partition, life, probe_tries);
    }
  }
  wait_for_calls();
  return error_;
}

void Probes::write(const char* bucket, PartitionId partition, Duration life, int tries) {
  const Epoch& epoch = scene_.epoch();
  Value value{.bucket = bucket, .key = {}, .ends_from = scene_.now() + life, .ends_by = {}};
  do {
    value.key = "probe-" + std::to_string(++keys_);
  } while (epoch.partition(epoch.token(epoch.bucket(bucket)->id, value.key)) != partition);
  const auto done = [this, value, partition, life, tries](const auto& result) {
    --running_;
    if (result) {
      values_.emplace_back(value).ends_by = scene_.now() + life;
    } else if (tries > 1 && result.error().code != ErrorCode::closed) {
      write(value.bucket, partition, life, tries - 1);
    } else {
      error_ = "a write to partition " + std::to_string(partition.value) + " of " + value.bucket +
               " fails: " + result.error().message;
    }
  };
  ++running_;
  const auto life_ms = std::chrono::floor<std::chrono::milliseconds>(life);
  if (bucket == eventual_probes) {
    return host_->core.write(
        client::Write::put_blind({.bucket = bucket, .partition_key = value.key}, "v"),
        {.time_to_live = life_ms}, done);
  }
  host_->core.apply({.bucket = bucket,
                     .partition_key = value.key,
                     .steps = {client::Change::put("value", "v", life_ms)}},
                    {}, done);
}

void Probes::read_all(bool must_succeed) {
  if (scene_.is_over()) return;
  error_.reset();
  for (const Value& value : values_) read(value, must_succeed ? probe_tries : 1);
  wait_for_calls();
  if (must_succeed && error_) scene_.report(Violation{"a healed cluster serves", *error_});
}

void Probes::read(const Value& value, int tries) {
  const auto done = [this, &value, tries, begin = scene_.now()](const Result<bool>& is_present) {
    --running_;
    if (is_present) return judge(value, begin, *is_present);
    if (tries > 1 && is_present.error().code != ErrorCode::closed) return read(value, tries - 1);
    error_ = "a read of " + value.key + " fails: " + is_present.error().message;
  };
  ++running_;
  if (value.bucket == eventual_probes) {
    return host_->core.get({.bucket = value.bucket, .partition_key = value.key}, {},
                           [done](const Result<client::GetResult>& got) {
                             if (!got) return done(std::unexpected(got.error()));
                             done(!got->siblings.empty());
                           });
  }
  host_->core.apply({.bucket = value.bucket,
                     .partition_key = value.key,
                     .steps = {client::Change::read("value")}},
                    {}, [done](const Result<client::Applied>& got) {
                      if (!got) return done(std::unexpected(got.error()));
                      done(got->records.at(0).is_present);
                    });
}

void Probes::judge(const Value& value, Instant begin, bool is_present) {
  const std::string what = value.key + " of " + value.bucket + ", which ends at " +
                           seconds_text(value.ends_from) + ", is ";
  if (scene_.now() < value.ends_from - expiry_slack) {
    ++scene_.tally["living values read"];
    if (is_present) return;
    scene_.report(
        Violation{"no value ends early", what + "missing at " + seconds_text(scene_.now())});
  } else if (begin > value.ends_by + expiry_slack) {
    ++scene_.tally["ended values read"];
    if (!is_present) return;
    scene_.report(Violation{"expiry goes on", what + "still there at " + seconds_text(begin)});
  }
}

void Probes::wait_for_calls() {
  scene_.wait_for([this] { return running_ == 0; }, 120s, "probes hang");
}

}  // namespace coterie::sim
