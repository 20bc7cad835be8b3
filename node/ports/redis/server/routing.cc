#include "node/ports/redis/server/routing.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "base/hash.h"
#include "base/limits/redis_limits.h"
#include "base/limits/transaction_limits.h"
#include "base/wire/batch.h"
#include "base/wire/error_texts.h"
#include "node/ports/redis/formats/numbers.h"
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

/// Runs a call whose scripts may use KEYS or SCAN. No register knows all keys, so such a run ends
/// without effect. This function then lists the keys, and sends the call again with that list.
void apply_with_listings(Context& context, const Database& database,
                         service::LocalClient::Call call,
                         service::LocalClient::Then<wire::ApplyReply> then) {
  std::make_shared<ListingCall>(context, database, std::move(call), std::move(then))->send();
}

}  // namespace

Route route_of(const Database& database, const Command& command, Words words) {
  const Keys& row = command.keys;
  if (row.first == 1 && row.last == 1 && row.counted_at == 0 && row.find == nullptr)
    return {.key = words[1]};
  const auto keys = keys_of(command, words);
  if (!keys || keys->empty()) return {};
  const auto is_apart = [&](BytesView key) { return !database.are_together(keys->front(), key); };
  return {.key = keys->front(), .is_spread = std::any_of(keys->begin() + 1, keys->end(), is_apart)};
}

void Reach::add(BytesView partition_key) {
  if (!home_) home_ = partition_key;
  if (partition_key == *home_) return;
  const bool is_better = wire::is_better_home(partition_key, *home_);
  others_.insert(hash64(is_better ? BytesView(*home_) : partition_key));
  if (is_better) home_ = partition_key;
}

bool Reach::has(BytesView partition_key) const {
  return home_ == partition_key || others_.contains(hash64(partition_key));
}

void Reach::add(const Database& database, const Command& command, Words words) {
  if (command.has_any(finds_keys)) add_open_end();
  const auto keys = keys_of(command, words);
  if (!keys) return;
  for (const BytesView key : *keys) add(database.partition_key(key));
}

service::LocalClient::Call Reach::call(Context& context, const Database& database,
                                       Request request) const {
  request.is_spread = size() > 1;
  auto out =
      call_for(context, database, home_ ? *home_ : database.partition_key(""), std::move(request));
  if (database.may_spread && (size() > 1 || has_open_end_)) {
    out.transaction_keys = std::clamp<std::size_t>(size(), 1, limits::transaction_keys);
  }
  out.is_plain_read = out.only_reads && !(has_open_end_ && database.may_spread);
  out.may_fill_memory = out.only_reads && size() > 1 && context.memory.node_bytes != 0;
  return out;
}

void Reach::send(Context& context, const Database& database, service::LocalClient::Call call,
                 service::LocalClient::Then<wire::ApplyReply> then) const {
  if (!has_open_end_ || !database.may_spread)
    return context.requests.apply(std::move(call), std::move(then));
  apply_with_listings(context, database, std::move(call), std::move(then));
}

service::LocalClient::Call call_for(Context& context, const Database& database, Bytes partition_key,
                                    Request request) {
  request.is_whole_database = database.is_atomic;
  request.may_spread = database.may_spread;
  if (database.permits != nullptr) request.permits = *database.permits;
  request.wants_events = request.wants_events || announces_any(context.event_setting);
  request.may_be_large = database.has_large_changes && context.large_changes != nullptr;
  request.tracker = database.tracker;
  request.seed = context.random.next();
  return {.bucket = database.bucket,
          .partition_key = std::move(partition_key),
          .function = function_name,
          .arguments = encode(request),
          .only_reads = request.only_reads,
          .fallback = request.may_be_large ? context.large_changes.get() : nullptr};
}

Result<Answer> answer_in(const Result<wire::ApplyReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  return decode_answer(reply->result);
}

std::int64_t integer_in(BytesView written) {
  if (!written.starts_with(':')) return 0;
  return read_integer(written.substr(1, written.find('\r') - 1)).value_or(0);
}

}  // namespace coterie::redis
