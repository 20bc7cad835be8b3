#include "client/session.h"

#include <mutex>
#include <variant>

#include "base/session/limits.h"
#include "client/core/call.h"
#include "client/core/session_use.h"

namespace coterie::client {
namespace {

const Session* session_of(const Call::Request& request) {
  const auto in_options = [](const auto& call) -> const Session* {
    if constexpr (requires { call.options.session; }) {
      if (call.options.session) return &call.options.session;
    }
    return nullptr;
  };
  return std::visit(in_options, request);
}

}  // namespace

struct Session::State {
  std::mutex mutex;
  session::Memory memory{limits::session_memory_bytes};
};

Session Session::begin() {
  Session session;
  session.state_ = std::make_shared<State>();
  return session;
}

Result<Session> Session::resume(std::string_view token) {
  Session session = begin();
  const auto added = session.state_->memory.add_token(token);
  if (!added) return std::unexpected(added.error());
  return session;
}

std::string Session::token() const {
  if (state_ == nullptr) return begin().token();
  const std::scoped_lock lock(state_->mutex);
  return state_->memory.token();
}

BytesView SessionUse::demand(const Session& session, const session::Scope& scope) {
  if (!session) return {};
  if (!asked_ || asked_->scope != scope) {
    session_ = session;
    const std::scoped_lock lock(session.state_->mutex);
    asked_ = session.state_->memory.ask(scope);
  }
  return asked_->demand;
}

Result<void> SessionUse::note(BytesView receipt) const {
  if (!asked_) return {};
  const auto decoded = session::decode_receipt(receipt);
  if (!decoded) return std::unexpected(decoded.error());
  const std::scoped_lock lock(session_.state_->mutex);
  session_.state_->memory.note(*asked_, *decoded);
  return {};
}

bool has_floors(const Call& call) {
  const auto* get = std::get_if<GetCall>(&call.request);
  return session_of(call.request) != nullptr ||
         (get != nullptr && !get->options.at_least.version().empty());
}

BytesView demand_of(Call& call, BucketId bucket) {
  const Session* session = session_of(call.request);
  if (session == nullptr) return {};
  const auto scope_of = [bucket](const auto& asked) {
    if constexpr (requires { asked.write.key; }) {
      return session::Scope::of_key(bucket, asked.write.key.partition_key,
                                    asked.write.key.sort_key);
    } else if constexpr (requires { asked.key; }) {
      return session::Scope::of_key(bucket, asked.key.partition_key, asked.key.sort_key);
    } else if constexpr (requires { asked.range; }) {
      return session::Scope::of_range(bucket, asked.range.partition_key);
    } else if constexpr (requires { asked.query; }) {
      return session::Scope::of_range(bucket, asked.query.partition_key);
    } else {
      return session::Scope();
    }
  };
  return call.session.demand(*session, std::visit(scope_of, call.request));
}

}  // namespace coterie::client
