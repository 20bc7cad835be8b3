#include "node/accounts/keeper.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/codec.h"
#include "base/env/posix/system.h"
#include "base/limits.h"
#include "base/limits/account_limits.h"

namespace coterie::accounts {
namespace {

constexpr BytesView table_record = "table";
/// The key of an empty record that is written together with the users. Nodes poll its revision to
/// notice changes, which is cheaper than reading all users.
constexpr BytesView stamp_record = "stamp";
constexpr int edit_tries = 10;
/// A member that runs has this long to confirm a change of users.
constexpr std::chrono::seconds confirmation_timeout{3};
constexpr std::chrono::milliseconds confirmation_poll{50};
/// The node logs a warning once the system bucket has been unreadable for this long.
constexpr std::chrono::seconds keeper_patience{10};

struct StoredRecord {
  bool is_applied = false;
  std::uint64_t revision = 0;
  Bytes value = {};
};

/// Returns the key of the record in which a member stores the revision of the users that it has.
Bytes confirmation_record(NodeId node) {
  return "seen/" + to_hex(node);
}

/// Runs a batch of steps on the register that holds the users, and returns the result of the first
/// step. The result is empty if the system bucket does not exist.
Result<StoredRecord> first_record(UserStore& store, const wire::Batch& batch) {
  const auto bytes = store.apply(batch);
  if (!bytes && bytes.error().code == ErrorCode::unknown_bucket) return StoredRecord{};
  if (!bytes) return std::unexpected(bytes.error());
  const auto reply = wire::decode_batch_reply(*bytes);
  if (!reply || reply->results.empty())
    return fail(ErrorCode::internal, "the owner's answer is malformed");
  return StoredRecord{reply->is_applied, reply->results[0].revision,
                      Bytes(reply->results[0].value)};
}

/// Returns true if a user was deleted or changed. Only such an edit can revoke something.
bool may_revoke(const UserTable& before, const UserTable& after) {
  return std::ranges::any_of(before.users, [&after](const auto& entry) {
    const User* user = after.find(entry.first);
    return user == nullptr || *user != entry.second;
  });
}

/// The answers of Redis' ACL commands have no room for these names, so the log has them.
void warn_of_unconfirmed(const std::vector<Unconfirmed>& members, Log& log) {
  std::string nodes;
  for (const Unconfirmed& member : members)
    nodes += (nodes.empty() ? "" : ", ") + short_name(member.node);
  if (nodes.empty()) return;
  log.warn("accounts", "a change of users has not been confirmed by " + nodes +
                           ", so what it has revoked may still work there; `cluster-admin user "
                           "list` names these nodes until they confirm");
}

}  // namespace

Keeper::Keeper(Accounts& accounts, UserStore& store, Log& log,
               std::vector<std::string> redis_buckets)
    : accounts_(accounts),
      store_(store),
      log_(log),
      redis_buckets_(std::move(redis_buckets)),
      has_had_users_(accounts.table() != nullptr),
      followed_at_(accounts.now()) {}

void Keeper::start() {
  thread_ = std::thread([this] { run(); });
}

void Keeper::stop() {
  {
    const std::scoped_lock lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void Keeper::change(Edit edit, Accounts::Changed done) {
  std::unique_lock lock(mutex_);
  if (is_stopping_ || jobs_.size() >= limits::user_changes) {
    lock.unlock();
    return done(fail(ErrorCode::overloaded, "this node takes no further changes of users now"));
  }
  jobs_.push_back({std::move(edit), std::move(done)});
  changed_.notify_all();
}

void Keeper::run() {
  name_thread("accounts");
  for (bool is_last = false; !is_last;) {
    // Nobody can log in until the users have been read once, so poll more often until then.
    const auto pause = limits::accounts_look / (accounts_.table() == nullptr ? 10 : 1);
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, pause, [this] { return is_stopping_ || !jobs_.empty(); });
    is_last = is_stopping_;
    auto jobs = std::exchange(jobs_, {});
    lock.unlock();
    work(jobs);
    accounts_.audit().on_time();
  }
}

void Keeper::work(std::vector<Job>& jobs) {
  const auto followed = follow();
  report(followed);
  const std::uint64_t before = revision_;
  const auto users_before = accounts_.table();
  for (Job& job : jobs) job.outcome = followed ? carry_out(job.edit) : followed;
  if (revision_ != before && store_.has_other_members()) {
    await_confirmations();
    if (may_revoke(*users_before, *accounts_.table()))
      warn_of_unconfirmed(accounts_.unconfirmed(), log_);
  } else if (followed) {
    exchange_confirmations();
  }
  for (Job& job : jobs) job.done(job.outcome);
  const auto is_listed = [this](const std::string& bucket) {
    return accounts_.table()->redis_buckets.contains(bucket);
  };
  if (followed && revision_ != 0 && !std::ranges::all_of(redis_buckets_, is_listed)) {
    // The UserTable must list every bucket that this node serves as a Redis database. Any edit adds
    // the missing ones, so an empty edit is enough. If the edit fails, the next poll retries.
    (void)carry_out({.apply = [](UserTable&) { return Result<void>(); }});
  }
}

Result<void> Keeper::follow() {
  if (is_copy_old_) keep_copy();
  const auto stamp = first_record(store_, {.steps = {{.sort_key = stamp_record}}});
  if (!stamp) return std::unexpected(stamp.error());
  if (stamp->revision == 0) {
    // The system bucket holds no users. This node keeps any users that it has cached, and the next
    // edit writes them back to the bucket.
    if (accounts_.table() == nullptr) accounts_.publish({});
    revision_ = 0;
  }
  if (stamp->revision == revision_) return {};
  const auto stored = first_record(store_, {.steps = {{.sort_key = table_record}}});
  if (!stored) return std::unexpected(stored.error());
  auto table = decode_user_table(stored->value);
  if (!table) return std::unexpected(table.error());
  adopt(*std::move(table), stored->revision);
  return {};
}

Result<void> Keeper::carry_out(const Edit& edit) {
  for (int i = 0; i < edit_tries; ++i) {
    auto table = edited(*accounts_.table(), edit);
    if (!table) return std::unexpected(table.error());
    if (table->has_access_keys() && !accounts_.table()->has_access_keys()) {
      if (auto fine = store_.allow_access_keys(); !fine) return fine;
    }
    table->redis_buckets.insert(redis_buckets_.begin(), redis_buckets_.end());
    const Bytes bytes = encode(*table);
    const auto stamp = first_record(
        store_,
        {.steps = {{.sort_key = stamp_record,
                    .condition = wire::Condition::revision,
                    .revision = revision_,
                    .action = wire::Action::put},
                   {.sort_key = table_record, .action = wire::Action::put, .value = bytes}}});
    if (!stamp) return std::unexpected(stamp.error());
    if (stamp->is_applied) {
      adopt(*std::move(table), stamp->revision);
      return {};
    }
    if (auto followed = follow(); !followed) return followed;
  }
  return fail(ErrorCode::overloaded, "other nodes keep changing the users; try again");
}

void Keeper::await_confirmations() {
  const std::uint64_t wanted = revision_;
  const Instant began = accounts_.now();
  // Members that are down, or that have missed the change before, get only the time of one poll.
  std::vector<UserStore::Member> awaited = store_.members();
  std::erase_if(awaited, [behind = accounts_.unconfirmed()](const UserStore::Member& member) {
    return !member.is_alive || std::ranges::count(behind, member.id, &Unconfirmed::node) > 0;
  });
  const auto is_awaited = [&awaited](const Unconfirmed& member) {
    return std::ranges::count(awaited, member.node, &UserStore::Member::id) > 0;
  };
  for (bool is_over = false; !is_over;) {
    // Another node may be waiting for this one to confirm a later change.
    if (follow()) exchange_confirmations();
    const auto missing = members_without(wanted);
    const Duration timeout = std::ranges::any_of(missing, is_awaited)
                                 ? Duration(confirmation_timeout)
                                 : Duration(limits::accounts_look * 5 / 4);
    std::unique_lock lock(mutex_);
    is_over = missing.empty() || accounts_.now() - began >= timeout ||
              changed_.wait_for(lock, confirmation_poll, [this] { return is_stopping_; });
  }
  accounts_.set_unconfirmed(members_without(wanted));
}

void Keeper::exchange_confirmations() {
  if (revision_ == 0 || !store_.has_other_members()) return accounts_.set_unconfirmed({});
  auto members = store_.members();
  std::erase_if(members, [this](const auto& member) { return confirmed_[member.id] >= revision_; });
  read_confirmations(members);
  const auto self = std::ranges::find_if(members, &UserStore::Member::is_self);
  // With an old copy on its disk, this node would start with the old users again.
  if (self != members.end() && confirmed_[self->id] < revision_ && !is_copy_old_) {
    const Bytes key = confirmation_record(self->id);
    Bytes value;
    ByteWriter(value).u64(revision_);
    // If this fails, the next poll tries again.
    (void)store_.apply({.steps = {{.sort_key = key, .action = wire::Action::put, .value = value}}});
  }
  auto missing = members_without(revision_);
  if (missing.empty() || accounts_.now() - adopted_at_ >= confirmation_timeout)
    accounts_.set_unconfirmed(std::move(missing));
}

void Keeper::read_confirmations(const std::vector<UserStore::Member>& members) {
  for (std::size_t first = 0; first < members.size(); first += limits::batch_steps) {
    std::vector<Bytes> keys(std::min(limits::batch_steps, members.size() - first));
    wire::Batch batch;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      keys[i] = confirmation_record(members[first + i].id);
      batch.steps.push_back({.sort_key = keys[i]});
    }
    const auto bytes = store_.apply(batch);
    if (!bytes) return;
    const auto reply = wire::decode_batch_reply(*bytes);
    if (!reply || reply->results.size() != keys.size()) return;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      const wire::StepResult& stored = reply->results[i];
      confirmed_[members[first + i].id] = stored.is_present ? ByteReader(stored.value).u64() : 0;
    }
  }
}

std::vector<Unconfirmed> Keeper::members_without(std::uint64_t revision) const {
  std::vector<Unconfirmed> out;
  for (const UserStore::Member& member : store_.members()) {
    const auto found = confirmed_.find(member.id);
    const std::uint64_t theirs = found == confirmed_.end() ? 0 : found->second;
    if (theirs >= revision || (member.is_self && !is_copy_old_)) continue;
    out.push_back(
        {.node = member.id, .never_confirms = !member.is_self && member.is_alive && theirs == 0});
  }
  return out;
}

void Keeper::adopt(UserTable table, std::uint64_t revision) {
  // The revisions begin anew if the system bucket was lost.
  if (revision_ == 0 || revision < revision_) confirmed_.clear();
  revision_ = revision;
  adopted_at_ = accounts_.now();
  accounts_.publish(std::move(table));
  has_had_users_ = true;
  keep_copy();
}

void Keeper::keep_copy() {
  const auto kept = store_.keep_copy(encode(*accounts_.table()));
  if (!kept && !is_copy_old_) {
    log_.error("accounts", "cannot store this node's copy of the users: " + kept.error().message);
  }
  is_copy_old_ = !kept;
}

void Keeper::report(const Result<void>& followed) {
  if (followed) {
    followed_at_ = accounts_.now();
    if (std::exchange(is_cut_off_, false)) log_.info("accounts", "the users are up to date again");
  } else if (accounts_.now() - followed_at_ > keeper_patience &&
             !std::exchange(is_cut_off_, true)) {
    log_.warn(
        "accounts",
        "this node cannot read the system bucket, and goes on with the users that it knows: " +
            followed.error().message);
  }
}

}  // namespace coterie::accounts
