#include "node/service/owned_messages.h"

#include <algorithm>
#include <utility>

#include "base/spare_buffers.h"
#include "base/wire/messages_views.h"

namespace coterie::service {
namespace {

/// Copies all bytes that a message points to into the result, and lets the message point there.
constexpr auto gather_bytes = [](auto& message) {
  std::size_t size = 0;
  wire::use_views(message, [&size](BytesView view) { size += view.size(); });
  Bytes out = spare_buffer();
  // A short string keeps its bytes inside the object, so a move would leave the views behind.
  out.reserve(std::max(size, sizeof(Bytes)));
  wire::use_views(message, [&out](BytesView& view) {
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
