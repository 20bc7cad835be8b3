#include "node/ports/native/native_guard.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "base/limits/account_limits.h"
#include "base/wire/batch.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"
#include "node/accounts/record_access.h"
#include "redis_formats/partition_key.h"

namespace coterie {
namespace {

/// The records that a request accesses, and the role that it needs for them. An empty partition key
/// stands for the whole bucket. A default-constructed value requires the role `admin`.
struct RecordUse {
  accounts::Role role = accounts::Role::admin;
  BucketId bucket = {};
  BytesView partition_key = {};
  /// The partition key of each step of a transaction, and whether the step writes.
  using Step = std::pair<BytesView, bool>;
  std::vector<Step> steps = {};
};

RecordUse use_of(const wire::Get& get) {
  return {accounts::Role::read, get.key.bucket, get.key.partition_key};
}

RecordUse use_of(const wire::Put& put) {
  return {accounts::Role::write, put.key.bucket, put.key.partition_key};
}

RecordUse use_of(const wire::Scan& scan) {
  // A backup scan reads several buckets, so it requires the role `admin`, which is the default of a
  // RecordUse.
  if (!scan.backup.empty()) return {};
  return {accounts::Role::read, scan.bucket, scan.partition_key};
}

RecordUse use_of(const wire::RemoveRange& range) {
  return {accounts::Role::write, range.bucket, range.partition_key};
}

/// A query needs the whole bucket, also with a partition key. Its cursor may hold the term of any
/// record.
RecordUse use_of(const wire::Find& find) {
  return {accounts::Role::read, find.bucket};
}

RecordUse use_of(const wire::Notes& notes) {
  return {accounts::Role::read, notes.bucket};
}

RecordUse use_of(const wire::Apply& apply, const registers::Function& function) {
  using Right = registers::Function::Right;
  RecordUse use{accounts::Role::write, apply.key.bucket, apply.key.partition_key};
  switch (function.right) {
    case Right::node:
    case Right::admin:
      return {};
    case Right::write_bucket:
      return {accounts::Role::write, use.bucket};
    case Right::write:
      return use;
    case Right::read:
      return {accounts::Role::read, use.bucket, use.partition_key};
    case Right::of_steps:
      break;
  }
  const auto all = registers::steps_of(function, apply.arguments);
  if (all && all->batch.only_reads()) use.role = accounts::Role::read;
  for (std::size_t i = 0; all && i < all->partition_keys.size(); ++i) {
    const bool writes = all->batch.steps[i].action != wire::Action::read;
    use.steps.emplace_back(all->partition_keys[i], writes);
  }
  return use;
}

Result<RecordUse> use_of(wire::Kind kind, BytesView body,
                         std::span<const registers::Function> functions) {
  const auto of = [](const auto& request) -> Result<RecordUse> {
    if (!request) return std::unexpected(request.error());
    return use_of(*request);
  };
  if (kind == wire::Kind::get) return of(wire::decode<wire::Get>(body));
  if (kind == wire::Kind::put) return of(wire::decode<wire::Put>(body));
  if (kind == wire::Kind::scan) return of(wire::decode<wire::Scan>(body));
  if (kind == wire::Kind::remove_range) return of(wire::decode<wire::RemoveRange>(body));
  if (kind == wire::Kind::find) return of(wire::decode<wire::Find>(body));
  if (kind == wire::Kind::notes) return of(wire::decode<wire::Notes>(body));
  if (kind != wire::Kind::apply) return RecordUse{};
  const auto apply = wire::decode<wire::Apply>(body);
  if (!apply) return std::unexpected(apply.error());
  return use_of(*apply, registers::describe_function(apply->function, functions));
}

bool writes_redis_catalog(const RecordUse& use) {
  constexpr BytesView key = redis::catalog_partition_key;
  return (use.role == accounts::Role::write && use.partition_key == key) ||
         std::ranges::count(use.steps, RecordUse::Step(key, true)) > 0;
}

std::optional<Error> objection_to(const accounts::Visitor& visitor, const Epoch& epoch,
                                  wire::Kind kind, BytesView body,
                                  std::span<const registers::Function> functions) {
  const accounts::User* user = visitor.user();
  if (user == nullptr) return visitor.must_log_in();
  if (kind == wire::Kind::ring || user->is_administrator()) return std::nullopt;
  const auto use = use_of(kind, body, functions);
  if (!use) return use.error();
  if (use->role == accounts::Role::admin) return lacks(*user, {});
  const Bucket* bucket = epoch.bucket(use->bucket);
  if (bucket == nullptr) {
    return Error{.code = ErrorCode::unknown_bucket, .message = "the bucket does not exist"};
  }
  // The catalog holds the functions of all Redis databases, not only those of this bucket.
  if (mixes_redis_keys(visitor, *bucket) && writes_redis_catalog(*use)) return lacks(*user, {});
  auto objection = objection_to_use(visitor, *user, use->role, *bucket, use->partition_key);
  for (const auto& [key, writes] : use->steps) {
    const auto role = writes ? accounts::Role::write : accounts::Role::read;
    if (!objection) objection = objection_to_use(visitor, *user, role, *bucket, key);
  }
  return objection;
}

}  // namespace

NativeGuard::NativeGuard(Parts parts) : parts_(std::move(parts)) {
  review_all();
}

void NativeGuard::on_open(ConnectionId id) {
  const Remote remote = parts_.connections.transport().remote(id);
  const auto client = std::make_shared<Client>(Client{
      .visitor = {
          parts_.accounts, {.door = "client", .from = remote.from}, remote.certificate_user}});
  clients_[id] = client;
  survives(id, *client, accounts::Visitor::Loss::nothing);
  if (without_user_.size() > limits::log_in_connections)
    parts_.connections.hang_up(*without_user_.begin());
}

bool NativeGuard::lets_pass(ConnectionId id, const wire::FrameHeader& header, BytesView body) {
  Client& client = *clients_.at(id);
  accounts::Visitor& visitor = client.visitor;
  if (!survives(id, client, visitor.refresh())) return false;
  const bool is_log_in = header.kind == wire::Kind::log_in;
  if ((visitor.user() == nullptr && !visitor.count_early_request()) ||
      (is_log_in && std::exchange(client.has_sent_password, true))) {
    parts_.connections.hang_up(id);
    return false;
  }
  if (is_log_in) {
    log_in(id, header.request_id, body);
    return false;
  }
  visitor.note_request();
  const auto objection = objection_to(visitor, parts_.epoch(), header.kind, body, parts_.functions);
  if (objection) refuse(id, header.request_id, *objection);
  return !objection;
}

void NativeGuard::log_in(ConnectionId id, std::uint64_t request_id, BytesView body) {
  const auto request = wire::decode<wire::LogIn>(body);
  if (!request) return on_checked(id, request_id, std::unexpected(request.error()));
  if (parts_.accounts.mode() == AccountsMode::off)
    return on_checked(id, request_id, accounts::Proof{});
  const auto& client = clients_.at(id);
  parts_.accounts.log_in({request->user, request->password}, client->visitor.origin(),
                         [this, id, request_id, mailbox = parts_.mailbox,
                          alive = std::weak_ptr(client)](const Result<accounts::Proof>& proof) {
                           // Pass the result of the password check to this shard's thread. If the
                           // thread's mailbox is full, the client gets no reply and reconnects.
                           (void)mailbox->post([this, id, request_id, alive, proof] {
                             if (!alive.expired()) on_checked(id, request_id, proof);
                           });
                         });
}

void NativeGuard::on_checked(ConnectionId id, std::uint64_t request_id,
                             const Result<accounts::Proof>& proof) {
  if (!proof) {
    refuse(id, request_id, proof.error());
    return parts_.connections.hang_up(id);
  }
  Client& client = *clients_.at(id);
  if (!survives(id, client, client.visitor.accept(*proof))) return;
  parts_.connections.send(id, wire::encode(wire::LogInReply{}, {.request_id = request_id}));
}

bool NativeGuard::survives(ConnectionId id, Client& client, accounts::Visitor::Loss loss) {
  using Loss = accounts::Visitor::Loss;
  // Also close the connection if the user loses some permissions while a request is in flight. That
  // request may be watching data that the user is no longer allowed to read.
  if (loss == Loss::log_in || client.visitor.is_overdue() ||
      (loss == Loss::some_rights && parts_.connections.find(id)->load.requests > 0)) {
    parts_.connections.hang_up(id);
    return false;
  }
  const bool must_log_in = client.visitor.user() == nullptr;
  if (std::exchange(client.has_small_frames, must_log_in) != must_log_in) {
    without_user_.erase(id);
    if (must_log_in) without_user_.insert(id);
    parts_.connections.transport().limit_frames(
        id, must_log_in ? limits::log_in_bytes : limits::frame_bytes);
  }
  return true;
}

void NativeGuard::refuse(ConnectionId id, std::uint64_t request_id, const Error& why) {
  wire::ErrorReply reply = wire::to_reply(why);
  // Older clients treat the error codes `unauthenticated` and `forbidden` as `internal`. Send them
  // `refused` instead, so that they know that nothing was executed.
  if ((why.code == ErrorCode::unauthenticated || why.code == ErrorCode::forbidden) &&
      (parts_.connections.find(id)->features & wire::accounts_feature) == 0) {
    reply.code = ErrorCode::refused;
  }
  parts_.connections.send(id, wire::encode(reply, {.request_id = request_id}));
}

void NativeGuard::review_all() {
  alarm_.start(limits::accounts_look);
  for (auto next = clients_.begin(); next != clients_.end();) {
    const auto& [id, client] = *next++;
    survives(id, *client, client->visitor.refresh());
  }
}

}  // namespace coterie
