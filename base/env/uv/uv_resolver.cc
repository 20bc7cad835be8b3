#include "base/env/uv/uv_resolver.h"

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "base/env/uv/look_up.h"

namespace coterie {
namespace {

// The maximum number of concurrent host name lookups. Each one needs its own thread.
constexpr std::size_t questions_at_once = 16;
constexpr auto question_patience = std::chrono::seconds(15);

}  // namespace

class UvResolver::Impl : public std::enable_shared_from_this<Impl> {
 public:
  explicit Impl(UvLoop& loop) : loop_(loop) {}
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl() {
    for (const auto& [number, question] : asked_) loop_.timers().cancel(question.patience);
  }

  void resolve(const Address& name, Done done) {
    waiting_.emplace_back(name, std::move(done));
    ask_next();
  }

 private:
  struct Question {
    Done done;
    TimerId patience;
  };

  void ask_next() {
    while (!waiting_.empty() && asked_.size() < questions_at_once) {
      auto [name, done] = std::move(waiting_.front());
      waiting_.pop_front();
      const std::uint64_t number = ++last_question_;
      const auto patience =
          loop_.timers().start(question_patience, [this, number, host = name.host] {
            answer(number, fail(ErrorCode::not_found, "cannot resolve the name '" + host +
                                                          "': the name server does not answer"));
          });
      asked_.emplace(number, Question{.done = std::move(done), .patience = patience});
      // The look-up thread gets only the number of the request. `done` stays with this object, so
      // it is called and destroyed on the loop's thread.
      look_up_aside(name, [mailbox = loop_.lasting_mailbox(), weak = weak_from_this(),
                           number](LookedUp addresses) {
        (void)mailbox->post([weak, number, addresses = std::move(addresses)]() mutable {
          if (const auto self = weak.lock()) self->answer(number, std::move(addresses));
        });
      });
    }
  }

  void answer(std::uint64_t number, LookedUp addresses) {
    auto asked = asked_.extract(number);
    if (asked.empty()) return;  // the look-up has timed out already
    loop_.timers().cancel(asked.mapped().patience);
    ask_next();
    asked.mapped().done(std::move(addresses));  // this may destroy the resolver
  }

  UvLoop& loop_;
  std::uint64_t last_question_ = 0;
  std::map<std::uint64_t, Question> asked_;
  std::deque<std::pair<Address, Done>> waiting_;
};

UvResolver::UvResolver(UvLoop& loop) : loop_(loop) {}
UvResolver::~UvResolver() = default;

void UvResolver::resolve(const Address& name, Done done) {
  if (impl_ == nullptr) impl_ = std::make_shared<Impl>(loop_);
  impl_->resolve(name, std::move(done));
}

}  // namespace coterie
