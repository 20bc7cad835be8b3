#pragma once

#include <functional>

struct uv_loop_s;

namespace coterie {

/// Wakes an event loop from any thread. This replaces libuv's uv_async_t, which makes the loop spin
/// until the sender's call has returned. If both threads share a core, that spinning keeps the
/// sender from running.
class UvWaker {
 public:
  /// `on_wake` runs on the loop. If wake() is called several times in a row, `on_wake` may run only
  /// once for all these calls.
  UvWaker(uv_loop_s* loop, std::function<void()> on_wake);
  UvWaker(const UvWaker&) = delete;
  UvWaker& operator=(const UvWaker&) = delete;
  /// Must run on the loop's thread, after all threads have stopped calling wake(). It is safe to
  /// destroy the waker from inside `on_wake`.
  ~UvWaker();

  void wake() const;

 private:
  struct Handle;
  // The eventfd, its libuv poll handle and the callback. Deleted only when libuv has closed the
  // poll handle.
  Handle* handle_;
};

}  // namespace coterie
