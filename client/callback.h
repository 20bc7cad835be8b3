#pragma once

#include <functional>

#include "base/error.h"

namespace coterie::client {

/// A function that receives the result of a request, or its error. The client calls it exactly
/// once: after the function that started the request has returned, and before the client's
/// destructor returns. There is one exception: if a callback starts a request while the client is
/// being destroyed, that request fails immediately and its callback runs synchronously.
///
/// A callback may start further requests. It must not block, throw, or destroy the client.
template <class T>
using Callback = std::move_only_function<void(Result<T>)>;

}  // namespace coterie::client
