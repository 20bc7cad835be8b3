#include "node/shard/copies/copy_tender.h"

#include "base/limits.h"

namespace coterie {

namespace {

using namespace std::chrono_literals;

constexpr auto dropping_pause = 50ms;
constexpr auto refused_pause = 1s;

}  // namespace

CopyTender::CopyTender(const Walker::Parts& parts, HeldCopies& copies)
    : copies_(copies),
      walker_(parts, [this] { walker_.read_ahead(copies_.wanted_by_tend(), [this] { step(); }); }) {
  copies_.set_work_handler([this] { walker_.wake_after(limits::copy_tend_pause); });
}

void CopyTender::step() {
  switch (copies_.tend()) {
    case HeldCopies::Tended::all:
      return;
    case HeldCopies::Tended::more:
      return walker_.wake_after(limits::copy_tend_pause);
    case HeldCopies::Tended::waiting:
      return walker_.wake_after(dropping_pause);
    case HeldCopies::Tended::refused:
      return walker_.wake_after(refused_pause);
  }
}

}  // namespace coterie
