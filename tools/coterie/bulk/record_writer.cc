#include "tools/coterie/bulk/record_writer.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/wire/expiry.h"
#include "base/wire/merging_limits.h"

namespace coterie::tool {
namespace {

std::unexpected<Error> has_another_value() {
  return fail(ErrorCode::refused, "it has another value, which stays; --overwrite replaces it");
}

}  // namespace

void RecordWriter::attempt(RecordWrite& write) {
  if (write.context) return send(write, *write.context, write.values);
  const bool merges = calls_.is_merging(write.key.bucket);
  if (!write.overwrites && !write.is_in_doubt && !merges) return send(write, {}, write.values);
  // A write in doubt may be on one owner only. If the read missed it, older nodes would keep it.
  read(write, write.is_in_doubt && !calls_.replaces_in_doubt());
}

void RecordWriter::read(RecordWrite& write, bool asks_all) {
  calls_.get(write.key, asks_all, [this, &write, asks_all](Result<client::GetResult> found) {
    if (!found && asks_all) return read(write, false);
    if (!found) return std::exchange(write.done, {})(std::unexpected(found.error()));
    if (!std::exchange(write.goes_on, {})(*found)) return;
    // A write in doubt is repeated even if the read shows its value. The value may come from
    // another write, and only a repetition keeps a hidden attempt from coming back.
    const auto is_own = [&write](const client::Sibling& stored) {
      return std::ranges::any_of(write.values, [&stored](const client::Sibling& own) {
        return own.type == stored.type && own.value == stored.value;
      });
    };
    const bool replaces = write.overwrites || std::ranges::all_of(found->siblings, is_own);
    if (calls_.is_merging(write.key.bucket) && !write.values.empty()) {
      if (!replaces) return std::exchange(write.done, {})(has_another_value());
      // The next write of the key takes the place of a text in doubt, so it must have the text.
      const bool must_repeat =
          write.is_in_doubt && write.values.front().type == client::ValueType::text;
      const bool stays = found->is_found() && !write.overwrites && !must_repeat;
      return stays ? confirm(write) : assign(write);
    }
    write.context = replaces ? std::move(found->context) : client::Context();
    attempt(write);
  });
}

/// Stores a key of a merging bucket at W owners, because an earlier import may have reached fewer.
/// A change that only reads does that. An assignment would undo the concurrent changes of others.
void RecordWriter::confirm(RecordWrite& write) {
  const auto on_answer = [this, &write](Result<client::PutResult> written) {
    if (written && !written->outcomes.front().value) return assign(write);
    std::exchange(write.done, {})(std::move(written));
  };
  calls_.write(client::ValueChange().read().of(write.key), {}, on_answer);
}

/// Gives a key of a merging bucket the first value. A repetition counts nothing twice.
void RecordWriter::assign(RecordWrite& write) {
  const auto value = client::decode_value(write.values.front());
  if (!value) return std::exchange(write.done, {})(std::unexpected(value.error()));
  if (const std::size_t entries = value->members.size() + value->fields.size();
      entries > limits::merging_entries) {
    return std::exchange(write.done, {})(
        fail(ErrorCode::too_large, "it has " + std::to_string(entries) +
                                       " members or fields; a merging bucket takes at most " +
                                       std::to_string(limits::merging_entries)));
  }
  client::ValueChange change;
  change.assign(*value);
  // Remove nothing that others have written since the read. But the read may have missed an own
  // attempt, which must go.
  if (!write.overwrites && !write.is_in_doubt) change.only_seen({});
  calls_.write(change.of(write.key), {}, [&write](Result<client::PutResult> written) {
    write.is_in_doubt |= !written && client::in_doubt(written.error());
    if (!written && written.error().code == ErrorCode::wrong_type) written = has_another_value();
    std::exchange(write.done, {})(std::move(written));
  });
}

/// Writes the last value, and then those before it as its siblings. So a bucket that keeps only one
/// value ends with the first.
void RecordWriter::send(RecordWrite& write, client::Context context,
                        std::span<const client::Sibling> values) {
  // With last write wins, even a delete with an empty context would remove the values to keep.
  if (values.empty() && context.is_empty() && !write.overwrites) {
    return std::exchange(write.done, {})({});
  }
  client::Write sent = values.empty()
                           ? client::Write::remove(write.key, std::move(context))
                           : client::Write::put(write.key, values.back().value, std::move(context));
  if (!values.empty()) sent.expires_ms = values.back().expires_ms;
  const auto time_to_live = sent.expires_ms == 0
                                ? std::chrono::milliseconds(0)
                                : wire::time_to_live_until(sent.expires_ms, clock_.wall_now());
  const auto on_answer = [this, &write, count = values.size()](Result<client::PutResult> written) {
    const bool is_in_doubt = !written && client::in_doubt(written.error());
    const bool has_changed = !written && written.error().code == ErrorCode::condition_failed;
    write.is_in_doubt |= is_in_doubt;
    const bool may_repeat =
        write.overwrites && count == write.values.size() && calls_.replaces_in_doubt();
    if (written || has_changed || (is_in_doubt && !may_repeat)) write.context.reset();
    if (!written || count <= 1) return std::exchange(write.done, {})(std::move(written));
    const bool is_linearizable = written->revision != 0;
    send(write, is_linearizable ? written->context : client::Context(),
         write.values.first(count - 1));
  };
  calls_.write(std::move(sent), time_to_live, on_answer);
}

}  // namespace coterie::tool
