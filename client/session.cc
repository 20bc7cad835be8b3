#include "client/session.h"

#include <mutex>

#include "base/session/limits.h"
#include "client/core/session_use.h"

namespace coterie::client {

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

}  // namespace coterie::client
