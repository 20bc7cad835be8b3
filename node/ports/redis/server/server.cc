#include "node/ports/redis/server/server.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/limits/redis_limits.h"

namespace coterie::redis {
namespace {

constexpr auto silence_look = std::chrono::seconds(1);
/// While a command is in progress, replies to earlier commands are buffered until they exceed this
/// size or time. Without the time, a client that keeps sending would get its replies very late.
constexpr std::size_t gathered_bytes = 16U << 10;
constexpr auto gather_time = std::chrono::milliseconds(20);

/// Load balancers need about this long to notice that a node has lost its quorum.
constexpr auto hang_up_time = std::chrono::seconds(2);

PortKind port_kind(const Config::Redis& config, const Address& local) {
  const auto is_at = [&local](const auto& listen) { return listen && listen->port == local.port; };
  if (is_at(config.sentinel_listen)) return PortKind::sentinel;
  return is_at(config.replica_listen) ? PortKind::replica : PortKind::data;
}

/// The limit for all that a client sends before it logs in, and for the replies that it leaves
/// unread.
constexpr std::size_t early_bytes = limits::log_in_requests * limits::log_in_bytes;

}  // namespace

Server::Server(Context context, std::unique_ptr<service::LocalClient> requests,
               ByteStreams& streams, const std::function<Extensions(Context&)>& make_extensions)
    : context_(std::move(context)),
      requests_(std::move(requests)),
      streams_(streams),
      waits_(*requests_),
      observer_(std::make_shared<Observer>(context_, observed_clients())),
      session_parts_{.context = context_,
                     .waits = waits_,
                     .extensions = extensions_,
                     .resume = [this](ConnectionId id) { serve(id); },
                     .resume_later = [this](ConnectionId id) { serve_later(id); }},
      input_turns_(context_.clock, context_.timers, [this](ConnectionId id) { serve(id); }),
      due_alarm_(context_.clock, context_.timers,
                 [this] {
                   for (const ConnectionId id : std::exchange(due_, {})) {
                     if (Connection* connection = find(id)) connection->is_due = false;
                     serve(id);
                   }
                 }),
      silence_alarm_(context_.clock, context_.timers, [this] { close_silent(); }),
      review_alarm_(context_.clock, context_.timers, [this] { review_users(); }),
      quorum_alarm_(context_.clock, context_.timers, [this] { look_at_quorum(); }) {
  context_.push = [this](ConnectionId id, BytesView bytes) { push(id, bytes); };
  context_.observer = observer_.get();
  observer_->join();
  quorum_alarm_.set(context_.clock.now() + limits::redis_failover_look);
  extensions_ = make_extensions(context_);
  if (context_.accounts != nullptr) review_users();
}

Observer::Clients Server::observed_clients() {
  const auto list = [this] {
    std::vector<ClientState> out;
    for (const auto& [id, connection] : connections_) {
      if (connection.session == nullptr) continue;
      out.push_back(connection.session->state(streams_.queued_bytes(id)));
    }
    return out;
  };
  const auto find_caller = [this](std::uint64_t id) -> const Caller* {
    const Connection* connection = find(ConnectionId{id / context_.counters.size()});
    if (connection == nullptr || connection->session == nullptr) return nullptr;
    const Caller& caller = connection->session->caller();
    return caller.id == id ? &caller : nullptr;
  };
  return {.list = list,
          .close = [this](ConnectionId id) { dismiss(id, *find(id)); },
          .stop = [this](ConnectionId id) { find(id)->session->stop(); },
          .find = find_caller,
          .unblock = [this](ConnectionId id,
                            bool with_error) { return find(id)->session->unblock(with_error); }};
}

Server::Connection* Server::find(ConnectionId id) {
  const auto found = connections_.find(id);
  return found == connections_.end() ? nullptr : &found->second;
}

void Server::on_open(ConnectionId id, const StreamEnds& ends) {
  if (is_draining_) return streams_.abort(id);
  ++context_.own_counters().accepted;
  ++context_.own_counters().connected;
  const PortKind port = port_kind(context_.config.redis, ends.ours);
  connections_[id].session = std::make_shared<Session>(
      session_parts_, Caller{.connection = id,
                             .id = id.value * context_.counters.size() + context_.shard.value,
                             .from = ends.theirs,
                             .to = ends.ours,
                             .port = port,
                             .since = context_.clock.now(),
                             .certificate_user = ends.certificate_user,
                             .uses_sentinel = port == PortKind::sentinel});
  if (connections_[id].session->must_log_in()) without_user_[id] = 0;
  if (without_user_.size() > limits::log_in_connections) cut_off(without_user_.begin()->first);
}

void Server::on_bytes(ConnectionId id, BytesView bytes) {
  Connection* connection = find(id);
  if (connection == nullptr || connection->session == nullptr) return;
  context_.own_counters().bytes_in += bytes.size();
  if (!count_early_bytes(id, *connection->session, bytes.size())) return cut_off(id);
  connection->silence = {};
  connection->session->input().feed(bytes);
  serve(id);
}

bool Server::count_early_bytes(ConnectionId id, Session& session, std::size_t bytes) {
  if (!session.must_log_in()) return true;
  const std::size_t before = without_user_[id];
  without_user_[id] += bytes;
  if (session.caller().uses_sentinel) return true;
  // A client may send only a limited number of bytes before it logs in. Bytes that are not parsed
  // yet do not count, because a client may pipeline commands right after AUTH.
  return before <= early_bytes + session.input().waiting_bytes();
}

void Server::close_connection(ConnectionId id, Connection& connection) {
  const bool has_user = !connection.session->must_log_in();
  input_turns_.leave(id);
  connection.is_within_command = false;
  end_session(connection);
  // Abort the connection if the client has not logged in. A graceful close() would keep reading its
  // input for several seconds.
  has_user ? streams_.close(id) : streams_.abort(id);
}

void Server::on_input_end(ConnectionId id) {
  const Connection* connection = find(id);
  if (connection == nullptr || connection->session == nullptr) return;
  connection->session->end_input();
  serve(id);
}

void Server::on_closed(ConnectionId id) {
  Connection* connection = find(id);
  if (connection == nullptr) return;
  end_session(*connection);
  held_bytes_ -= connection->held_bytes;
  connections_.erase(id);
  input_turns_.leave(id);
  without_user_.erase(id);
}

void Server::end_session(Connection& connection) {
  if (connection.session == nullptr) return;
  --context_.own_counters().connected;
  std::exchange(connection.session, nullptr)->close();
}

void Server::serve(ConnectionId id) {
  Connection* connection = find(id);
  if (connection == nullptr) return;
  if (connection->has_lost_message) return cut_off(id);
  if (connection->session != nullptr) run_session(id, *connection);
  count_memory(id, *connection);
  if (connection->held_bytes > limits::redis_connection_bytes) cut_off(id);
  while (held_bytes_ > context_.memory.redis_bytes) {
    cut_off(std::ranges::max_element(connections_, {}, [](const auto& entry) {
              return entry.second.held_bytes;
            })->first);
  }
}

void Server::serve_later(ConnectionId id) {
  Connection* connection = find(id);
  if (connection == nullptr || std::exchange(connection->is_due, true)) return;
  due_.push_back(id);
  due_alarm_.set(Instant());
}

void Server::run_session(ConnectionId id, Connection& connection) {
  using Step = Session::Step;
  Session& session = *connection.session;
  connection.is_within_command = false;
  if (streams_.queued_bytes(id) > limits::redis_window_bytes) {
    // Run no more commands until the client has read its replies. But keep reading from the socket,
    // because many clients write a whole pipeline before they read the first reply.
    flush(id, session);
    input_turns_.leave(id);
    return streams_.set_reading(id, true);
  }
  // The input does not count, because freeing it would hide the growth of the replies.
  const auto made_bytes = [&session] {
    return session.held_bytes() - session.input().held_bytes();
  };
  const std::size_t most_bytes = made_bytes() + limits::redis_window_bytes;
  Step step = Step::advanced;
  for (std::size_t steps = 0; step == Step::advanced; ++steps) {
    if (steps == limits::redis_batch_commands || made_bytes() > most_bytes) {
      serve_later(id);
      break;
    }
    step = session.step();
  }
  if (step == Step::needs_input && withhold_error(session.output())) step = Step::ended;
  if (!session.withholds_output() && !keeps_gathering(connection, step)) flush(id, session);
  if (step == Step::ended || (session.must_log_in() && streams_.queued_bytes(id) > early_bytes)) {
    return close_connection(id, connection);
  }
  if (!without_user_.empty() && !session.must_log_in()) without_user_.erase(id);
  const std::size_t waiting = session.input().waiting_bytes();
  const std::size_t window =
      session.must_log_in() ? limits::log_in_bytes : limits::redis_window_bytes;
  if (step == Step::blocked) input_turns_.leave(id);
  if (step != Step::blocked && !has_room_to_read(id, session))
    return streams_.set_reading(id, false);
  // Keep reading from a blocked client, because only a read shows that it has disconnected.
  streams_.set_reading(id, waiting < window || step == Step::needs_input || step == Step::blocked ||
                               session.withholds_output());
  connection.is_within_command = step == Step::needs_input && waiting > 0;
  if (connection.is_within_command) silence_alarm_.set(context_.clock.now() + silence_look);
}

bool Server::has_room_to_read(ConnectionId id, const Session& session) {
  if (held_bytes_ > context_.memory.redis_calm_bytes &&
      session.held_bytes() > InputTurns::small_bytes) {
    return input_turns_.ask(id);
  }
  input_turns_.leave(id);
  return true;
}

/// Returns true if the session's replies may wait, so that they leave together with the next ones.
bool Server::keeps_gathering(Connection& connection, Session::Step step) const {
  if (step != Session::Step::busy) {
    connection.gathers_until.reset();
    return false;
  }
  const Instant now = context_.clock.now();
  if (!connection.gathers_until) connection.gathers_until = now + gather_time;
  const std::size_t bytes = connection.session->output().size();
  if (bytes == 0 || (bytes <= gathered_bytes && now < *connection.gathers_until)) return true;
  connection.gathers_until = now + gather_time;
  return false;
}

void Server::flush(ConnectionId id, Session& session) {
  if (session.output().empty()) return;
  context_.own_counters().bytes_out += session.output().size();
  streams_.send(id, std::exchange(session.output(), {}));
}

void Server::push(ConnectionId id, BytesView bytes) {
  Connection* connection = find(id);
  if (connection == nullptr || connection->session == nullptr || connection->has_lost_message)
    return;
  serve_later(id);
  // Drop the message if it would take the shard's connections above twice their memory limit. This
  // cannot wait for the regular memory check: by then, one published message may have been copied
  // for thousands of clients.
  connection->has_lost_message = held_bytes_ + bytes.size() > 2 * context_.memory.redis_bytes ||
                                 connection->held_bytes > limits::redis_subscriber_bytes;
  if (connection->has_lost_message) return;
  connection->session->output() += bytes;
  count_memory(id, *connection);
}

void Server::count_memory(ConnectionId id, Connection& connection) {
  held_bytes_ -= connection.held_bytes;
  connection.held_bytes = streams_.queued_bytes(id) +
                          (connection.session == nullptr ? 0 : connection.session->held_bytes());
  held_bytes_ += connection.held_bytes;
}

void Server::cut_off(ConnectionId id) {
  ++context_.own_counters().cut_off;
  streams_.abort(id);
  on_closed(id);
}

void Server::close_silent() {
  for (auto& [id, connection] : connections_) {
    if (!connection.is_within_command) continue;
    silence_alarm_.set(context_.clock.now() + silence_look);
    connection.silence += silence_look;
    if (connection.silence < limits::redis_silence_time) continue;
    ++context_.own_counters().cut_off;
    connection.is_within_command = false;
    connection.session->output() +=
        error_reply("ERR Protocol error: the rest of the command did not arrive in time");
    connection.session->stop();
    serve_later(id);
  }
}

void Server::review_users() {
  review_alarm_.set(context_.clock.now() + limits::accounts_look);
  for (auto& [id, connection] : connections_) {
    if (connection.session != nullptr && !connection.session->may_go_on()) dismiss(id, connection);
  }
}

/// Closes the connections of a node that has lost its quorum, because clients look for another node
/// only when they connect. A later connection stays until it uses data, so operators can look
/// around.
void Server::look_at_quorum() {
  const Instant now = context_.clock.now();
  quorum_alarm_.set(now + limits::redis_failover_look);
  if (context_.standing() != Standing::cut_off) return cut_off_since_.reset();
  if (!cut_off_since_) cut_off_since_ = now;
  for (auto& [id, connection] : connections_) {
    if (connection.session == nullptr) continue;
    const Caller& caller = connection.session->caller();
    if (caller.since >= *cut_off_since_ && !caller.has_used_data && caller.subscriptions == 0)
      continue;
    if (connection.closes_at < cut_off_since_)
      connection.closes_at = now + limits::redis_failover_grace;
    if (now >= *connection.closes_at) dismiss(id, connection);
  }
}

/// Removes the refusals at the end of the replies if the node has only just lost its quorum.
/// Returns true if it did; the connection must then end. Libraries recover from a closed
/// connection, but an error ends some programs, such as a worker of Celery.
bool Server::withhold_error(Bytes& replies) const {
  if (replies.empty() || context_.standing() != Standing::cut_off) return false;
  if (cut_off_since_ && context_.clock.now() > *cut_off_since_ + hang_up_time) return false;
  const std::size_t whole = replies.size();
  while (replies.size() > 2) {
    const std::size_t start = replies.rfind('\n', replies.size() - 2) + 1;
    const BytesView line = BytesView(replies).substr(start);
    if (!line.starts_with('-') || !line.contains(service::no_quorum_words)) break;
    replies.resize(start);
  }
  return replies.size() < whole;
}

void Server::dismiss(ConnectionId id, Connection& connection) {
  flush(id, *connection.session);
  close_connection(id, connection);
  count_memory(id, connection);
}

void Server::drain() {
  is_draining_ = true;
  for (const auto& [id, connection] : connections_) {
    if (connection.session != nullptr) connection.session->stop();
    serve_later(id);
  }
}

bool Server::is_drained() const {
  return held_bytes_ == 0 && context_.own_counters().connected == 0;
}

}  // namespace coterie::redis
