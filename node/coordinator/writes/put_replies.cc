#include "node/coordinator/writes/put_replies.h"

#include "node/coordinator/sessions/floors.h"
#include "storage/records/aliases.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {

Bytes context_again(const Puts::Start& start, const Record* record,
                    const RequestMemory::Entry& first) {
  Result<ClientContext> before = decode_context(start.key, start.put.context);
  if (!before || start.put.is_change) return {};
  if (record == nullptr) {
    name_write(before->seen, first.dot);
    return encode_context(start.key, *before);
  }
  return encode_context(start.key, context_after_retry(*record, *before, first.dot, first.timestamp,
                                                       start.bucket.resolver));
}

Bytes version_of(BytesView key, const Dot& dot, Timestamp timestamp) {
  ClientContext named{.seen = {}, .greatest = timestamp};
  name_write(named.seen, dot);
  return encode_context(key, named);
}

session::Receipt receipt_of_put(LocalReplica& local, const Puts::Start& start, const Dot& dot,
                                BytesView minted, const Now& now) {
  session::Receipt receipt =
      receipt_of(local.standing(start.placement.partition, {}, now.time), now, true);
  // Neither a write among siblings nor a repeated one has read its key first.
  receipt.supersedes = start.bucket.resolver != Resolver::siblings && !minted.empty();
  if (!minted.empty()) {
    receipt.floor.dots =
        floor_dots(decode_checked_record(minted).value_or(Record()), start.bucket.resolver);
  }
  if (receipt.floor.dots.empty()) receipt.floor.dots = {{dot.actor.value, dot.sequence}};
  return receipt;
}

Bytes encode_for(session::Receipt receipt, bool is_spread) {
  if (!is_spread) receipt.floor.holders = session::Holders::some_owner();
  return encode(receipt);
}

}  // namespace coterie::coordinator
