#include "node/shard/copies/copy_tender.h"

#include <utility>
#include <vector>

#include "base/limits.h"

namespace coterie {

namespace {

using namespace std::chrono_literals;

constexpr auto yield_pause = 50ms;
constexpr auto refused_pause = 1s;

}  // namespace

CopyTender::CopyTender(const Walker::Parts& parts, HeldCopies& copies,
                       std::function<bool()> should_yield)
    : copies_(copies),
      should_yield_(std::move(should_yield)),
      walker_(parts, [this] { on_wake(); }) {
  copies_.set_work_handler([this] { walker_.wake_after(limits::copy_tend_pause); });
}

void CopyTender::on_wake() {
  // A step that reads nothing costs little, and a change of owners may wait for it.
  std::vector<Wanted> pages = copies_.wanted_by_tend();
  if (!pages.empty() && should_yield_()) return walker_.wake_after(yield_pause);
  walker_.read_ahead(std::move(pages), [this] { step(); });
}

void CopyTender::step() {
  switch (copies_.tend()) {
    case HeldCopies::Tended::all:
      return;
    case HeldCopies::Tended::more:
      return walker_.wake_after(limits::copy_tend_pause);
    case HeldCopies::Tended::waiting:
      return walker_.wake_after(yield_pause);
    case HeldCopies::Tended::refused:
      return walker_.wake_after(refused_pause);
  }
}

}  // namespace coterie
