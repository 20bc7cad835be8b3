#include "base/env/posix/open_sockets.h"

#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace coterie {

void OpenSockets::add(int socket) {
  const std::scoped_lock lock(mutex_);
  sockets_.insert(socket);
}

void OpenSockets::remove(int socket) {
  const std::scoped_lock lock(mutex_);
  sockets_.erase(socket);
}

void OpenSockets::reset_all() {
  // Connecting to AF_UNSPEC sends a TCP reset. Unlike shutdown(), that also wakes a client that
  // waits to send more.
  sockaddr nowhere{};
  nowhere.sa_family = AF_UNSPEC;
  const std::scoped_lock lock(mutex_);
  for (const int socket : sockets_) {
    // TSan takes connect() for the making of a socket, and would report the loop's next use of it.
    if (::syscall(SYS_connect, socket, &nowhere, sizeof nowhere) != 0)
      ::shutdown(socket, SHUT_RDWR);
  }
}

}  // namespace coterie
