#include "node/first_start/first_start.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <system_error>
#include <utility>

#include "base/backoff.h"
#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "base/wire/file_index.h"
#include "node/accounts/passwords.h"
#include "node/ports/s3/index/calls.h"
#include "node/shard/shard.h"
#include "ring/file_store.h"

namespace coterie::first_start {
namespace {

constexpr Duration look_interval = std::chrono::milliseconds(20);
constexpr Backoff step_backoff{.least = look_interval, .most = std::chrono::seconds(2)};
/// A step is repeated if its answer has not come after this time.
constexpr Duration step_time = std::chrono::seconds(30);
/// After this time, the node logs why it waits.
constexpr Duration patience = std::chrono::seconds(5);

/// Hashes passwords, so it must not run on an event loop.
Result<void> add_users(const Config& config, accounts::UserTable& table) {
  using accounts::Role;
  using accounts::Scope;
  const Config::FirstStart& first = config.first_start;
  const auto add = [&table](accounts::User user, const std::string& password) -> Result<void> {
    if (!password.empty()) {
      const auto hash = accounts::hash_password(password);
      if (!hash) return std::unexpected(hash.error());
      user.password_hashes = {*hash};
    }
    if (!password.empty() || !user.access_keys.empty()) table.users.emplace(user.name, user);
    return {};
  };
  accounts::User administrator{.name = first.admin_user, .grants = {{.role = Role::admin}}};
  if (!first.access_key.empty())
    administrator.access_keys.push_back({first.access_key, first.secret_key});
  if (auto done = add(std::move(administrator), first.admin_password); !done) return done;
  accounts::User application{.name = "default", .grants = {{Role::write, Scope::channels}}};
  for (const std::string& bucket : config.redis.databases) {
    if (!bucket.empty()) application.add({Role::write, Scope::bucket, bucket});
  }
  return add(std::move(application), first.redis_password);
}

bool was_recovered(const Config& config) {
  std::error_code unknown;
  return std::filesystem::exists(config.node.data_directory + "/recovery", unknown);
}

/// The reason why the node is not ready, or an empty string. Thread-safe.
class Obstacle {
 public:
  [[nodiscard]] std::string get() const {
    const std::scoped_lock lock(mutex_);
    return text_;
  }
  void set(const std::string& why) {
    const std::scoped_lock lock(mutex_);
    text_ = why.empty() ? "" : "the settings of first_start are not carried out yet: " + why;
  }

 private:
  mutable std::mutex mutex_;
  std::string text_;
};

/// The state that outlives the shards.
struct Shared {
  Config config;
  accounts::NodeAccounts& users;
  s3::OrderFileStore order;
  Log& log;
  bool is_recovered = false;
  Obstacle obstacle = {};
};

/// Takes the steps that README.md explains, on the thread of one shard.
class Steps {
 public:
  Steps(Shared& node, const ShardTask::Parts& parts, service::LocalClient& requests)
      : node_(node),
        shard_(parts.shard),
        mailbox_(parts.mailbox),
        requests_(requests),
        began_(shard_.clock().now()),
        needs_buckets_(!node.config.first_start.s3_buckets.empty()),
        alarm_(shard_.clock(), parts.timers, [this] { look(); }) {
    alarm_.set(began_);
  }

 private:
  void look() {
    const Instant now = shard_.clock().now();
    if (now >= next_step_ && !take_step()) return finish();
    alarm_.set(now + look_interval);
    const bool is_late = now - began_ > patience;
    // Without users, a restarted node needs a quorum to learn that all is done. A site that is cut
    // off must serve all the same. So must a cluster in use, whose clients need no log-in yet.
    const bool may_serve = is_late && (node_.config.accounts.mode == AccountsMode::optional ||
                                       (!wants_users() && !saw_no_file_store_));
    node_.obstacle.set(may_serve ? "" : reason_);
    if (is_late && !std::exchange(has_warned_, true))
      node_.log.warn("first_start", "still waiting: " + reason_);
  }

  /// Returns false if nothing is left to do.
  bool take_step() {
    const Epoch& epoch = *shard_.view().epoch;
    const auto store = file_store_in(epoch);
    if (!store) saw_no_file_store_ = true;
    if (epoch.bucket(system_bucket_name) == nullptr) saw_no_system_bucket_ = true;
    if (wants_users()) {
      if (node_.users.accounts().table() == nullptr) return true;
      if (node_.users.has_had_users()) return false;
      if (!saw_no_system_bucket_ && may_have_lost_data(epoch)) {
        reason_ =
            "the system bucket is empty, but the cluster may have had users. Change any user at a "
            "node that still knows them, or else run: cluster-admin user create NAME admin "
            "--data-directory DIRECTORY";
        return true;
      }
    }
    // The deleted bucket may have been an earlier file store.
    const bool may_have_had_files = epoch.contents().highest_deleted_bucket != BucketId{} ||
                                    (!saw_no_file_store_ && may_have_lost_data(epoch));
    if (may_have_had_files) needs_buckets_ = false;
    if (!needs_buckets_ && !wants_users()) return false;
    next_step_ = shard_.clock().now() + step_time;
    if (!needs_buckets_) {
      make_users();
    } else if (store) {
      make_buckets(*store);
    } else {
      node_.order(on_this_thread(""));
    }
    return true;
  }

  [[nodiscard]] bool wants_users() const { return node_.config.first_start.has_credentials(); }

  [[nodiscard]] bool may_have_lost_data(const Epoch& epoch) const {
    const auto has_changed = [](ConfigurationNumber number) { return number.value > 1; };
    return node_.is_recovered || !epoch.changes().empty() ||
           std::ranges::any_of(epoch.contents().configurations, has_changed);
  }

  void make_buckets(FileStore store) {
    const s3::CreateFirstBuckets call{node_.config.first_start.s3_buckets};
    const auto then = [this](const Result<wire::ApplyReply>& reply) {
      // A cluster with a node that lacks this call is not new.
      if (!reply && reply.error().code != ErrorCode::unsupported_version)
        return end_step(std::unexpected(reply.error()), "");
      if (!reply) node_.log.warn("first_start", "s3_buckets is skipped: a member is too old");
      const auto is_made = reply ? s3::reply_in<bool>(reply->result) : s3::Outcome<bool>(false);
      if (!is_made)
        return end_step(fail(ErrorCode::internal, Bytes(message_of(is_made.error()))), "");
      needs_buckets_ = false;
      end_step({}, *is_made ? "S3 buckets" : "");
    };
    requests_.apply({.bucket = store.index,
                     .partition_key = Bytes(catalog_key),
                     .function = s3::function_name,
                     .arguments = s3::arguments_of(call),
                     .transaction_keys = call.buckets.size() + 1},
                    lifeline_.guard(then));
  }

  void make_users() {
    const auto apply = [&node = node_](accounts::UserTable& table) -> Result<void> {
      if (node.users.has_had_users()) return fail(ErrorCode::refused, "another node was first");
      return add_users(node.config, table);
    };
    node_.users.accounts().change({.apply = apply}, on_this_thread("users"));
  }

  /// Returns a callback that ends the step. Any thread may call it.
  std::function<void(const Result<void>&)> on_this_thread(std::string_view made) {
    auto end = lifeline_.guard([this, made](const Result<void>& done) { end_step(done, made); });
    return [mailbox = mailbox_, end](const Result<void>& done) {
      (void)mailbox->post([kept = end, done]() mutable { kept(done); });
    };
  }

  void end_step(const Result<void>& done, std::string_view made) {
    failed_steps_ = done ? 0 : failed_steps_ + 1;
    next_step_ = shard_.clock().now() + step_backoff.doubled(failed_steps_);
    if (!done) reason_ = std::string(name(done.error().code)) + ": " + done.error().message;
    if (!done || made.empty()) return;
    has_made_something_ = true;
    node_.users.accounts().audit().record(
        {.event = "first_start", .details = {{"made", std::string(made)}}});
  }

  void finish() {
    std::string line =
        has_made_something_ ? "the cluster is set up" : "the cluster was set up before";
    line += ", so the settings of first_start have no effect any more";
    const auto mode = node_.config.stated.find("accounts.mode");
    if (mode != node_.config.stated.end() && mode->second == "first_start")
      line += "; set accounts.mode = \"required\" before you remove them";
    node_.log.info("first_start", line);
    node_.obstacle.set("");
  }

  Shared& node_;
  Shard& shard_;
  std::shared_ptr<Mailbox> mailbox_;
  service::LocalClient& requests_;
  Instant began_;
  Instant next_step_;
  unsigned failed_steps_ = 0;  // since the last success
  std::string reason_ = "the cluster has not answered yet";
  bool needs_buckets_;
  bool saw_no_file_store_ = false;
  bool saw_no_system_bucket_ = false;
  bool has_made_something_ = false;
  bool has_warned_ = false;
  Alarm alarm_;
  Lifeline lifeline_;
};

/// Runs the steps while a shard lives.
class StepsTask final : public ShardTask {
 public:
  StepsTask(Shared& node, const Parts& parts)
      : requests_(parts.shard.make_background_client(parts.seed)) {
    if (parts.shard.options().shard.value == 0 && !node.obstacle.get().empty())
      steps_.emplace(node, parts, *requests_);
  }

 private:
  // Each shard needs this client, because it may have to copy the answers to those of shard 0.
  std::unique_ptr<service::LocalClient> requests_;
  std::optional<Steps> steps_;
};

}  // namespace

Service make_service(const Config& config, accounts::NodeAccounts& users, s3::OrderFileStore order,
                     Log& log) {
  const auto node =
      std::make_shared<Shared>(config, users, std::move(order), log, was_recovered(config));
  if (config.first_start.has_credentials() || !config.first_start.s3_buckets.empty())
    node->obstacle.set("the node is starting");
  return {.task =
              [node](const ShardTask::Parts& parts) {
                return std::make_unique<StepsTask>(*node, parts);
              },
          .obstacle = [node] { return node->obstacle.get(); }};
}

}  // namespace coterie::first_start
