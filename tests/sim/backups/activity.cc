#include "tests/sim/backups/activity.h"

#include <optional>

#include "ring/bucket_entries.h"
#include "tests/sim/backups/bank.h"
#include "tests/sim/backups/tool.h"
#include "tools/backup/snapshot_copy.h"

namespace coterie::sim {
namespace {

using BackupItems = std::map<Bytes, Bytes>;

class ItemsInMemory final : public backup::Items {
 public:
  explicit ItemsInMemory(const BackupItems& items) : next_(items.begin()), end_(items.end()) {}
  std::optional<backup::Item> current() override {
    if (next_ == end_) return std::nullopt;
    return backup::Item{next_->first, next_->second};
  }
  void advance() override { ++next_; }
  Result<void> status() const override { return {}; }

 private:
  BackupItems::const_iterator next_;
  BackupItems::const_iterator end_;
};

/// Returns, for each register, the patch with which a restore adds its records.
std::map<Bytes, Bytes> patches_of(const BackupItems& items) {
  std::map<Bytes, Bytes> out;
  for (const auto& [key, value] : items) {
    const backup::ItemKey parts = backup::split_key({key, value});
    if (wire::has_kind(value, wire::ItemKind::small_register)) {
      out[Bytes(parts.partition_key)] = value.substr(1);
    } else if (wire::has_kind(value, wire::ItemKind::register_record)) {
      wire::append_step(out[Bytes(parts.partition_key)], {.key = parts.sort_key, .value = value});
    }
  }
  return out;
}

BankRecords records_of(const BackupItems& items) {
  BankRecords out;
  for (const auto& [key, patch] : patches_of(items)) {
    for (ByteReader steps(patch); steps.left() > 0;) {
      const wire::PatchStep step = wire::read_step(steps);
      out[key][Bytes(step.key)] = wire::decode_register_record(step.value).value().value;
    }
  }
  for (const auto& [key, value] : items) {
    if (!wire::has_kind(value, wire::ItemKind::siblings)) continue;
    const backup::ItemKey parts = backup::split_key({key, value});
    out[Bytes(parts.partition_key)][Bytes(parts.sort_key)] = "";
  }
  return out;
}

class BackupActivity final : public Activity {
 public:
  explicit BackupActivity(Scene& scene) : scene_(scene), random_(scene.random.fork()) {}

  void prepare() override {
    buckets_ = {create_like(register_bucket, bank_bucket),
                create_like(commit_bucket, receipt_bucket)};
    bank_.emplace(scene_);
  }

  void start() override {
    bank_->start();
    tool_.emplace(scene_, tool_host, [this](backup::ClientShards& shards) {
      for (; !is_stopped_; shards.run_for(draw(random_, 0ms, 2s))) (void)back_up(shards, 2s);
    });
  }

  void stop() override {
    is_stopped_ = true;
    if (bank_) bank_->stop();
    if (tool_) wait_for_tool();
  }

  [[nodiscard]] bool is_idle() const override { return bank_->is_idle(); }

  void judge() override {
    if (may_have_lost()) return;
    restore();
    tool_.emplace(scene_, tool_host, [this](backup::ClientShards& shards) {
      // A copy without votes waits for its fence.
      const auto done = back_up(shards, 180s);
      if (!done) complain("the healed cluster gives none: " + done.error().message);
    });
    wait_for_tool();
  }

 private:
  static constexpr std::size_t tool_host = 1;

  BucketId create_like(BucketId other, const std::string& name) {
    scene_.amend([&](EpochContents& next) {
      Bucket bucket = *scene_.epoch().bucket(other);
      bucket.name = name;
      check(create_bucket(next, bucket).has_value(), "the bucket can be created");
    });
    return scene_.epoch().buckets().back().id;
  }

  void wait_for_tool() {
    check(scene_.cluster.world().run_until([this] { return tool_->has_ended(); }, 1000s),
          "a backup ends");
  }

  [[nodiscard]] bool may_have_lost() const {
    return scene_.has_silent_loss() || scene_.history.is_loss_accepted;
  }

  void complain(const std::string& why) {
    if (!why.empty() && !may_have_lost()) scene_.report(Violation{"backup", why});
  }

  /// Lets the nodes hear of the pause at different times, some of them too late.
  void delay_requests() {
    for (const auto& node : scene_.cluster.nodes()) {
      auto& link =
          scene_.cluster.world().link(scene_.cluster.clients()[tool_host]->index(), node->index());
      link.delay_least = random_.chance(0.5) ? Duration(100us) : draw(random_, 1ms, 35ms);
      link.delay_most = link.delay_least + (random_.chance(0.1) ? 80ms : 1ms);
    }
  }

  Result<void> back_up(backup::ClientShards& shards, Duration patience) {
    if (is_stopped_) {
      scene_.mend_links();
    } else {
      delay_requests();
    }
    bank_->hurry(150ms);
    shards.run_for(20ms);
    const Instant from = scene_.now();
    const auto snapshot = backup::Snapshot::take(shards, {.buckets = buckets_,
                                                          .patience = patience,
                                                          .read_patience = patience,
                                                          .id = random_.next()});
    const Instant to = scene_.now();
    scene_.tell(snapshot ? "a snapshot is taken" : "no snapshot: " + snapshot.error().message);
    ++scene_.tally[snapshot ? "snapshots" : "snapshots refused"];
    if (!snapshot) return std::unexpected(snapshot.error());
    if (!std::ranges::all_of(scene_.members(), &SimNode::is_up))
      ++scene_.tally["snapshots without a node"];
    if (!scene_.epoch().changes().empty()) ++scene_.tally["snapshots during a change"];
    BackupItems items;
    ItemsInMemory known(last_);
    const auto copied = backup::copy_snapshot(**snapshot, {.known = known}, [&](backup::Item item) {
      if (!items.empty() && item.key <= items.rbegin()->first) complain("its items are not sorted");
      items.emplace(item.key, item.value);
      return Result<void>();
    });
    ++scene_.tally[copied ? "backups judged" : "snapshots lost"];
    if (!copied) {
      scene_.tell(copied.error().message);
      if (scene_.is_calm || !backup::is_lost_snapshot(copied.error()))
        complain(copied.error().message);
      return std::unexpected(copied.error());
    }
    complain(bank_->judge(records_of(items), from, to));
    last_ = std::move(items);
    return {};
  }

  /// Writes the last backup into a new bucket, and reads the money there in one transaction.
  void restore() {
    if (last_.empty()) return;
    const std::string bucket = "restored-bank";
    const std::string prefix = std::string(staging_prefix) + "bank";
    (void)create_like(register_bucket, prefix + "0");
    client::Transaction audit{.bucket = bucket};
    for (const auto& [account, patch] : patches_of(last_)) {
      audit.steps.push_back({account, client::Change::read("money")});
      const client::BackupRequest request{prefix + "0", {}, account, true, patch};
      (void)patiently<Bytes>([&](const auto& done) {
        bank_->core().send(client::BackupCall{request, done});
      });
    }
    scene_.amend([&](EpochContents& next) {
      check(finish_restore(next, prefix, {&bucket, 1}).has_value(), "a restore can finish");
    });
    if (audit.steps.empty()) return;
    std::int64_t sum = 0;
    const auto read = patiently<client::Applied>(
        [&](const auto& done) { bank_->core().transact(audit, {}, done); });
    for (const auto& account : read.records) sum += std::stoll(account.value);
    if (sum != 0) complain("the restored bank has the sum " + std::to_string(sum));
    ++scene_.tally["banks restored"];
  }

  template <class Reply, class Send>
  Reply patiently(const Send& send) {
    const auto reply = std::make_shared<Result<Reply>>(fail(ErrorCode::expired, "no answer"));
    for (int tries = 0; tries < 100 && !*reply; ++tries) {
      if (tries > 0) scene_.run_for(1s);
      send([reply](const Result<Reply>& result) { *reply = result; });
      scene_.run_until([this] { return is_idle(); }, 60s);
    }
    if (!*reply) scene_.give_up("the restore fails: " + reply->error().message);
    return reply->value_or(Reply{});
  }

  Scene& scene_;
  Random random_;
  std::vector<BucketId> buckets_;
  std::optional<Bank> bank_;
  BackupItems last_;
  bool is_stopped_ = false;
  std::optional<BlockingTool> tool_;
};

}  // namespace

std::unique_ptr<Activity> make_backups(Scene& scene) {
  return std::make_unique<BackupActivity>(scene);
}

}  // namespace coterie::sim
