#include "base/env/uv/uv_waker.h"

#include <sys/eventfd.h>
#include <uv.h>

#include <utility>

#include "base/check.h"
#include "base/env/posix/file_descriptor.h"
#include "base/env/uv/uv_address.h"

namespace coterie {

struct UvWaker::Handle {
  static void on_readable(uv_poll_t* poll, int, int) {
    auto* handle = static_cast<Handle*>(poll->data);
    eventfd_t calls = 0;
    if (::eventfd_read(handle->event.get(), &calls) != 0) return;
    handle->on_wake();
  }

  uv_poll_t poll{};
  FileDescriptor event;
  std::function<void()> on_wake;
};

UvWaker::UvWaker(uv_loop_s* loop, std::function<void()> on_wake) : handle_(new Handle) {
  handle_->event = FileDescriptor(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  handle_->on_wake = std::move(on_wake);
  check(handle_->event.is_open(), "an event loop can be woken: files may be opened");
  handle_->poll.data = handle_;
  check(uv_poll_init(loop, &handle_->poll, handle_->event.get()) == 0 &&
            uv_poll_start(&handle_->poll, UV_READABLE, Handle::on_readable) == 0,
        "an event loop can be woken");
}

UvWaker::~UvWaker() {
  // Closing a poll handle does not close the file that it polls.
  uv_close(uv::handle(&handle_->poll),
           [](uv_handle_t* closed) { delete static_cast<Handle*>(closed->data); });
}

void UvWaker::wake() const {
  ::eventfd_write(handle_->event.get(), 1);
}

}  // namespace coterie
