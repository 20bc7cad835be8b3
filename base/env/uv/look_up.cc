#include "base/env/uv/look_up.h"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <csignal>
#include <future>
#include <memory>
#include <system_error>
#include <thread>
#include <utility>

#include "base/env/posix/system.h"
#include "base/env/uv/uv_address.h"
#include "base/host.h"

namespace coterie {
namespace {

std::unexpected<Error> unknown(const Address& name, const std::string& why) {
  return fail(ErrorCode::not_found, "cannot resolve the name '" + name.host + "': " + why);
}

/// Resolves `name` with the system's resolver. Blocks until the resolver answers.
LookedUp ask_system(const Address& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int status = ::getaddrinfo(name.host.c_str(), nullptr, &hints, &found);
  if (status != 0) return unknown(name, ::gai_strerror(status));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(found, &::freeaddrinfo);
  std::vector<Address> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    Address address = uv::from_socket_address(each->ai_addr);
    address.port = name.port;
    if (!address.host.empty()) addresses.push_back(std::move(address));
  }
  if (addresses.empty()) return unknown(name, "the name has no IP address");
  std::ranges::stable_partition(addresses, [](const Address& address) {
    return address.host.find(':') == std::string::npos;
  });
  return addresses;
}

}  // namespace

void look_up_aside(const Address& name, std::move_only_function<void(LookedUp)> done) {
  // The callback is in a shared_ptr, because this function must still call it if the thread cannot
  // be started.
  const auto call = std::make_shared<decltype(done)>(std::move(done));
  try {
    std::thread([name, call] {
      sigset_t all{};
      sigfillset(&all);
      pthread_sigmask(SIG_BLOCK, &all, nullptr);  // other threads handle the signals
      name_thread("names");
      (*call)(ask_system(name));
    }).detach();
  } catch (const std::system_error& error) {
    (*call)(unknown(name, error.what()));
  }
}

LookedUp look_up(const Address& name, Duration patience) {
  if (is_numeric_host(name.host)) return std::vector<Address>{name};
  std::promise<LookedUp> promise;
  auto answer = promise.get_future();
  look_up_aside(name, [promise = std::move(promise)](LookedUp addresses) mutable {
    promise.set_value(std::move(addresses));
  });
  if (answer.wait_for(patience) == std::future_status::ready) return answer.get();
  return unknown(name, "the name server does not answer");
}

}  // namespace coterie
