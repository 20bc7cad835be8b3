#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/error.h"

namespace coterie::client {

/// Makes calls in eventual buckets read their own writes, and never read backwards, whatever their
/// R and W are (docs/guides/sessions.md). Pass it in the options of each call:
///
///     const Session session = Session::begin();
///     client.put_blind(key, "tea", {.session = session});
///     client.get(key, {.r = {1}, .session = session});  // finds "tea"
///
/// A call that cannot keep this promise fails with `unavailable`. Copies of a Session share its
/// state. Any thread and any Client of the same cluster may use them.
class Session {
 public:
  /// Stands for "no session".
  Session() = default;
  [[nodiscard]] static Session begin();
  /// Continues a session from its token. Errors: `invalid_argument`, `too_large`.
  [[nodiscard]] static Result<Session> resume(std::string_view token);

  /// Returns the state of the session as at most 2,700 characters, which are safe in URLs, cookies
  /// and headers. Another process can resume() it, or send it to the HTTP port.
  [[nodiscard]] std::string token() const;
  explicit operator bool() const { return state_ != nullptr; }

 private:
  friend class SessionUse;
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace coterie::client
