#include "node/service/owned_messages.h"

#include <algorithm>
#include <utility>

#include "base/spare_buffers.h"

namespace coterie::service {
namespace {

// Each of these functions calls `use` with all views of a message. They name every field, so they
// stop compiling when a message gets a new one.

void use_views(wire::Key& key, const auto& use) {
  auto& [bucket, partition_key, sort_key] = key;
  use(partition_key);
  use(sort_key);
}

void use_views(wire::Get& get, const auto& use) {
  auto& [key, r, want_evidence, forwarded, sloppy, for_feed, session, at_least] = get;
  use_views(key, use);
  use(session);
  use(at_least);
}

void use_views(wire::Put& put, const auto& use) {
  auto& [id, key, context, value, is_delete, w, durability, time_to_live_ms, want_evidence,
         forwarded, sloppy, not_after_ms, repeats_after_ms, is_change, is_retry, r, expires_ms,
         session] = put;
  use_views(key, use);
  use(context);
  use(value);
  use(session);
}

void use_views(wire::Scan& scan, const auto& use) {
  auto& [bucket, partition, partition_key, from, to, cursor, limit_records, r, forwarded, sloppy,
         backup, for_feed, descends, shape, for_removal, session] = scan;
  for (BytesView* view : {&partition_key, &from, &to, &cursor, &backup, &session}) use(*view);
}

void use_views(wire::Apply& apply, const auto& use) {
  auto& [id, key, function, arguments, answered_through, age_ms, until_revision, forwarded,
         not_after_ms] = apply;
  use_views(key, use);
  use(function);
  use(arguments);
}

void use_views(wire::SiblingViews& siblings, const auto& use) {
  for (auto& [value, timestamp, expires_ms, type] : siblings) use(value);
}

void use_views(wire::GetReply& reply, const auto& use) {
  auto& [context, siblings, weak, evidence, stand_ins, digest, receipt] = reply;
  use(receipt);
  use(context);
  use_views(siblings, use);
}

void use_views(wire::PutReply& reply, const auto& use) {
  auto& [context, siblings, weak, evidence, stand_ins, outcomes, receipt, version] = reply;
  use(receipt);
  use(version);
  use(context);
  use(outcomes);
}

void use_views(wire::ScanReply& reply, const auto& use) {
  auto& [entries, cursor, stand_ins, backup, count, is_shaped, receipt] = reply;
  use(receipt);
  for (auto& [partition_key, sort_key, context, siblings] : entries) {
    for (BytesView* view : {&partition_key, &sort_key, &context}) use(*view);
    use_views(siblings, use);
  }
  use(cursor);
  use(backup);
}

void use_views(wire::ApplyReply& reply, const auto& use) {
  auto& [revision, result] = reply;
  use(result);
}

/// Copies all bytes that a message points to into the result, and lets the message point there.
constexpr auto gather_bytes = [](auto& message) {
  std::size_t size = 0;
  use_views(message, [&size](BytesView view) { size += view.size(); });
  Bytes out = spare_buffer();
  // A short string keeps its bytes inside the object, so a move would leave the views behind.
  out.reserve(std::max(size, sizeof(Bytes)));
  use_views(message, [&out](BytesView& view) {
    out.append(view);
    view = BytesView(out).substr(out.size() - view.size());
  });
  return out;
};

}  // namespace

OwnedRequest::OwnedRequest(const AnyRequest& request)
    : request_(request), bytes_(std::visit(gather_bytes, request_)) {}

OwnedRequest::~OwnedRequest() {
  give_back(std::move(bytes_));
}

Answer Answer::copy_of(Result<AnyReply> reply) {
  Bytes bytes = reply ? std::visit(gather_bytes, *reply) : Bytes();
  return {.bytes = std::move(bytes), .typed = std::make_unique<Result<AnyReply>>(std::move(reply))};
}

}  // namespace coterie::service
