#include "node/shard/drain.h"

#include <chrono>
#include <utility>

#include "base/limits.h"

namespace coterie {
namespace {

constexpr auto look_again = std::chrono::milliseconds(10);

}  // namespace

void Drain::start(std::move_only_function<void()> done) {
  since_ = parts_.clock.now();
  done_ = std::move(done);
  look();
}

bool Drain::is_over() const {
  const Duration passed = parts_.clock.now() - since_;
  if (passed >= limits::drain_most) return true;
  // The shard has announced that it is stopping. Clients disconnect once they have all their
  // answers, but other nodes stay connected. So wait at least limits::drain_least for requests that
  // those nodes sent before they read the announcement.
  return passed >= limits::drain_least && parts_.is_idle();
}

void Drain::look() {
  if (is_over()) return std::exchange(done_, nullptr)();
  alarm_.start(look_again);
}

}  // namespace coterie
