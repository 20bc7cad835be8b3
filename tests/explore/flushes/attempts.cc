#include "tests/explore/flushes/attempts.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/hash.h"
#include "redis_formats/record_roles.h"

namespace coterie::explore::flushes {
namespace {

/// RPCs have request numbers from here on.
constexpr registers::RequestNumber first_rpc = 100;

Bytes name_of(std::size_t at) {
  return {static_cast<char>('A' + at)};
}

std::size_t index_of(char letter) {
  return static_cast<std::size_t>(std::toupper(letter) - 'A');
}

std::string text_of(const registers::Rpc& rpc) {
  return std::string(registers::function_of(rpc.kind).name) + " of " + std::to_string(rpc.holder) +
         " at " + rpc.partition_key;
}

}  // namespace

Attempts::Attempts(const std::vector<std::string>& calls) : calls_(&calls), history_(calls) {
  const Bytes key = list_key();
  for (std::size_t at = 0; at < records_.size(); ++at) {
    coordinators_.emplace_back(name_of(at), 100 * (at + 1));
    records_.at(at) = encode_register(
        name_of(at),
        {.revision = 1, .entries = {{.sort_key = key, .revision = 1, .value = first_list}}});
  }
}

std::vector<Step> Attempts::actions() const {
  using enum Step::Kind;
  std::vector<Step> out;
  for (std::size_t i = 0; i < calls_->size(); ++i) {
    if (!history_.has_begun(i)) out.push_back({submit, i, "a client sends " + (*calls_)[i]});
  }
  if (!history_.has_begun(history_.flush())) out.push_back({commit, 0, "a flush"});
  for (std::size_t at = 0; at < coordinators_.size(); ++at) {
    if (!coordinators_[at].has_work()) continue;
    out.push_back({round, at, "a round at " + name_of(at)});
    if (!has_lost_round_)
      out.push_back({lost_round, at, "a round at " + name_of(at) + " seems lost"});
  }
  for (std::size_t i = 0; i < messages_.size(); ++i) {
    const std::string what = text_of(messages_[i].rpc);
    if (messages_[i].request == 0) out.push_back({deliver, i, what});
    if (messages_[i].answer) out.push_back({answer, i, "the answer to " + what});
  }
  return out;
}

void Attempts::perform(const Step& step) {
  const std::size_t which = step.which;
  if (step.kind == Step::Kind::submit) {
    history_.begin(which);
    coordinators_[index_of((*calls_)[which][0])].add(history_.call(which));
  } else if (step.kind == Step::Kind::commit) {
    history_.begin(history_.flush());
    history_.end(history_.flush(), Bytes());
  } else if (step.kind == Step::Kind::deliver) {
    Message& sent = messages_[which];
    // The number depends on the RPC alone, so that equal states have equal fingerprints.
    sent.request = first_rpc + hash64(text_of(sent.rpc)) % 1'000'000'000;
    coordinators_[index_of(sent.rpc.partition_key[0])].add(
        {.request = sent.request,
         .function = &registers::function_of(sent.rpc.kind),
         .arguments = sent.rpc.arguments,
         .only_reads = true});
  } else if (step.kind == Step::Kind::answer) {
    const Message ended = std::move(messages_[which]);
    messages_.erase(messages_.begin() + static_cast<std::ptrdiff_t>(which));
    coordinators_[ended.from].on_rpc(ended.rpc, BytesView(ended.answer.value()), 0);
    collect_rpcs(ended.from);
  } else {
    run_round(which, step.kind == Step::Kind::lost_round);
  }
}

void Attempts::run_round(std::size_t at, bool seems_lost) {
  registers::Calls& calls = coordinators_[at];
  const Bytes key = name_of(at);
  const FlushState flush{.flushes = history_.has_begun(history_.flush()) ? 1U : 0U};
  calls.begin_round();
  for (auto next = registers::Calls::Next::again; next == registers::Calls::Next::again;) {
    const Bytes base = records_.at(at);
    registers::Draft draft(decode_register(key, base).value(),
                           {.roles = redis::record_roles, .key = key, .flush = flush});
    next = calls.run(draft);
    if (next != registers::Calls::Next::propose) continue;
    calls.on_proposed();
    records_.at(at) = encode_register(key, draft.close({}));
  }
  has_lost_round_ = has_lost_round_ || seems_lost;
  for (const auto& answer : seems_lost ? std::vector<registers::Answer>() : calls.end_round()) {
    if (answer.request > 0 && answer.request < first_rpc) {
      history_.end(answer.request - 1, answer.result.value());
      ++answers_;
    }
    const auto asked = std::ranges::find_if(messages_, [&answer](const Message& each) {
      return answer.request != 0 && each.request == answer.request && !each.answer;
    });
    if (asked != messages_.end()) asked->answer = answer.result.value();
  }
  collect_rpcs(at);
}

void Attempts::collect_rpcs(std::size_t at) {
  for (auto& rpc : coordinators_[at].take_rpcs()) {
    messages_.push_back({.from = at, .rpc = std::move(rpc)});
  }
}

Bytes Attempts::fingerprint() const {
  Bytes out;
  ByteWriter writer(out);
  for (const Bytes& record : records_) writer.sized(record);
  for (const registers::Calls& each : coordinators_) each.describe(writer);
  std::vector<Bytes> messages;
  messages.reserve(messages_.size());
  for (const Message& each : messages_) {
    messages.push_back(text_of(each.rpc) + each.rpc.arguments + std::to_string(each.request) +
                       each.answer.value_or("?"));
  }
  std::ranges::sort(messages);
  for (const Bytes& each : messages) writer.sized(each);
  history_.describe(writer);
  writer.u8(has_lost_round_ ? 1 : 0);
  return out;
}

std::string Attempts::violation() const {
  if (answers_ < calls_->size() && actions().empty()) return "a call gets no answer";
  return history_.violation();
}

}  // namespace coterie::explore::flushes
