#include "tools/coterie/moving/server.h"

#include <hiredis/hiredis.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <optional>
#include <utility>

#include "base/env/posix/system.h"
#include "base/env/tls/blocking_socket.h"
#include "base/env/tls/tls.h"
#include "base/env/uv/look_up.h"
#include "base/limits/redis_limits.h"
#include "redis_formats/error_words.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/repeat.h"

namespace coterie::tool {
namespace {

using namespace std::chrono_literals;

/// A node repeats a command for 10 s, and its last attempt has a window of up to 5 s
/// (node/service/local_client_limits.h). Clocks may differ by another second.
constexpr std::chrono::seconds command_in_doubt_time{16};

const Answer& no_answer() {
  static const Answer none;
  return none;
}

Answer answer_from(const redisReply& reply) {
  Answer out{.kind = Answer::Kind::value, .number = reply.integer};
  if (reply.type == REDIS_REPLY_NIL) out.kind = Answer::Kind::null;
  if (reply.type == REDIS_REPLY_ERROR) out.kind = Answer::Kind::error;
  if (reply.str != nullptr) out.text.assign(reply.str, reply.len);
  for (const redisReply* item : std::span(reply.element, reply.elements)) {
    out.items.push_back(answer_from(*item));
  }
  return out;
}

/// Returns a code if the answer is an error that does not depend on the command.
std::optional<ErrorCode> trouble_in(const Answer& answer) {
  static constexpr std::array<std::pair<BytesView, ErrorCode>, 9> known = {{
      {"CLUSTERDOWN", ErrorCode::unavailable},
      {"TRYAGAIN", ErrorCode::unavailable},
      {"LOADING", ErrorCode::unavailable},
      {"BUSY ", ErrorCode::unavailable},
      {redis::error_words::in_doubt, ErrorCode::unavailable},
      {"NOAUTH", ErrorCode::unauthenticated},
      {"WRONGPASS", ErrorCode::unauthenticated},
      {"DENIED", ErrorCode::unauthenticated},
      {"OOM", ErrorCode::read_only},
  }};
  for (const auto& [begin, code] : known) {
    if (answer.is_error() && answer.text.starts_with(begin)) return code;
  }
  return std::nullopt;
}

/// Returns true if this error of SELECT says that the database does not exist.
bool means_no_database(BytesView error) {
  static constexpr auto known = std::to_array<BytesView>(
      {"DB index is out of range", "invalid DB index", "SELECT is not allowed in cluster mode",
       redis::error_words::no_bucket, redis::error_words::other_number});
  return std::ranges::any_of(known, [error](BytesView text) { return error.contains(text); });
}

}  // namespace

const Answer& Answer::operator[](std::size_t index) const {
  return index < items.size() ? items[index] : no_answer();
}

const Answer& Answer::field(BytesView name) const {
  for (std::size_t i = 0; i + 1 < items.size(); i += 2) {
    if (items[i].text == name) return items[i + 1];
  }
  return no_answer();
}

/// One connection. hiredis opens the socket and decodes the answers. It has no TLS, so the bytes go
/// through a BlockingSocket.
class Server::Link {
 public:
  explicit Link(Address address) : address_(std::move(address)) {}

  Result<void> open(Tls* tls) {
    const auto found = look_up(address_);
    if (!found) return broken(found.error().message);
    for (const Address& each : *found) {
      context_.reset(redisConnectWithTimeout(each.host.c_str(), address_.port, {5, 0}));
      if (context_ != nullptr && context_->err == 0) break;
    }
    if (context_ == nullptr) return broken("out of memory");
    if (context_->err != 0) return broken(context_->errstr);
    set_reset_on_close(true);
    socket_.emplace(context_->fd, limits::redis_moving_patience);
    if (tls == nullptr) return {};
    const auto session = tls->dial(address_);
    if (!socket_->start_tls(session)) return broken("TLS failed: " + session->failure());
    return {};
  }

  /// After a normal close, the kernel goes on sending for minutes. A reset drops the unsent
  /// commands, also if this process is killed.
  void set_reset_on_close(bool resets) const {
    const linger choice{.l_onoff = resets ? 1 : 0, .l_linger = 0};
    (void)::setsockopt(context_->fd, SOL_SOCKET, SO_LINGER, &choice, sizeof choice);
  }

  void add(const Words& command) {
    output_ += "*" + std::to_string(command.size()) + "\r\n";
    for (const Bytes& word : command) {
      output_.append("$" + std::to_string(word.size()) + "\r\n").append(word).append("\r\n");
    }
  }

  /// Sends the commands that have been added, and returns the next answer.
  Result<Answer> receive() {
    // If this fails, the server may still have said why it has closed the connection.
    if (!output_.empty()) (void)socket_->write(std::exchange(output_, {}));
    void* reply = nullptr;
    while (redisReaderGetReply(context_->reader, &reply) == REDIS_OK && reply == nullptr) {
      std::array<char, 16U << 10> space;
      const std::ptrdiff_t size = socket_->read(space);
      if (size <= 0) {
        return broken(size == 0 ? "the server has closed the connection"
                                : "the connection is broken, or the server does not answer");
      }
      redisReaderFeed(context_->reader, space.data(), static_cast<std::size_t>(size));
    }
    if (reply == nullptr) return broken("the answer is not in the protocol of Redis");
    const std::unique_ptr<void, void (*)(void*)> owner(reply, freeReplyObject);
    return answer_from(*static_cast<const redisReply*>(reply));
  }

  [[nodiscard]] std::unexpected<Error> broken(const std::string& why,
                                              ErrorCode code = ErrorCode::unavailable) const {
    return fail(code, address_.text() + ": " + why);
  }

 private:
  Address address_;
  std::unique_ptr<redisContext, void (*)(redisContext*)> context_{nullptr, redisFree};
  std::optional<BlockingSocket> socket_;
  Bytes output_;
};

Server::Server(Options options) : options_(std::move(options)) {}

Server::~Server() {
  if (link_ != nullptr) link_->set_reset_on_close(false);
}

Result<void> Server::connect() {
  Result<void> outcome;
  std::string stranger;
  for (std::size_t left = options_.addresses.size(); left > 0; --left) {
    link_ = std::make_unique<Link>(options_.addresses[next_address_++ % options_.addresses.size()]);
    outcome = link_->open(options_.tls.get());
    if (outcome) outcome = check_identity();
    if (outcome) outcome = log_in();
    if (outcome) return {};
    link_.reset();
    if (outcome.error().code == ErrorCode::refused) {
      stranger = outcome.error().message;
    } else if (outcome.error().code != ErrorCode::unavailable) {
      return outcome;
    }
  }
  return stranger.empty() ? outcome : fail(ErrorCode::unavailable, stranger);
}

Result<void> Server::check_identity() {
  if (options_.node_ids.empty()) return {};
  link_->add({"CLUSTER", "MYID"});
  const auto answer = link_->receive();
  if (!answer) return std::unexpected(answer.error());
  // A node pads its id to the length that Redis has.
  const auto is_named = [&answer](const std::string& id) { return answer->text.starts_with(id); };
  if (std::ranges::any_of(options_.node_ids, is_named)) return {};
  return link_->broken("this server is not a node of the cluster (it answers CLUSTER MYID with " +
                           excerpt(answer->text) +
                           "). Correct advertise.redis in the files of the nodes",
                       ErrorCode::refused);
}

Result<void> Server::log_in() {
  const auto& [user, password] = options_.account;
  if (!password.empty()) {
    link_->add(user.empty() ? Words{"AUTH", password} : Words{"AUTH", user, password});
    const auto answer = link_->receive();
    if (!answer) return std::unexpected(answer.error());
    // A server without passwords answers with another error, and serves the client.
    if (const auto code = trouble_in(*answer)) return link_->broken(answer->text, *code);
  }
  link_->add({"SELECT", std::to_string(database_)});
  const auto answer = link_->receive();
  if (!answer) return std::unexpected(answer.error());
  if (const auto code = trouble_in(*answer)) return link_->broken(answer->text, *code);
  // A connection begins in database 0, even if the user may not select it.
  if (answer->is_error() && database_ != 0) return link_->broken(answer->text);
  return {};
}

Result<void> Server::select(std::uint32_t database) {
  const auto answer = ask({"SELECT", std::to_string(database)});
  if (!answer) return std::unexpected(answer.error());
  const Bytes& text = answer->text;
  const bool is_forbidden = text.starts_with("NOPERM") || text.starts_with("ERR unknown command");
  if (answer->is_error() && !(is_forbidden && database == database_)) {
    return fail(means_no_database(text) ? ErrorCode::unknown_bucket : ErrorCode::refused, text);
  }
  database_ = database;
  return {};
}

Result<void> Server::exchange(std::span<const Words> commands, std::span<Answer> answers) {
  if (link_ == nullptr) {
    if (auto good = connect(); !good) return good;
  }
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (answers[i].kind != Answer::Kind::missing) continue;
    link_->add(commands[i]);
  }
  Result<void> outcome;
  bool is_in_doubt = false;
  for (Answer& place : answers) {
    if (place.kind != Answer::Kind::missing) continue;
    auto answer = link_->receive();
    if (!answer) {
      outcome = std::unexpected(answer.error());
      is_in_doubt = true;
      for (Answer& rest : std::span(&place, answers.data() + answers.size())) {
        if (rest.kind == Answer::Kind::missing) rest.is_repeat = true;
      }
      break;
    }
    answer->is_repeat = place.is_repeat;
    if (const auto code = trouble_in(*answer)) {
      if (answer->text.starts_with(redis::error_words::in_doubt))
        is_in_doubt = place.is_repeat = true;
      outcome = link_->broken(answer->text, *code);
    } else {
      place = *std::move(answer);
    }
  }
  // This node may be the one that is cut off, so the next try goes to another one.
  if (!outcome) link_.reset();
  if (is_in_doubt && options_.waits_out_doubt && options_.patience.lasts()) {
    wait_out_doubt(outcome.error());
  }
  return outcome;
}

/// If the first attempt ran after its repetition, it could undo later writes.
void Server::wait_out_doubt(const Error& cause) const {
  std::fprintf(stderr, "coterie: waiting %d s, until the last commands can no longer run: %s\n",
               static_cast<int>(command_in_doubt_time.count()), cause.message.c_str());
  repeat_until({.timeout = command_in_doubt_time, .pause = 100ms}, [this] { return is_stopped(); });
}

Result<std::vector<Answer>> Server::ask_once(std::span<const Words> commands) {
  std::vector<Answer> answers(commands.size());
  if (auto good = exchange(commands, answers); !good) return std::unexpected(good.error());
  return answers;
}

Result<std::vector<Answer>> Server::ask_all(std::span<const Words> commands) {
  std::vector<Answer> answers(commands.size());
  const auto good = repeat([&] { return exchange(commands, answers); });
  if (!good) return std::unexpected(good.error());
  return answers;
}

Result<std::vector<Answer>> Server::ask_at_most_once(std::span<const Words> commands) {
  std::vector<Answer> answers(commands.size());
  const auto good = repeat([&] {
    for (Answer& answer : answers) {
      if (answer.is_repeat) answer.kind = Answer::Kind::in_doubt;
    }
    return exchange(commands, answers);
  });
  if (!good) return std::unexpected(good.error());
  return answers;
}

Result<Answer> Server::ask(const Words& command) {
  auto answers = ask_all({&command, 1});
  if (!answers) return std::unexpected(answers.error());
  return std::move(answers->front());
}

Result<void> Server::repeat(const std::function<Result<void>()>& work) const {
  return Outage("the cluster", options_.patience).fail_over(work, [this](const Error& error) {
    // Without patience, exchange() has not waited for commands in doubt, so none may be repeated.
    return error.code == ErrorCode::unavailable && options_.patience.lasts();
  });
}

std::uint64_t wall_ms() {
  return static_cast<std::uint64_t>(SystemClock().wall_now().time_since_epoch() / 1ms);
}

}  // namespace coterie::tool
