#include "tools/coterie/bulk/record_writer.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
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

bool has_value(std::span<const client::Sibling> values, const client::Sibling& wanted) {
  return std::ranges::any_of(values, [&wanted](const client::Sibling& each) {
    return each.type == wanted.type && each.value == wanted.value;
  });
}

/// Nodes recognize a repeated delete or text, but no repeated counter, set or map.
bool is_recognized(const RecordWrite& write) {
  return write.values.empty() || write.values.front().type == client::ValueType::text;
}

std::unexpected<Error> stays_in_doubt() {
  return fail(ErrorCode::refused,
              "the outcome of its write is unknown, and a repetition could undo the write of "
              "another client",
              ErrorReason::not_repeatable);
}

}  // namespace

void RecordWriter::attempt(RecordWrite& write) {
  if (write.unfinished && is_recognized(write) && !write.reads_before_repeating)
    return repeat(write);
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
    const auto is_own = [&write](const client::Sibling& stored) {
      return has_value(write.values, stored);
    };
    // A write in doubt is repeated even if the read shows its value. The value may come from
    // another write, and only a repetition keeps a hidden attempt from coming back.
    if (write.unfinished && is_recognized(write)) return repeat(write);
    if (write.unfinished) {
      return std::ranges::any_of(found->siblings, is_own) ? confirm(write) : settle(write);
    }
    const bool replaces = write.overwrites || std::ranges::all_of(found->siblings, is_own);
    if (calls_.is_merging(write.key.bucket) && !write.values.empty()) {
      if (!replaces) return std::exchange(write.done, {})(has_another_value());
      // The next write of the key takes the place of a text in doubt, so it must have the text.
      const bool must_repeat = write.is_in_doubt && is_recognized(write);
      const bool stays = found->is_found() && !write.overwrites && !must_repeat;
      return stays ? confirm(write) : assign(write, std::move(found->context));
    }
    write.context = replaces ? std::move(found->context) : client::Context();
    attempt(write);
  });
}

/// Stores a key of a merging bucket at W owners, because an earlier import may have reached fewer.
/// A change that only reads does that. An assignment would undo the concurrent changes of others.
void RecordWriter::confirm(RecordWrite& write) {
  const auto on_answer = [this, &write](Result<client::PutResult> written) {
    if (written && !written->outcomes.front().value && !write.unfinished) return assign(write, {});
    std::exchange(write.done, {})(std::move(written));
  };
  calls_.write(client::ValueChange().read().of(write.key), {}, on_answer);
}

/// Gives a key of a merging bucket the first value. `seen` is the context of the read before.
void RecordWriter::assign(RecordWrite& write, client::Context seen) {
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
  // Remove nothing that others have written since the read. But with older nodes, the read may have
  // missed an own attempt, which must go.
  if (!write.overwrites && (!write.is_in_doubt || write.unfinished)) change.only_seen({});
  auto on_answer = [this, &write, before = std::move(seen)](Result<client::PutResult> written) {
    if (!written && client::in_doubt(written.error())) {
      write.is_in_doubt = true;
      if (calls_.repeats_in_doubt(write.key.bucket))
        write.unfinished = RecordWrite::Step{before, 1};
      if (written.error().reason == ErrorReason::not_repeatable && write.unfinished)
        return settle(write);
    }
    if (!written && written.error().code == ErrorCode::wrong_type) written = has_another_value();
    std::exchange(write.done, {})(std::move(written));
  };
  calls_.write(change.of(write.key), {}, std::move(on_answer));
}

void RecordWriter::repeat(RecordWrite& write) {
  const RecordWrite::Step& step = *write.unfinished;
  if (calls_.is_merging(write.key.bucket) && !write.values.empty())
    return assign(write, step.context);
  send(write, step.context, write.values.first(step.values));
}

/// Follows a write in doubt that the nodes cannot repeat. Only all owners together can show what
/// has become of it.
void RecordWriter::settle(RecordWrite& write) {
  calls_.get(write.key, true, [this, &write](Result<client::GetResult> found) {
    const RecordWrite::Step step = *write.unfinished;
    if (found && (step.values == 0 ? !found->is_found()
                                   : has_value(found->siblings, write.values[step.values - 1]))) {
      return send_rest(
          write, step.values,
          client::PutResult{.context = found->context,
                            .siblings = static_cast<std::uint16_t>(found->siblings.size()),
                            .revision = found->revision});
    }
    // An empty context does not show that nothing has run, because a purge leaves one too.
    const bool has_not_run = found && !step.context.is_empty() && found->context == step.context;
    if (has_not_run && !is_recognized(write) && write.reads_before_repeating) return repeat(write);
    std::exchange(write.done, {})(stays_in_doubt());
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
  client::Write sent = values.empty() ? client::Write::remove(write.key, context)
                                      : client::Write::put(write.key, values.back().value, context);
  if (!values.empty()) sent.expires_ms = values.back().expires_ms;
  const auto time_to_live = sent.expires_ms == 0
                                ? std::chrono::milliseconds(0)
                                : wire::time_to_live_until(sent.expires_ms, clock_.wall_now());
  auto on_answer = [this, &write, step = RecordWrite::Step{std::move(context), values.size()}](
                       Result<client::PutResult> written) {
    if (written) return send_rest(write, step.values, std::move(written));
    const bool is_in_doubt = client::in_doubt(written.error());
    const bool is_first = step.values == write.values.size();
    write.is_in_doubt |= is_in_doubt;
    if (written.error().code == ErrorCode::condition_failed) {
      // A register says this only if no attempt of the write has run.
      write.context.reset();
      write.unfinished.reset();
      write.is_in_doubt = false;
    } else if ((is_in_doubt || !is_first) && calls_.repeats_in_doubt(write.key.bucket)) {
      write.context.reset();
      write.unfinished = step;
      if (written.error().reason == ErrorReason::not_repeatable) return settle(write);
    } else if (is_in_doubt && !(write.overwrites && is_first && calls_.replaces_in_doubt())) {
      write.context.reset();
    }
    std::exchange(write.done, {})(std::move(written));
  };
  calls_.write(std::move(sent), time_to_live, std::move(on_answer));
}

/// Goes on after the last of `values` values was stored.
void RecordWriter::send_rest(RecordWrite& write, std::size_t values,
                             Result<client::PutResult> written) {
  write.context.reset();
  write.unfinished.reset();
  if (values <= 1) return std::exchange(write.done, {})(std::move(written));
  const bool is_linearizable = written->revision != 0;
  send(write, is_linearizable ? written->context : client::Context(),
       write.values.first(values - 1));
}

}  // namespace coterie::tool
