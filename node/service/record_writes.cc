#include "node/service/record_writes.h"

#include <utility>
#include <variant>

#include "base/planted.h"
#include "base/wire/merging.h"
#include "node/service/owned_messages.h"
#include "node/service/session_step.h"

namespace coterie::service {
namespace {

SessionStep step_for(const RecordWrites& writes, const wire::Key& key) {
  if (writes.session == nullptr) return {nullptr, {}};
  return {writes.session, session::Scope::of_key(key.bucket, key.partition_key, key.sort_key)};
}

void send_write(const RecordWrites& writes, wire::Put put, bool has_read,
                LocalClient::Then<wire::PutReply> then) {
  const SessionStep step = step_for(writes, put.key);
  put.session = step.demand();
  if (!writes.bucket.is_merging() && put.precheck == wire::Precheck::none) put.r = {};
  auto take = [step, done = std::move(then)](const Result<wire::PutReply>& reply) mutable {
    if (auto taken = step.take(reply); !taken) return done(std::unexpected(taken.error()));
    done(reply);
  };
  const auto send = has_read ? &LocalClient::put_after_read : &LocalClient::put;
  (writes.requests.*send)(put, writes.lifeline.guard(std::move(take)));
}

/// With last write wins, a tombstone counts as a sibling. But the delete of an absent key reports
/// 0.
LocalClient::Then<wire::PutReply> without_siblings(LocalClient::Then<wire::PutReply> then) {
  return [done = std::move(then)](Result<wire::PutReply> reply) mutable {
    if (reply) reply->siblings = 0;
    done(reply);
  };
}

/// Reads the record, and replaces the values that it has.
void read_and_replace(const RecordWrites& writes, const wire::Put& put,
                      LocalClient::Then<wire::PutReply> then) {
  const SessionStep step = step_for(writes, put.key);
  auto take = [writes, step, kept = OwnedRequest(put),
               done = std::move(then)](const Result<wire::GetReply>& read) mutable {
    if (auto taken = step.take(read); !taken) return done(std::unexpected(taken.error()));
    wire::Put write = std::get<wire::Put>(kept.request());
    // A delete goes on even if the read has found no value. Too few owners may hold the tombstone,
    // or an owner that was not asked may hold a value.
    if (write.is_delete && read->siblings.empty()) {
      if (is_planted("empty read ends delete"))
        return done(wire::PutReply{.context = read->context});
      if (writes.bucket.resolver == Resolver::lww) done = without_siblings(std::move(done));
    }
    write.context = read->context;
    send_write(writes, write, true, std::move(done));
  };
  writes.requests.get({.key = put.key, .r = put.r, .sloppy = put.sloppy, .session = step.demand()},
                      writes.lifeline.guard(std::move(take)));
}

}  // namespace

void RecordWrites::with_context(const wire::Put& put,
                                LocalClient::Then<wire::PutReply> then) const {
  send_write(*this, put, false, std::move(then));
}

void RecordWrites::without_context(wire::Put put, LocalClient::Then<wire::PutReply> then) const {
  Bytes change;
  if (bucket.is_merging() && put.is_delete) {
    // A plain delete removes only what its context covers.
    change = merging::encode({.operations = {{.verb = merging::Verb::remove_key}}});
    put.value = change;
    put.is_delete = false;
    put.is_change = true;
  }
  // The coordinator of a merging bucket reads by itself, and with `lww` a later value wins anyway.
  // A put with the precheck `absent` has nothing to replace.
  if (bucket.is_merging() || (bucket.resolver == Resolver::lww && !put.is_delete) ||
      put.precheck != wire::Precheck::none) {
    return send_write(*this, put, false, std::move(then));
  }
  read_and_replace(*this, put, std::move(then));
}

}  // namespace coterie::service
