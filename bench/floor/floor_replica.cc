#include "bench/floor/floor_replica.h"

#include <algorithm>
#include <initializer_list>
#include <optional>

#include "base/text/text.h"

namespace coterie::bench {
namespace {

// A reply to CHECK has this many bytes of the value. They stand for a digest.
constexpr std::size_t floor_digest_bytes = 8;

std::unexpected<Error> no_floor_message() {
  return fail(ErrorCode::corrupt, "this is no message of the floor");
}

void append_bulk(std::string_view word, std::string& out) {
  out.append("$").append(std::to_string(word.size())).append("\r\n").append(word).append("\r\n");
}

void append_command(std::initializer_list<std::string_view> words, std::string& out) {
  out.append("*").append(std::to_string(words.size())).append("\r\n");
  for (const std::string_view word : words) append_bulk(word, out);
}

/// Takes a line such as "$12\r\n" from `rest`. Returns nullopt if the line is incomplete.
Result<std::optional<std::size_t>> take_count(char mark, std::string_view& rest) {
  const std::size_t end = rest.find("\r\n");
  if (end == std::string_view::npos) return std::nullopt;
  if (rest.front() != mark) return no_floor_message();
  const auto count = whole_number<std::uint32_t>(rest.substr(1, end - 1));
  if (!count) return no_floor_message();
  rest.remove_prefix(end + 2);
  return *count;
}

}  // namespace

struct FloorReplica::Message {
  std::string_view name = {};
  std::string_view key = {};
  std::string_view value = {};
  std::string_view bytes = {};  // the whole message

  /// Parses the first message of `input`. Returns nullopt if it is incomplete.
  static Result<std::optional<Message>> first_of(std::string_view input) {
    std::string_view rest = input;
    std::array<std::string_view, 3> words;
    const auto count = take_count('*', rest);
    if (!count) return std::unexpected(count.error());
    if (!*count) return std::nullopt;
    if (**count > words.size()) return no_floor_message();
    for (std::size_t i = 0; i < **count; ++i) {
      const auto size = take_count('$', rest);
      if (!size) return std::unexpected(size.error());
      if (!*size || rest.size() < **size + 2) return std::nullopt;
      words[i] = rest.substr(0, **size);
      rest.remove_prefix(**size + 2);
    }
    return Message{.name = words[0],
                   .key = words[1],
                   .value = words[2],
                   .bytes = input.substr(0, input.size() - rest.size())};
  }
};

FloorReplica::Link FloorReplica::add_link() {
  links_.emplace_back();
  return links_.size() - 1;
}

Result<void> FloorReplica::receive(Link from, std::string_view bytes) {
  std::string& in = links_[from].in;
  std::string_view rest = in.append(bytes);
  while (true) {
    const auto message = Message::first_of(rest);
    if (!message) return std::unexpected(message.error());
    if (!*message) break;
    if (auto handled = handle(from, **message); !handled) return handled;
    rest.remove_prefix((*message)->bytes.size());
  }
  in.erase(0, in.size() - rest.size());
  return {};
}

Result<void> FloorReplica::handle(Link from, const Message& message) {
  const bool is_reply = from < other_nodes;
  if (is_reply && message.name == "COPIED" && copied_[from] < sets_answered_ + sets_.size()) {
    count_copy(from);
  } else if (is_reply && message.name == "CHECKED" && !gets_.empty()) {
    answer_oldest(gets_);
  } else if (message.name == "GET") {
    get(from, message.key);
  } else if (message.name == "SET") {
    set(from, message);
  } else if (message.name == "COPY") {
    store(from, message);
  } else if (message.name == "CHECK") {
    const std::string_view value = table_.get(message.key).value_or("");
    append_command({"CHECKED", value.substr(0, floor_digest_bytes)}, out(from));
  } else {
    return no_floor_message();
  }
  return {};
}

void FloorReplica::get(Link client, std::string_view key) {
  std::string reply;
  if (const auto value = table_.get(key)) {
    append_bulk(*value, reply);
  } else {
    reply = "$-1\r\n";
  }
  gets_.push_back(add_reply(client, std::move(reply)));
  append_command({"CHECK", key}, out(0));
}

void FloorReplica::set(Link client, const Message& message) {
  sets_.push_back(add_reply(client, "+OK\r\n"));
  store(own, message);
  for (Link node = 0; node < other_nodes; ++node) {
    append_command({"COPY", message.key, message.value}, out(node));
  }
}

void FloorReplica::store(Link from, const Message& message) {
  table_.put(message.key, message.value);
  batch_ += message.bytes;
  batch_senders_.push_back(from);
}

std::string FloorReplica::take_batch() {
  syncing_senders_.swap(batch_senders_);
  return std::exchange(batch_, {});
}

void FloorReplica::on_synced() {
  for (const Link sender : syncing_senders_) {
    if (sender == own) {
      count_copy(other_nodes);
    } else {
      append_command({"COPIED"}, out(sender));
    }
  }
  syncing_senders_.clear();
}

void FloorReplica::count_copy(std::size_t node) {
  ++copied_[node];
  const auto has_oldest = [this](std::uint64_t copied) { return copied > sets_answered_; };
  if (std::ranges::count_if(copied_, has_oldest) < 2) return;
  ++sets_answered_;
  answer_oldest(sets_);
}

FloorReplica::Waiting FloorReplica::add_reply(Link client, std::string bytes) {
  std::deque<Reply>& replies = links_[client].replies;
  replies.push_back({.bytes = std::move(bytes)});
  return {.client = client, .reply = &replies.back()};
}

void FloorReplica::answer_oldest(std::deque<Waiting>& requests) {
  const auto [client, reply] = requests.front();
  requests.pop_front();
  reply->has_quorum = true;
  std::deque<Reply>& replies = links_[client].replies;
  for (; !replies.empty() && replies.front().has_quorum; replies.pop_front()) {
    out(client) += replies.front().bytes;
  }
}

std::string& FloorReplica::out(Link link) {
  if (links_[link].out.empty()) sending_.push_back(link);
  return links_[link].out;
}

}  // namespace coterie::bench
