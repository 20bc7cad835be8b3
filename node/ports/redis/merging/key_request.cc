#include "node/ports/redis/merging/key_request.h"

#include <span>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/limits/redis_limits.h"
#include "node/ports/redis/merging/merged_limits.h"
#include "node/ports/redis/merging/refusals.h"

namespace coterie::redis {

std::optional<Bytes> refusal_of_key(BytesView key) {
  if (!key.empty() && key.size() <= limits::key_bytes) return std::nullopt;
  return "ERR a key in an eventual bucket must have 1 to " + std::to_string(limits::key_bytes) +
         " bytes";
}

KeyRequest::KeyRequest(const Request& request, Bytes commands, WallTime now)
    : commands_(std::move(commands)),
      is_transaction_(request.is_transaction),
      seed_(request.seed),
      reply_(request.version) {
  Scratch scratch(now);
  for (ByteReader reader(commands_); reader.left() != 0;) {
    std::vector<BytesView> words = read_command(reader);
    const Command& command = *find_command(words[0]);
    steps_.push_back({.command = command, .words = std::move(words)});
    plan(steps_.back(), scratch);
  }
}

void KeyRequest::plan(Step& step, Scratch& scratch) {
  Reply error(reply_.version());
  Invocation call = scratch.call(step.words, error);
  const auto keys = keys_of(step.command, step.words).value_or(KeyList());
  if (const auto why = refusal_when_merging(step.command, step.words)) call.fail(*why);
  if (const auto why = keys.empty() ? std::nullopt : refusal_of_key(keys[0])) call.fail(*why);
  if (!call.has_failed) step.command.has_any(write) ? plan_write(step, call) : plan_read(step);
  if (call.has_failed) {
    step.error = error.take();
  } else if (!keys.empty()) {
    key_ = keys[0];
  }
}

void KeyRequest::plan_write(Step& step, Invocation& call) {
  auto& operations = change_.operations;
  operations.push_back({.verb = merging::Verb::step});
  step.first = operations.size();
  step.write = Write::plan(step.command, call, operations);
  if (call.has_failed) return operations.resize(step.first - 1);
  step.count = operations.size() - step.first;
  writes_ = true;
  last_read_.reset();
}

/// A read fetches the whole value, so the reads between two writes share one operation.
void KeyRequest::plan_read(Step& step) {
  if (!last_read_) {
    change_.operations.push_back({.verb = merging::Verb::step});
    last_read_ = change_.operations.size();
    change_.operations.push_back({.verb = merging::Verb::read});
  }
  step.first = *last_read_;
}

Answer KeyRequest::answer_value(const std::optional<wire::SiblingView>& value, WallTime now) {
  ValueReader reader(key_, value, now, seed_);
  for (const Step& step : steps_) {
    step.error.empty() ? read(step, reader) : reply_.append(step.error);
    end_reply();
    const bool has_done_much = answered_bytes_ >= limits::redis_batch_reply_bytes ||
                               work_ >= limits::redis_shared_read_members;
    if (has_done_much && !is_transaction_) break;
  }
  return answer();
}

Result<Answer> KeyRequest::answer_outcomes(BytesView encoded, WallTime now) {
  const auto outcomes = merging::decode_outcomes(encoded);
  if (!outcomes || outcomes->size() != change_.operations.size()) {
    return fail(ErrorCode::unknown_outcome, "the owner's answer is malformed");
  }
  std::optional<ValueReader> reader;  // for the reads since the last write
  for (const Step& step : steps_) {
    if (!step.error.empty()) {
      reply_.append(step.error);
    } else if (step.write) {
      step.write->answer(std::span(*outcomes).subspan(step.first, step.count), reply_);
      reader.reset();
    } else {
      if (!reader) reader.emplace(key_, (*outcomes)[step.first].value, now, seed_ + step.first);
      read(step, *reader);
    }
    end_reply();
  }
  return answer();
}

/// The writes have taken effect by now, so a limit fails only the read that meets it.
void KeyRequest::read(const Step& step, ValueReader& reader) {
  if (answered_bytes_ > limits::redis_reply_bytes || work_ > limits::redis_combined_elements) {
    return reply_.error("ERR the earlier commands of the transaction have read too much; split it");
  }
  const std::size_t before = reader.work();
  reader.answer(step.command, step.words, reply_);
  work_ += reader.work() - before;
}

void KeyRequest::end_reply() {
  const std::size_t end = reply_.bytes().size();
  sizes_.push_back(end - std::exchange(answered_bytes_, end));
}

Answer KeyRequest::answer() const {
  Answer out;
  out.reply = reply_.bytes();
  check(out.cut_replies(sizes_), "each command gives an answer");
  return out;
}

}  // namespace coterie::redis
