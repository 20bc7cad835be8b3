#include "base/env/uv/uv_datagrams.h"

#include <uv.h>

#include <optional>
#include <utility>
#include <vector>

#include "base/env/names.h"
#include "base/env/posix/network_cut.h"
#include "base/env/uv/uv_address.h"
#include "base/env/uv/uv_resolver.h"

namespace coterie {

class UvDatagrams::Impl {
 public:
  Impl(UvLoop& loop, DatagramHandler& handler)
      : socket_(new Socket{.owner = this}),
        handler_(handler),
        resolver_(loop),
        names_(loop.clock(), loop.timers(), resolver_) {
    socket_->udp.data = socket_;
    uv_udp_init(loop.raw(), &socket_->udp);
  }

  ~Impl() {
    socket_->owner = nullptr;
    uv::close_and_delete<Socket>(&socket_->udp);
  }

  Result<void> bind(const Address& address) {
    const auto where = uv::to_socket_address(address);
    if (!where) {
      return fail(ErrorCode::invalid_argument,
                  "cannot listen for UDP on " + address.text() + ": this is not an IP address");
    }
    int status = uv_udp_bind(&socket_->udp, uv::generic(*where), 0);
    if (status == 0) status = uv_udp_recv_start(&socket_->udp, &on_space, &on_packet);
    if (status < 0) {
      return std::unexpected(
          uv::error(ErrorCode::io, status,
                    "cannot listen for UDP on " + address.text() +
                        " (if another process uses this port, stop it or choose another port)"));
    }
    sockaddr_storage bound{};
    int size = sizeof bound;
    uv_udp_getsockname(&socket_->udp, reinterpret_cast<sockaddr*>(&bound), &size);
    address_ = uv::from_socket_address(uv::generic(bound));
    is_for_both_ = bound.ss_family == AF_INET6;
    return {};
  }

  void send(const Address& to, BytesView packet) {
    if (cut_ != nullptr && cut_->separates(to)) return;
    const auto where = socket_address(to);
    uv_buf_t buffer =
        uv_buf_init(const_cast<char*>(packet.data()), static_cast<unsigned>(packet.size()));
    // A packet that cannot be sent counts as lost on the way.
    if (where) (void)uv_udp_try_send(&socket_->udp, &buffer, 1, uv::generic(*where));
  }

  void doubt(const Address& address) { names_.doubt(address); }

  Address address_;
  std::shared_ptr<const NetworkCut> cut_;

 private:
  struct Socket {
    uv_udp_t udp{};
    Impl* owner = nullptr;
  };

  std::optional<sockaddr_storage> socket_address(const Address& to) {
    auto numeric = names_.find(to);
    if (!numeric) return std::nullopt;
    const bool is_v4 = numeric->host.find(':') == std::string::npos;
    if (is_v4 && is_for_both_) numeric->host.insert(0, "::ffff:");
    return uv::to_socket_address(*numeric);
  }

  static void on_space(uv_handle_t* handle, std::size_t, uv_buf_t* buffer) {
    auto& space = static_cast<Socket*>(handle->data)->owner->space_;
    *buffer = uv_buf_init(space.data(), static_cast<unsigned>(space.size()));
  }

  static void on_packet(uv_udp_t* udp, ssize_t size, const uv_buf_t* buffer, const sockaddr* from,
                        unsigned flags) {
    Impl& self = *static_cast<Socket*>(udp->data)->owner;
    // libuv also calls this function when no packet was read, and when the system reports that an
    // earlier packet could not be delivered (ICMP).
    if (size < 0 || from == nullptr || (flags & UV_UDP_PARTIAL) != 0) return;
    self.handler_.on_datagram(uv::from_socket_address(from),
                              BytesView(buffer->base, static_cast<std::size_t>(size)));
  }

  Socket* socket_;
  DatagramHandler& handler_;
  UvResolver resolver_;
  Names names_;
  // True for a dual-stack socket, which needs IPv4 addresses in mapped form (::ffff:a.b.c.d).
  bool is_for_both_ = false;
  std::vector<char> space_ = std::vector<char>(std::size_t{1} << 16);
};

UvDatagrams::UvDatagrams(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
UvDatagrams::~UvDatagrams() = default;

Result<std::unique_ptr<UvDatagrams>> UvDatagrams::open(UvLoop& loop, const Address& address,
                                                       DatagramHandler& handler) {
  auto impl = std::make_unique<Impl>(loop, handler);
  if (auto bound = impl->bind(address); !bound) return std::unexpected(bound.error());
  return std::unique_ptr<UvDatagrams>(new UvDatagrams(std::move(impl)));
}

void UvDatagrams::send(const Address& to, BytesView packet) {
  impl_->send(to, packet);
}
void UvDatagrams::doubt(const Address& address) {
  impl_->doubt(address);
}
void UvDatagrams::obey(std::shared_ptr<const NetworkCut> cut) {
  impl_->cut_ = std::move(cut);
}
const Address& UvDatagrams::address() const {
  return impl_->address_;
}

}  // namespace coterie
