#include "base/env/names.h"

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/host.h"
#include "base/limits.h"

namespace coterie {
namespace {

using namespace std::chrono_literals;

// The minimum time between a DNS answer and the next lookup of the same name.
constexpr Duration news = 1s;
// If a DNS lookup takes longer than this, the previous result is used.
constexpr Duration patience = 200ms;
// How long a cached DNS result is used before the name is looked up again. The lookup comes sooner
// if a caller has reported with doubt() that the address may be outdated.
constexpr Duration lifetime = 1min;
constexpr Duration doubt_time = 1min;

std::vector<Address> with_port(std::vector<Address> addresses, std::uint16_t port) {
  for (Address& address : addresses) address.port = port;
  return addresses;
}

}  // namespace

class Names::Book : public std::enable_shared_from_this<Book> {
 public:
  Book(const Clock& clock, Timers& timers, Resolver& resolver)
      : clock_(clock), timers_(timers), resolver_(resolver) {}

  void look_up(const Address& address, Resolver::Done done) {
    if (is_numeric_host(address.host)) return answer_later(address, {address}, std::move(done));
    Name& name = this->name(address.host);
    const bool is_known = !name.addresses.empty();
    if (is_known && clock_.now() - name.answered < news) {
      return answer_later(address, name.addresses, std::move(done));
    }
    name.waiting.emplace_back(address.port, std::move(done));
    ask(address, name);
    if (!is_known) return;
    timers_.start(patience, [weak = weak_from_this(), host = address.host] {
      if (const auto self = weak.lock()) self->settle(host);
    });
  }

  std::optional<Address> find(const Address& address) {
    if (is_numeric_host(address.host)) return address;
    Name& name = this->name(address.host);
    const Instant now = clock_.now();
    const bool is_doubted = name.addresses.empty() || now < name.doubted_until;
    if (now - name.asked >= (is_doubted ? news : lifetime)) ask(address, name);
    if (name.addresses.empty()) return std::nullopt;
    return Address{.host = name.addresses.front().host, .port = address.port};
  }

  void doubt(const Address& address) {
    if (!is_numeric_host(address.host)) {
      name(address.host).doubted_until = clock_.now() + doubt_time;
    }
  }

 private:
  struct Name {
    std::vector<Address> addresses;  // the result of the last DNS lookup; ports are ignored
    Instant asked{Duration::min() / 2};
    Instant answered{Duration::min() / 2};
    Instant doubted_until{Duration::min() / 2};
    bool is_asked = false;  // true while a DNS lookup is in flight
    std::vector<std::pair<std::uint16_t, Resolver::Done>> waiting;
  };

  Name& name(const std::string& host) {
    if (names_.size() >= limits::gossip_members && !names_.contains(host)) {
      std::erase_if(names_, [](const auto& entry) { return !entry.second.is_asked; });
    }
    return names_[host];
  }

  void ask(const Address& address, Name& name) {
    if (std::exchange(name.is_asked, true)) return;
    name.asked = clock_.now();
    resolver_.resolve(address, [weak = weak_from_this(), host = address.host](auto answer) {
      if (const auto self = weak.lock()) self->on_answer(host, std::move(answer));
    });
  }

  void on_answer(const std::string& host, Result<std::vector<Address>> answer) {
    Name& name = names_.at(host);
    name.is_asked = false;
    if (answer) {
      name.addresses = *std::move(answer);
      name.answered = clock_.now();
      return settle(host);
    }
    if (!name.addresses.empty()) return settle(host);
    for (auto& [port, done] : std::exchange(name.waiting, {})) {
      done(std::unexpected(answer.error()));
    }
  }

  /// Passes the last known addresses of `host` to all callbacks that are waiting for them.
  void settle(const std::string& host) {
    const auto found = names_.find(host);
    if (found == names_.end()) return;
    const auto addresses = found->second.addresses;
    for (auto& [port, done] : std::exchange(found->second.waiting, {})) {
      done(with_port(addresses, port));
    }
  }

  void answer_later(const Address& address, std::vector<Address> addresses, Resolver::Done done) {
    addresses = with_port(std::move(addresses), address.port);
    timers_.start(Duration::zero(), [weak = weak_from_this(), addresses = std::move(addresses),
                                     done = std::move(done)]() mutable {
      if (weak.lock()) done(std::move(addresses));
    });
  }

  const Clock& clock_;
  Timers& timers_;
  Resolver& resolver_;
  std::map<std::string, Name> names_;
};

Names::Names(const Clock& clock, Timers& timers, Resolver& resolver)
    : book_(std::make_shared<Book>(clock, timers, resolver)) {}
Names::~Names() = default;

void Names::look_up(const Address& name, Resolver::Done done) {
  book_->look_up(name, std::move(done));
}

std::optional<Address> Names::find(const Address& name) {
  return book_->find(name);
}

void Names::doubt(const Address& name) {
  book_->doubt(name);
}

}  // namespace coterie
