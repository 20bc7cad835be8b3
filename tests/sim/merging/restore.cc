#include "tests/sim/merging/restore.h"

#include <memory>
#include <string>
#include <vector>

#include "ring/bucket_entries.h"
#include "tests/sim/backups/tool.h"
#include "tools/backup/snapshot_copy.h"

namespace coterie::sim {
namespace {

/// Returns the puts with which a restore fills the bucket `staging`.
std::vector<client::Write> puts_from_backup(Scene& scene, BucketId bucket,
                                            const std::string& staging) {
  std::vector<client::Write> puts;
  const auto take = [&](const backup::Item& item) {
    const client::Key key{.bucket = staging,
                          .partition_key = Bytes(backup::split_key(item).partition_key)};
    const auto values = wire::decode_siblings(item.value);
    std::uint32_t index = 0;
    for (const wire::SiblingView& value : values.value()) {
      const wire::RestoredSibling origin{index++, value.timestamp, value.expires_ms, value.type};
      puts.push_back(client::Write::put(key, Bytes(value.value),
                                        client::Context::from_bytes(wire::encode(origin))));
    }
    return Result<void>();
  };
  BlockingTool tool(scene, 1, [&](backup::ClientShards& shards) {
    const auto snapshot = backup::Snapshot::take(
        shards,
        {.buckets = {bucket}, .patience = 180s, .read_patience = 180s, .id = scene.random.next()});
    const Result<backup::Copied> copied =
        snapshot ? backup::copy_snapshot(**snapshot, take) : std::unexpected(snapshot.error());
    if (!copied) scene.give_up("the healed cluster gives no backup: " + copied.error().message);
  });
  check(scene.cluster.world().run_until([&tool] { return tool.has_ended(); }, 1000s),
        "a backup ends");
  return puts;
}

template <class Reply, class Send>
Reply until_answered(Scene& scene, const Send& send) {
  const auto reply = std::make_shared<std::optional<Result<Reply>>>();
  for (int tries = 0; tries < 60 && !scene.is_over(); ++tries, scene.run_for(1s)) {
    reply->reset();
    send([reply](const Result<Reply>& result) { *reply = result; });
    scene.wait_for([&reply] { return reply->has_value(); }, 60s, "a call of a restore hangs");
    const Result<Reply> result = reply->value_or(fail(ErrorCode::expired, "no answer"));
    if (result) return *result;
  }
  scene.give_up("the healed cluster refuses a restore");
  return {};
}

}  // namespace

void check_restore(Scene& scene, client::ClientCore& core, BucketId bucket,
                   const std::map<Bytes, std::optional<client::Sibling>>& values) {
  const std::string restored = "restored-merging";
  const std::string prefix = std::string(staging_prefix) + "merging";
  const auto puts = puts_from_backup(scene, bucket, prefix + "0");
  scene.amend([&](EpochContents& next) {
    Bucket staging = *scene.epoch().bucket(bucket);
    staging.name = prefix + "0";
    staging.feed = {};
    staging.sloppy = false;
    check(create_bucket(next, staging).has_value(), "the bucket can be created");
  });
  // A restore may repeat any put.
  for (int pass = 0; pass < 2; ++pass) {
    for (const client::Write& put : puts) {
      (void)until_answered<client::PutResult>(scene,
                                              [&](const auto& done) { core.write(put, {}, done); });
    }
  }
  scene.amend([&](EpochContents& next) {
    check(finish_restore(next, prefix, {&restored, 1}).has_value(), "a restore can finish");
  });
  for (const auto& entry : values) {
    const auto read = until_answered<client::GetResult>(scene, [&](const auto& done) {
      core.get({.bucket = restored, .partition_key = entry.first},
               {.r = client::Quorum{client::Quorum::all}}, done);
    });
    const std::optional<client::Sibling>& value = entry.second;
    const auto is_equal = [&value](const client::Sibling& back) {
      return value && back.type == value->type && back.value == value->value;
    };
    if (read.siblings.empty() ? value.has_value() : !is_equal(read.siblings.front())) {
      scene.report(Violation{"backup", "the restored " + entry.first + " differs"});
    }
    ++scene.tally["merging keys restored"];
  }
}

}  // namespace coterie::sim
