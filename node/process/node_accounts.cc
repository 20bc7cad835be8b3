#include "node/process/node_accounts.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <system_error>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/env/posix/local_proof.h"
#include "base/env/posix/memory_secret.h"
#include "base/local_user.h"
#include "base/secret_names.h"
#include "base/wire/stretched.h"
#include "node/common/account_modes.h"
#include "node/common/secret_files.h"
#include "node/config/first_start_rows.h"
#include "node/config/settings.h"
#include "node/ports/native/native_guard.h"
#include "node/process/node.h"
#include "node/process/private_files.h"
#include "node/service/local_client_limits.h"
#include "node/shard/shard.h"
#include "ring/file_store.h"

namespace coterie::accounts {
namespace {

/// The file in the data directory that records the settings with which the node last started.
constexpr const char* settings_file = "settings";
constexpr std::uint8_t settings_format = 1;
/// In a cluster with users, a node that would serve anybody first waits this long for the modes of
/// members that it has not heard of.
constexpr std::chrono::seconds modes_timeout{3};
/// It waits this long for a member that is alive.
constexpr std::chrono::seconds live_modes_timeout{15};
/// The users go on being read if their file is not written within this time.
constexpr std::chrono::seconds copy_timeout{10};

/// Installs the access check of a shard, and keeps its client for the accounts.
struct ShardAccounts final : ShardTask {
  ShardAccounts(Accounts& shared, const Parts& parts)
      : requests(parts.shard.make_local_client("accounts", parts.seed)) {
    parts.shard.connections().set_guard(std::make_unique<NativeGuard>(NativeGuard::Parts{
        .accounts = shared,
        .timers = parts.timers,
        .mailbox = parts.mailbox,
        .connections = parts.shard.connections(),
        .epoch = [&shard = parts.shard]() -> const Epoch& { return *shard.view().epoch; },
        .functions = parts.shard.options().coordinator.functions}));
  }

  // Sends the requests that read and change user accounts in the system bucket. A shard that sends
  // none needs this object, too, because it may have to copy the answers.
  std::unique_ptr<service::LocalClient> requests;
};

std::map<std::string, std::string> former_settings(BytesView stored) {
  std::map<std::string, std::string> out;
  const Config defaults;
  for (const Setting& setting : all_settings()) {
    out[old_name_of(setting.name()).text()] = setting.show(defaults);
  }
  ByteReader reader(stored);
  if (reader.u8() != settings_format) return out;
  while (reader.ok() && reader.left() > 0) {
    const Bytes setting(reader.sized());
    out[setting] = reader.sized();
  }
  return out;
}

/// Returns true if the first epoch says that a founder requires accounts (Birth::with_settings()).
bool is_born_with_accounts(const Epoch& epoch) {
  return epoch.number() == EpochNumber{.lineage = 1, .number = 1} &&
         epoch.bucket(system_bucket_name) != nullptr;
}

/// Returns true if the members are still the founders, and one of them may require accounts without
/// being able to say so. A live member that tells no settings at all runs an old release.
bool lacks_mode_of_founder(const RingView& view, const AccountModes& others) {
  const auto is_first = [](ConfigurationNumber number) { return number.value == 1; };
  const auto is_away = [&view](NodeId id) {
    return view.peer(id) == nullptr || view.peer(id)->liveness != wire::Liveness::alive;
  };
  return view.epoch->changes().empty() &&
         std::ranges::all_of(view.epoch->contents().configurations, is_first) &&
         (others.is_fetching || std::ranges::any_of(others.unknown, is_away));
}

AccountsMode recall_mode(Config& config) {
  std::error_code unknown;
  if (!std::filesystem::is_directory(config.node.data_directory, unknown))
    return config.accounts.mode;
  // If this fails, Node::open() reports it.
  const auto files = PosixFileSystem::open(config.node.data_directory);
  if (!files) return config.accounts.mode;
  // Older releases leave no mark, but they do record the settings of their last start.
  const Bytes stored = read_file(**files, settings_file).value_or(std::nullopt).value_or("");
  if (!(*files)->open(accounts_required_file, FileSystem::Mode::read) &&
      former_settings(stored)["accounts.mode"] != R"("required")") {
    return config.accounts.mode;
  }
  if (config.stated.emplace("accounts.mode", accounts_required_file).second)
    config.accounts.mode = AccountsMode::required;
  return AccountsMode::required;
}

}  // namespace

/// Another thread writes the file. Otherwise a disk that hangs would keep this node from learning
/// that rights were revoked.
Result<void> NodeUserStore::keep_copy(BytesView table) {
  const auto ends_within = [this](Duration time) {
    return keeping_.wait_for(time) == std::future_status::ready;
  };
  const bool is_free = !keeping_.valid() || (copy_ != table && ends_within(Duration{0}));
  if (is_free) {
    copy_ = table;
    keeping_ = std::async(
        std::launch::async,
        [&files = files_, bytes = encrypt_secrets(node_.config().storage.keys, users_file, table)] {
          auto kept = replace_private_file(files, users_file, bytes);
          // Remove the outdated file. Otherwise a restart would load it and restore revoked rights.
          if (!kept) (void)files.remove(users_file);
          return kept;
        });
  }
  if (copy_ == table && ends_within(is_free ? Duration{stretched(copy_timeout)} : Duration{0}))
    return keeping_.get();
  return fail(ErrorCode::io, "the disk of the data directory does not answer");
}

Result<Bytes> NodeUserStore::apply(const wire::Batch& batch) {
  const auto lacks_bucket = [](const Result<Bytes>& answer) {
    return !answer && answer.error().code == ErrorCode::unknown_bucket;
  };
  auto reply = send(batch);
  if (!lacks_bucket(reply) || batch.only_reads()) return reply;
  const auto created = create_bucket();
  // Send the write again even if creating the system bucket failed, because another node may have
  // created that bucket.
  reply = send(batch);
  return lacks_bucket(reply) && !created ? created : reply;
}

Result<Bytes> NodeUserStore::send(const wire::Batch& batch) {
  Promise promise;
  auto answer = promise.get_future();
  service::LocalClient::Call request{.partition_key = "users",
                                     .function = "batch",
                                     .arguments = wire::encode(batch),
                                     .only_reads = batch.only_reads()};
  (void)node_.post_to(
      PartitionId{route_},
      [this, call = std::move(request), waiting = std::move(promise)](const Shard& shard) mutable {
        const Epoch& epoch = *shard.view().epoch;
        replicas_ = epoch.replicas();
        has_file_store_ = file_store_in(epoch).has_value();
        note_members(shard.view());
        const Bucket* bucket = epoch.bucket(system_bucket_name);
        if (bucket == nullptr) return waiting.set_value(fail(ErrorCode::unknown_bucket, ""));
        call.bucket = bucket->id;
        requests_.at(shard.options().shard.value)
            ->apply(std::move(call), [told = std::move(waiting)](
                                         const Result<wire::ApplyReply>& got) mutable {
              told.set_value(got ? Result<Bytes>(got->result) : std::unexpected(got.error()));
            });
      });
  auto reply = wait_for(std::move(answer),
                        batch.only_reads() ? ErrorCode::unavailable : ErrorCode::unknown_outcome);
  if (!reply && reply.error().code == ErrorCode::unavailable) ++route_;
  return reply;
}

std::vector<UserStore::Member> NodeUserStore::members() const {
  const std::scoped_lock lock(mutex_);
  return members_;
}

void NodeUserStore::note_members(const RingView& view) {
  const std::scoped_lock lock(mutex_);
  members_.clear();
  for (const auto& member : view.epoch->members()) {
    const PeerView* peer = view.peer(member.id);
    members_.push_back({.id = member.id,
                        .is_self = member.id == node_.id(),
                        .is_alive = peer != nullptr && peer->liveness == wire::Liveness::alive});
  }
}

Result<Bytes> NodeUserStore::create_bucket() {
  const std::uint32_t majority = replicas_ / 2 + 1;
  const Bucket bucket{.name = std::string(system_bucket_name),
                      .kind = BucketKind::linearizable,
                      .r = majority,
                      .w = majority};
  return give_order(topology::CreateBucket{bucket});
}

// A cluster with a file store has only members that know access keys, and admits no others.
Result<void> NodeUserStore::allow_access_keys() {
  if (has_file_store_) return {};
  const auto created = give_order(topology::CreateFileStore{});
  if (created) return {};
  // Another node may have created it. A read shows the newest epoch.
  (void)send({.steps = {{.sort_key = "none"}}});
  return has_file_store_ ? Result<void>() : std::unexpected(created.error());
}

Result<Bytes> NodeUserStore::give_order(topology::Order order) {
  Promise promise;
  auto answer = promise.get_future();
  (void)node_.order(std::move(order),
                    [told = std::move(promise)](const Result<topology::Answer>& done) mutable {
                      told.set_value(done ? Result<Bytes>() : std::unexpected(done.error()));
                    });
  return wait_for(std::move(answer), ErrorCode::unavailable);
}

Result<Bytes> NodeUserStore::wait_for(std::future<Result<Bytes>> answer,
                                      ErrorCode otherwise) const {
  constexpr auto step = std::chrono::milliseconds(20);
  // A shard that runs answers well within this time.
  Duration left = 2 * stretched(limits::local_retry_time);
  for (; answer.wait_for(step) != std::future_status::ready; left -= step) {
    if (is_interrupted_) return fail(otherwise, "the node is stopping");
    if (left < step) return fail(otherwise, "this node has not answered its own request in time");
  }
  try {
    return answer.get();
  } catch (const std::future_error&) {
    return fail(otherwise, "the node is starting, is overloaded, or is not a member of a cluster");
  }
}

NodeAccounts::NodeAccounts(Config& config, const Clock& clock, Log& log)
    : NodeAccounts(config, recall_mode(config), clock, log) {}

NodeAccounts::NodeAccounts(const Config& config, AccountsMode mode, const Clock& clock, Log& log)
    : log_(log),
      configured_(config.accounts.mode),
      audit_(config.log.audit_file, clock, log),
      passwords_(clock),
      accounts_({.mode = mode,
                 .clock = clock,
                 .audit = audit_,
                 .passwords = passwords_,
                 .change = [this](Edit edit, Accounts::Changed done) {
                   keeper_->change(std::move(edit), std::move(done));
                 }}) {}

Result<void> NodeAccounts::open(Node& node) {
  const Config& config = node.config();
  if (auto opened = audit_.open(); !opened) return opened;
  node.note_actions_with([this](const autopilot::Action& action) {
    audit_.record({.event = "autopilot",
                   .details = {{"action", std::string(name(action.kind))},
                               {"why", action.why},
                               {"epoch", std::to_string(action.epoch)},
                               {"bytes", std::to_string(action.bytes)}}});
  });
  auto files = PosixFileSystem::open(config.node.data_directory);
  if (!files) return std::unexpected(files.error());
  files_ = *std::move(files);
  // This comes first, because audit_settings() replaces the only trace that an older release
  // leaves.
  if (accounts_.mode() == AccountsMode::required) {
    // A node that states the mode must start even with a full disk.
    const auto source = config.stated.find("accounts.mode");
    const bool is_stated = source == config.stated.end() || source->second != "first_start";
    if (auto marked = remember_required(); !marked && !is_stated) return marked;
  }
  audit_settings(config);
  is_empty_node_ = files_->list("epochs").value_or(std::vector<std::string>()).empty();
  node.review_views_with([this, &node](const RingView& view) { return review(view, node); });
  node.report_accounts_with([this] { return status(); });
  remove_private_file(*files_, local_password_file);
  // A tool that was killed has left its proof.
  for (const std::string& name : files_->list("").value_or(std::vector<std::string>())) {
    if (name.starts_with(LocalProof::file_prefix)) (void)files_->remove(name);
  }
  if (accounts_.mode() == AccountsMode::off) {
    if (files_->open(users_file, FileSystem::Mode::read)) {
      log_.warn("accounts",
                "the cluster has users, but accounts.mode is \"off\", so this node serves anybody");
    }
    return {};
  }
  if (accounts_.mode() != configured_) {
    log_.info("accounts",
              "this node requires a log-in until no member has accounts.mode = \"required\"");
  }
  read_copy(config);
  write_local_password(config);
  store_.emplace(node, *files_);
  keeper_.emplace(accounts_, *store_, log_,
                  config.redis.listen ? config.redis.databases : std::vector<std::string>());
  node.add_task([this](const ShardTask::Parts& parts) {
    auto task = std::make_unique<ShardAccounts>(accounts_, parts);
    store_->attach(parts.shard.options().shard, *task->requests);
    return task;
  });
  return {};
}

void NodeAccounts::start() {
  if (!keeper_) return;
  passwords_.start();
  keeper_->start();
}

bool NodeAccounts::stop() {
  if (!keeper_) {
    if (!last_verdict_ || remember_required()) return true;
    log_.error("accounts", "this node stops, because it would serve anybody");
    return false;
  }
  store_->interrupt();
  keeper_->stop();
  passwords_.stop();
  if (password_in_memory_.is_open()) {
    password_in_memory_ = FileDescriptor();
    remove_private_file(*files_, local_password_file);
  }
  return true;
}

ViewVerdict NodeAccounts::review(const RingView& view, Node& node) {
  if (last_verdict_) return *last_verdict_;
  if (configured_ == AccountsMode::required) return ViewVerdict::serve;
  const AccountModes others = account_modes(view, node.id());
  if (accounts_.mode() == AccountsMode::required) {
    if (!others.may_open()) return ViewVerdict::serve;
    log_.warn("accounts",
              "no member has accounts.mode = \"required\", so this node serves anybody");
    node.use_files([this] {
      const std::scoped_lock lock(mark_mutex_);
      remove_private_file(*files_, accounts_required_file);
    });
    accounts_.set_mode(configured_);
    return ViewVerdict::serve;
  }
  if (!first_review_) first_review_ = accounts_.now();
  const bool may_wait =
      accounts_.now() - *first_review_ < (others.is_fetching ? live_modes_timeout : modes_timeout);
  if (others.must_require(is_empty_node_) ||
      (is_born_with_accounts(*view.epoch) && !others.may_open())) {
    return begin_to_require(node);
  }
  if (others.unknown.empty()) is_empty_node_ = false;
  if (others.unknown.empty() || view.epoch->bucket(system_bucket_name) == nullptr)
    return ViewVerdict::serve;
  if (may_wait) return ViewVerdict::wait;
  // A founder that comes late has missed the first epoch.
  const bool is_late_founder = is_empty_node_ && !node.config().cluster.initial_members.empty();
  return is_late_founder && lacks_mode_of_founder(view, others) ? begin_to_require(node)
                                                                : ViewVerdict::serve;
}

ViewVerdict NodeAccounts::begin_to_require(Node& node) {
  log_.warn("accounts",
            "the cluster requires accounts, so this node does, too; set accounts.mode = "
            "\"required\" in its configuration");
  node.use_files([this] { (void)remember_required(); });
  accounts_.set_mode(AccountsMode::required);
  if (keeper_) return ViewVerdict::serve;
  log_.info("accounts", "this node starts again, to check log-ins");
  last_verdict_ = ViewVerdict::restart;
  return *last_verdict_;
}

Result<void> NodeAccounts::remember_required() {
  const std::scoped_lock lock(mark_mutex_);
  if (files_->open(accounts_required_file, FileSystem::Mode::read)) return {};
  auto marked = replace_private_file(*files_, accounts_required_file, "");
  if (!marked) {
    log_.error("accounts", "cannot store that accounts are required: " + marked.error().message);
  }
  return marked;
}

AccountStatus NodeAccounts::status() const {
  AccountStatus out{.overrides_file = accounts_.mode() != configured_};
  if (accounts_.mode() == AccountsMode::off) return out;
  for (const Unconfirmed& member : accounts_.unconfirmed()) {
    if (!member.never_confirms) out.unconfirmed.push_back(member.node);
  }
  return out;
}

void NodeAccounts::read_copy(const Config& config) {
  const auto bytes = read_secrets(*files_, config.storage.keys, users_file);
  if (bytes && !*bytes) return;
  auto table = bytes ? decode_user_table(**bytes) : std::unexpected(bytes.error());
  if (table) return accounts_.publish(*std::move(table));
  log_.warn("accounts", files_->root() + "/" + users_file + ": " + table.error().message +
                            "; no user can log in until this node has read the system bucket");
}

void NodeAccounts::write_local_password(const Config& config) {
  const std::string password = random_secret();
  // Tools read this password without the storage key, so it cannot be encrypted. But a snapshot of
  // the disk must not open the running node.
  if (!config.storage.keys.empty()) {
    auto linked = link_memory_secret(files_->root(), local_password_file, password);
    if (linked) {
      password_in_memory_ = *std::move(linked);
    } else {
      log_.warn("accounts", linked.error().message + "; it is readable on the disk");
    }
  }
  const auto written = password_in_memory_.is_open()
                           ? Result<void>()
                           : replace_private_file(*files_, local_password_file, password);
  if (written) {
    local_password_ = password;
  } else {
    log_.warn("accounts",
              "`cluster-admin user --data-directory` will not work: " + written.error().message);
  }
}

void NodeAccounts::audit_settings(const Config& config) {
  const Bytes stored = read_file(*files_, settings_file).value_or(std::nullopt).value_or("");
  auto former = former_settings(stored);
  Audit::Entry entry{.event = "settings"};
  Bytes present;
  ByteWriter writer(present);
  writer.u8(settings_format);
  for (const Setting& setting : all_settings()) {
    const std::string name = old_name_of(setting.name()).text();
    const std::string value = setting.show(config);
    writer.sized(name);
    writer.sized(value);
    const std::string& before = former[name];
    if (before != value) entry.details[name] = std::string(before).append(" -> ").append(value);
  }
  // On the first start, every non-default setting counts as changed. The resulting long audit entry
  // would clutter the normal log, so write it only if there is a separate audit file.
  const bool is_wanted = !stored.empty() || !config.log.audit_file.empty();
  if (is_wanted && !entry.details.empty()) audit_.record(entry);
  // Ignore errors, so that the node starts even with a full disk. The next start then audits the
  // same setting changes again.
  if (present != stored) (void)replace_private_file(*files_, settings_file, present);
}

}  // namespace coterie::accounts
