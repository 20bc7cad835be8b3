#include "node/process/measurements.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/env/posix/system.h"
#include "base/limits/disk_limits.h"

namespace coterie {

Measurements::Measurements(UvLoop& loop, const Drives& drives)
    : loop_(loop), drives_(drives), disks_(drives.disks()) {
  for (std::size_t disk = 0; disk < disks_.size(); ++disk) {
    add([this, disk] {
      return [this, disk, figures = drives_.measure(disk)] { disks_[disk] = figures; };
    });
  }
  add([this] {
    return [this, use = activity::measure_process(), bytes = coterie::resident_bytes()] {
      process_ = use;
      resident_bytes_ = bytes;
    };
  });
}

void Measurements::add(Measure measure) {
  measure()();
  sources_.push_back(
      {.measure = std::move(measure), .worker = std::make_unique<UvWorker>(loop_, "measure")});
}

void Measurements::refresh(std::move_only_function<void()> done) {
  waiting_.push_back(std::move(done));
  if (served_.empty()) begin_round();
}

void Measurements::begin_round() {
  served_ = std::exchange(waiting_, {});
  awaited_ = 0;
  for (Source& source : sources_) {
    // A source that has missed an earlier round holds up no further one.
    if (std::exchange(source.is_running, true)) continue;
    ++awaited_;
    const auto note = std::make_shared<std::function<void()>>();
    source.worker->submit([measure = source.measure, note] { *note = measure(); },
                          [this, &source, note, round = round_] {
                            source.is_running = false;
                            (*note)();
                            if (round == round_ && --awaited_ == 0) end_round();
                          });
  }
  timer_ = loop_.timers().start(awaited_ == 0 ? Duration{0} : Duration{limits::measure_timeout},
                                [this] { end_round(); });
}

void Measurements::end_round() {
  loop_.timers().cancel(timer_);
  ++round_;
  auto served = std::exchange(served_, {});
  if (!waiting_.empty()) begin_round();
  for (auto& done : served) done();
}

std::filesystem::space_info Measurements::space() const {
  return Drives::space(disks_);
}

std::vector<std::string> Measurements::unused_folders() const {
  std::vector<std::string> out;
  for (const Drives::Figures& disk : disks_)
    std::ranges::copy(disk.unused_folders, std::back_inserter(out));
  return out;
}

}  // namespace coterie
