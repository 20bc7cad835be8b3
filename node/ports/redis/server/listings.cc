#include "node/ports/redis/server/listings.h"

#include <array>
#include <memory>
#include <utility>

#include "base/redis_limits.h"
#include "base/wire/error_texts.h"
#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/keyless/whole_database.h"

namespace coterie::redis {
namespace {

class ListingCall : public std::enable_shared_from_this<ListingCall> {
 public:
  using Then = service::LocalClient::Then<wire::ApplyReply>;

  ListingCall(Context& context, const Database& database, service::LocalClient::Call call,
              Then then)
      : context_(context), database_(database), call_(std::move(call)), then_(std::move(then)) {}

  void send() {
    context_.requests.apply(call_,
                            [self = shared_from_this()](const Result<wire::ApplyReply>& reply) {
                              self->on_reply(reply);
                            });
  }

 private:
  void on_reply(const Result<wire::ApplyReply>& reply) {
    if (reply || reply.error().reason != ErrorReason::lacks_listing) return then_(reply);
    if (++listings_ > limits::redis_listings ||
        call_.arguments.size() > limits::redis_command_bytes) {
      return then_(fail(ErrorCode::too_large, "the scripts list keys too often, or too many"));
    }
    pattern_ = wire::details_of(reply.error());
    call_.essential_bytes = 0;  // The listings are at the end of the arguments.
    if (!lister_) lister_.emplace(context_);
    lister_->list(database_, pattern_, [self = shared_from_this()](const Bytes& keys) {
      append_command(self->call_.arguments,
                     std::array<BytesView, 3>{listing_word, self->pattern_, keys});
      self->send();
    });
  }

  Context& context_;
  Database database_;
  service::LocalClient::Call call_;
  Then then_;
  std::optional<WholeDatabase> lister_;
  Bytes pattern_;
  std::size_t listings_ = 0;
};

}  // namespace

void apply_with_listings(Context& context, const Database& database,
                         service::LocalClient::Call call,
                         service::LocalClient::Then<wire::ApplyReply> then) {
  std::make_shared<ListingCall>(context, database, std::move(call), std::move(then))->send();
}

}  // namespace coterie::redis
