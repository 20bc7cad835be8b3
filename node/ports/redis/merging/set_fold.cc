#include "node/ports/redis/merging/set_fold.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "node/ports/redis/formats/numbers.h"
#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/merging/key_request.h"
#include "node/ports/redis/merging/merged_limits.h"
#include "node/ports/redis/merging/scratch.h"

namespace coterie::redis {

SetFold::SetFold(Version version, Bytes command) : command_(std::move(command)), reply_(version) {
  ByteReader reader(command_);
  words_ = read_command(reader);
  const Command& row = *find_command(words_[0]);
  keys_ = keys_of(row, words_).value_or(KeyList());
  Scratch scratch({});
  Reply trial(version);
  Invocation call = scratch.call(words_, trial);
  if (keys_.size() > limits::redis_folded_keys) {
    call.fail("ERR in a merging database, one command may combine " +
              std::to_string(limits::redis_folded_keys) + " sets");
  }
  for (const BytesView key : keys_) {
    if (const auto why = refusal_of_key(key)) call.fail(*why);
  }
  // Without data, the ordinary handler only checks the arguments.
  if (!call.has_failed) row.run(call);
  if (call.has_failed) reply_.append(trial.bytes());
}

std::optional<BytesView> SetFold::next_key() const {
  return reply_.bytes().empty() ? std::optional(keys_[taken_]) : std::nullopt;
}

void SetFold::take(const std::optional<wire::SiblingView>& value) {
  if (value && value->type != wire::ValueType::set) return reply_.error(wrong_type);
  const auto before = merging::decode_set(result_);
  const auto more = merging::decode_set(value ? value->value : BytesView());
  if (!before || !more) return reply_.error(malformed_answer);
  std::vector<BytesView> members;
  if (taken_ == 0 || is_word(words_[0], "sunion")) {
    std::ranges::set_union(*before, *more, std::back_inserter(members));
  } else if (is_word(words_[0], "sdiff")) {
    std::ranges::set_difference(*before, *more, std::back_inserter(members));
  } else {
    std::ranges::set_intersection(*before, *more, std::back_inserter(members));
  }
  Bytes result;
  for (const BytesView member : members) merging::append_member(result, member);
  if (members.size() > limits::redis_folded_members || result.size() > limits::redis_folded_bytes) {
    return reply_.error("ERR in a merging database, a union may have " +
                        std::to_string(limits::redis_folded_members) + " members with " +
                        std::to_string(limits::redis_folded_bytes) + " bytes; combine fewer sets");
  }
  if (++taken_ == keys_.size()) return finish(members);
  result_ = std::move(result);
}

void SetFold::finish(const std::vector<BytesView>& members) {
  if (is_word(words_[0], "sintercard")) {
    const bool has_limit = words_.size() > 2 + keys_.size();
    const auto limit = has_limit ? read_integer(words_.back()).value_or(0) : 0;
    const std::int64_t count = std::ssize(members);
    return reply_.integer(limit == 0 ? count : std::min(limit, count));
  }
  reply_.set(members.size());
  for (const BytesView member : members) reply_.bulk(member);
}

}  // namespace coterie::redis
