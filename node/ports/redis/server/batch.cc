#include "node/ports/redis/server/batch.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/hash.h"
#include "base/limits/redis_limits.h"
#include "base/wire/batch.h"
#include "node/ports/redis/server/eventual.h"
#include "node/ports/redis/server/merging_requests.h"

namespace coterie::redis {

bool Batch::can_take(const Command& command, Words words) const {
  if (!database_.is_merging || keys_.empty()) return true;
  return !route_of(database_, command, words).is_spread || !runs_alone(command);
}

/// Returns true if a command with several keys needs a batch of its own in a merging database.
/// There, a request has only one key. The requests of MGET or MSET run concurrently, so only the
/// ends of the batch order them with other commands. A fold must follow the lanes of all its keys.
bool Batch::runs_alone(const Command& command) const {
  return context_.config.redis.ordered_pipelines || command.split == Split::never;
}

void Batch::add(const Command& command, Words words) {
  if (const auto why = refusal_in(database_, command, words)) return add_refused(*why);
  const Route route = route_of(database_, command, words);
  is_closed_ = database_.is_merging && route.is_spread && runs_alone(command);
  if (is_closed_) is_ordered_ = false;
  Part part{.key_at = keys_.size(),
            .only_reads = !may_write(command),
            .may_find_keys = command.has_any(finds_keys)};
  if (is_closed_ && command.split == Split::never) return add_fold(words, std::move(part));
  if (!route.is_spread) {
    keys_.push_back(database_.partition_key(route.key.value_or("")));
  } else if (database_.may_spread) {
    is_ordered_ = true;
    const auto keys = *keys_of(command, words);
    for (const BytesView key : keys) keys_.push_back(database_.partition_key(key));
    part.key_count = keys.size();
  } else if (command.split == Split::never) {
    return add_refused(cross_slot);
  } else {
    std::ranges::move(split(command, words), std::back_inserter(parts_));
    return;
  }
  parts_.push_back(make_part(words, std::move(part)));
}

/// Adds a union, an intersection or a difference of several keys in a merging database.
void Batch::add_fold(Words words, Part part) {
  parts_.push_back(make_part(words, std::move(part)));
  keys_.emplace_back();
  fold_ = std::make_unique<SetFold>(version_, Bytes(text_of(parts_.size() - 1)));
  parts_.back().reply = fold_->reply();  // an error, if the arguments are invalid
  reply_bytes_ += fold_->reply().size();
}

void Batch::add_refused(BytesView error) {
  parts_.push_back({.reply = error_reply(error)});
  reply_bytes_ += parts_.back().reply.size();
}

Batch::Part Batch::make_part(Words words, Part part) {
  part.at = commands_.size();
  append_command(commands_, words);
  part.size = commands_.size() - part.at;
  return part;
}

/// Returns one part for each key of a command such as MGET, or one part with a refusal.
std::vector<Batch::Part> Batch::split(const Command& command, Words words) {
  const auto step = static_cast<std::size_t>(command.keys.step);
  const std::size_t shares = (words.size() - 1) / step;
  std::vector<Part> out;
  if (shares > limits::redis_split_keys) {
    out.push_back(
        {.reply = error_reply("ERR a command may have " + std::to_string(limits::redis_split_keys) +
                              " keys, unless they share a hash tag")});
    reply_bytes_ += out.back().reply.size();
    return out;
  }
  std::vector<BytesView> share(1 + step, words[0]);
  for (std::size_t i = 0; i < shares; ++i) {
    std::ranges::copy(words.subspan(1 + i * step, step), share.begin() + 1);
    out.push_back(make_part(share, {.key_at = keys_.size(),
                                    .shares = shares,
                                    .split = command.split,
                                    .only_reads = !may_write(command)}));
    keys_.push_back(database_.partition_key(share[1]));
  }
  return out;
}

/// Replaces the first command of the only lane, which is too large for one transaction, by one part
/// for each key. Returns false if the command is of a kind that cannot be split.
bool Batch::split_first(Lane& lane) {
  if (parts_[lane.first].key_count == 1) return false;
  const Bytes text = commands_.substr(parts_[lane.first].at, parts_[lane.first].size);
  ByteReader reader(text);
  const auto words = read_command(reader);
  const Command& command = *find_command(words[0]);
  // If one value is too large by itself, splitting would only let the other keys change.
  const auto is_too_large = [](BytesView word) { return word.size() > limits::redis_string_bytes; };
  if (command.split == Split::never || std::ranges::any_of(words, is_too_large)) return false;
  const auto pieces = split(command, words);
  const auto place = parts_.erase(parts_.begin() + static_cast<std::ptrdiff_t>(lane.first));
  parts_.insert(place, pieces.begin(), pieces.end());
  std::size_t next = none;
  for (std::size_t i = parts_.size(); i-- > lane.first;) {
    if (parts_[i].reply.empty()) parts_[i].next = std::exchange(next, i);
  }
  lane = {.first = next};
  return true;
}

void Batch::form_lanes() {
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    if (!parts_[i].reply.empty()) continue;
    Lane& lane = lanes_[is_ordered_ ? Bytes() : keys_[parts_[i].key_at]];
    if (lane.first == none) {
      lane.first = i;
      make_ready(lane);
    } else {
      parts_[lane.last].next = i;
    }
    lane.last = i;
  }
}

void Batch::make_ready(Lane& lane) {
  ready_.push_back(&lane);
  std::ranges::push_heap(ready_, std::greater(), &Lane::first);
}

bool Batch::is_full() const {
  return is_closed_ || parts_.size() >= limits::redis_batch_commands ||
         commands_.size() >= limits::redis_window_bytes;
}

std::size_t Batch::held_bytes() const {
  // Count the commands twice, because requests in flight hold a duplicate of them.
  return 2 * commands_.size() + reply_bytes_ + parts_.size() * sizeof(Part) +
         lanes_.size() * sizeof(Lane) + keys_.size() * sizeof(Bytes) +
         (fold_ == nullptr ? 0 : fold_->held_bytes());
}

std::size_t Batch::most_in_flight() const {
  return std::min(limits::redis_batch_requests, has_little_memory_ ? fitting_keys_ : none);
}

bool Batch::advance(Bytes& out) {
  if (lanes_.empty()) form_lanes();
  while (answered_ < parts_.size() && !parts_[answered_].reply.empty()) ++answered_;
  while (written_ < answered_ && written_ + parts_[written_].shares <= answered_) {
    const auto command = std::span(parts_).subspan(written_, parts_[written_].shares);
    for (const Part& part : command) reply_bytes_ -= part.reply.size();
    const bool is_plain = command.size() == 1 && command[0].split == Split::never;
    if (!is_plain) {
      merge(command, out);
    } else if (out.empty()) {
      out.swap(command[0].reply);  // a large reply takes too long to copy
    } else {
      out += command[0].reply;
    }
    for (Part& part : command) Bytes().swap(part.reply);
    written_ += command.size();
  }
  // Buffered replies cannot go to the client before the oldest command is answered. So if the
  // buffer is full, only the lane with that command may send a request.
  while (!ready_.empty() && in_flight_ < most_in_flight() &&
         (reply_bytes_ < limits::redis_waiting_reply_bytes || ready_.front()->first == answered_)) {
    std::ranges::pop_heap(ready_, std::greater(), &Lane::first);
    Lane& lane = *ready_.back();
    ready_.pop_back();
    send(lane);
  }
  return written_ == parts_.size();
}

bool Batch::is_in_reach(const Part& part) const {
  return std::ranges::all_of(
      std::span(keys_).subspan(part.key_at, part.key_count),
      [this](const Bytes& key) { return context_.requests.is_in_reach(database_.bucket, key); });
}

/// Returns true if a later command of the lane's request is out of reach, but not the first one.
bool Batch::was_held_up(const Lane& lane) const {
  for (std::size_t i = 0, part = lane.first; i < lane.sent; ++i, part = parts_[part].next) {
    if (!is_in_reach(parts_[part])) return i > 0;
  }
  return false;
}

void Batch::give_up(const Lane& lane, BytesView reply) {
  if (lane.first >= given_up_at_) return;
  given_up_at_ = lane.first;
  failure_ = reply;
}

bool Batch::has_failed_write() const {
  return given_up_at_ < parts_.size() &&
         !std::ranges::all_of(std::span(parts_).subspan(given_up_at_), &Part::only_reads);
}

/// Lets a transaction of several commands fall back to its first one, if the other keys fail.
void Batch::isolate_first(Lane& lane, service::LocalClient::Call& call) {
  const Part& first = parts_[lane.first];
  call.essential_bytes = call.arguments.size() + first.size;
  const auto keys = std::span(keys_).subspan(first.key_at, first.key_count);
  const Bytes& home = *std::ranges::min_element(keys, wire::is_better_home);
  const std::uint64_t best = hash64(call.partition_key);
  if (home == call.partition_key || context_.shared_homes.use(best, context_.clock.now())) return;
  lane.spared_home = best;
  call.partition_key = home;
}

void Batch::send(Lane& lane) {
  ++in_flight_;
  if (fold_ != nullptr) return send_fold(lane);
  if (database_.is_merging) return send_merging(lane);
  if (!database_.is_linearizable) {
    ByteReader reader(text_of(lane.first));
    return run_eventual(context_, database_.bucket, version_, read_command(reader),
                        [self = shared_from_this(), &lane](const Bytes& reply) {
                          if (reply.starts_with("-CLUSTERDOWN")) self->give_up(lane, reply);
                          self->note_replies(lane, 1, reply.size());
                          self->answer_first(lane, reply);
                          self->end_request(lane);
                        });
  }
  bool only_reads = true;
  std::size_t end = lane.first;
  const std::size_t most = std::min(lane.most, limits::redis_batch_commands);
  Reach reach;
  bool is_simple = is_ordered_;
  std::size_t write_bytes = 0;
  for (lane.sent = 0; end != none && lane.sent < most; end = parts_[end].next, ++lane.sent) {
    const Part& part = parts_[end];
    if (!part.only_reads) write_bytes += part.size;
    if (lane.sent > 0 && part.size > limits::redis_window_bytes) break;
    if (lane.sent > 0 && write_bytes > database_.write_bytes_most) break;
    const auto keys = std::span(keys_).subspan(part.key_at, part.key_count);
    const bool is_narrowed = is_simple && keys.size() == 1;
    const std::size_t widest =
        std::min(is_narrowed ? context_.pipeline_width.tags() : limits::redis_batch_commands,
                 part.only_reads ? fitting_keys_ : none);
    const bool widens = lane.sent > 0 && !(keys.size() == 1 && reach.has(keys[0]));
    // A request fails as a whole, so a command that is likely to fail waits for those before it.
    if (widens && (reach.size() >= widest || !is_in_reach(part))) break;
    is_simple = is_narrowed;
    only_reads = only_reads && part.only_reads;
    for (const Bytes& key : keys) reach.add(key);
    if (part.may_find_keys) reach.add_open_end();
  }
  lane.width = is_simple ? reach.size() : 0;
  auto call = reach.call(context_, database_, {.version = version_, .only_reads = only_reads});
  // Several commands that are too large together are sent again in smaller requests.
  if (lane.sent > 1) call.fallback = nullptr;
  if (lane.sent > 1 && call.transaction_keys != 0) isolate_first(lane, call);
  for (std::size_t part = lane.first; part != end; part = parts_[part].next) {
    call.arguments += text_of(part);
  }
  reach.send(context_, database_, std::move(call),
             [self = shared_from_this(), &lane](const Result<wire::ApplyReply>& reply) {
               self->on_answer(lane, answer_in(reply));
               self->end_request(lane);
             });
}

/// Neighbouring reads of one key share one get, and neighbouring writes one change.
void Batch::send_merging(Lane& lane) {
  const Part& first = parts_[lane.first];
  const auto joins_first = [&](const Part& part) {
    return part.only_reads == first.only_reads && keys_[part.key_at] == keys_[first.key_at];
  };
  Bytes commands;
  lane.sent = 0;
  for (std::size_t part = lane.first;
       part != none && lane.sent < lane.most && joins_first(parts_[part]);
       part = parts_[part].next, ++lane.sent) {
    commands += text_of(part);
  }
  run_on_merging_key(context_, database_.bucket, {.version = version_}, std::move(commands),
                     [self = shared_from_this(), &lane](const Result<Answer>& answer) {
                       self->on_answer(lane, answer);
                       self->end_request(lane);
                     });
}

/// Reads the fold's next key. The lane becomes ready again until the fold has its reply.
void Batch::send_fold(Lane& lane) {
  lane.sent = 1;
  context_.requests.get(
      {.key = {.bucket = database_.bucket, .partition_key = fold_->next_key().value_or("")}},
      [self = shared_from_this(), &lane](const Result<wire::GetReply>& read) {
        if (read) {
          self->fold_->take(value_in(*read));
          if (!self->fold_->next_key()) self->answer_first(lane, self->fold_->reply());
        } else {
          self->on_answer(lane, std::unexpected(read.error()));
        }
        self->end_request(lane);
      });
}

void Batch::on_answer(Lane& lane, const Result<Answer>& answer) {
  const bool lacks_room =
      !answer && (answer.error().code == ErrorCode::read_only || is_bucket_full(answer.error()));
  const std::uint64_t spared_home = std::exchange(lane.spared_home, 0);
  if (spared_home != 0 && answer) {
    context_.shared_homes.note(spared_home, answer->was_contested, context_.clock.now());
  }
  // A shared home may end the conflicts, so it is tried before narrower requests.
  const bool tries_sharing = spared_home != 0 && answer && answer->was_contested;
  // Narrower requests would only reach a rate limit sooner.
  const bool tells_width = answer || (answer.error().code != ErrorCode::too_large &&
                                      answer.error().reason != ErrorReason::rate_limited);
  if (lane.width > 0 && !tries_sharing && tells_width) {
    context_.pipeline_width.note(lane.width, !answer || answer->was_contested);
  }
  if (answer && !answer->published.empty())
    context_.publish(database_.bucket, answer->published, context_.event_setting);
  if (answer && !answer->replies.empty() && answer->replies.size() <= lane.sent) {
    const std::size_t count = answer->replies.size();
    lane.most = count < lane.sent ? 2 * count : std::max(lane.most, 2 * count);
    note_replies(lane, count, answer->reply.size());
    // An MGET fails only if its answer is too large. It can be split if no command ran after it.
    const bool has_failed = answer->replies.back().starts_with('-');
    for (std::size_t i = 0; i < answer->replies.size(); ++i) {
      const bool is_last = i + 1 == answer->replies.size();
      if (is_last && has_failed && parts_[lane.first].only_reads && split_first(lane)) break;
      answer_first(lane, answer->replies[i]);
    }
  } else if (!answer && lane.sent > 1 &&
             (answer.error().code == ErrorCode::too_large || lacks_room)) {
    // The request was too large, for a limit or for the disk, and nothing was executed. So retry
    // with half as many commands.
    lane.most = lane.sent / 2;
  } else if (!answer && executed(answer.error().code) == Executed::no && was_held_up(lane)) {
    lane.most = 1;
  } else if (answer || answer.error().code != ErrorCode::too_large || !split_first(lane)) {
    const Error cause =
        answer ? Error{.message = "the owner's answer is malformed"} : answer.error();
    const bool is_at_owners = executed(cause.code) == Executed::unknown || retryable(cause.code) ||
                              cause.code == ErrorCode::expired;
    const Bytes error = error_reply(cause);
    if (is_at_owners && !lacks_room) give_up(lane, error);
    for (std::size_t i = 0; i < lane.sent; ++i) answer_first(lane, error);
  }
}

void Batch::note_replies(const Lane& lane, std::size_t replies, std::size_t bytes) {
  std::size_t keys = 0;
  for (std::size_t part = lane.first; replies-- > 0; part = parts_[part].next) {
    keys += parts_[part].key_count;
  }
  fitting_keys_ = keys * limits::redis_batch_reply_bytes / (bytes + 1) + 1;
}

std::size_t Batch::proven_keys() const {
  std::size_t read_keys = 0;
  for (const Part& part : parts_) read_keys += part.only_reads ? part.key_count : 0;
  return std::min(fitting_keys_, std::max(proven_keys_, read_keys));
}

void Batch::answer_first(Lane& lane, BytesView reply) {
  Part& part = parts_[lane.first];
  part.reply = reply;
  reply_bytes_ += reply.size();
  lane.first = part.next;
}

void Batch::end_request(Lane& lane) {
  --in_flight_;
  if (lane.first != none) make_ready(lane);
  if (given_up_at_ != none) refuse_ready_lanes();
  on_progress_();
}

/// Fails the commands that are waiting to be sent, after an earlier command of the pipeline has
/// failed. Otherwise a long pipeline would time out on unreachable owners again and again.
/// Lanes with a request in flight are handled when that request ends.
void Batch::refuse_ready_lanes() {
  const Bytes error = error_reply(error_behind(failure_));
  for (Lane* lane : std::exchange(ready_, {})) {
    if (lane->first < given_up_at_) {
      make_ready(*lane);
      continue;
    }
    while (lane->first != none) answer_first(*lane, error);
  }
}

/// Writes the answer to a command, given the answers to its parts.
void Batch::merge(std::span<const Part> parts, Bytes& out) {
  const auto failed =
      std::ranges::find_if(parts, [](const Part& part) { return part.reply[0] == '-'; });
  if (failed != parts.end() && parts.size() > 1 && !failed->only_reads) {
    out += "-ERR the command failed for some of its keys: ";
    out += BytesView(failed->reply).substr(1);
  } else if (failed != parts.end()) {
    out += failed->reply;
  } else if (parts[0].split == Split::values) {
    out += '*' + std::to_string(parts.size()) + "\r\n";
    for (const Part& part : parts) out += elements_in(part.reply);
  } else if (parts[0].split == Split::sum) {
    std::int64_t sum = 0;
    for (const Part& part : parts) sum += integer_in(part.reply);
    out += ':' + std::to_string(sum) + "\r\n";
  } else {
    out += parts[0].reply;
  }
}

}  // namespace coterie::redis
