#include "node/common/file_jobs.h"

#include <memory>
#include <utility>

#include "base/limits/disk_limits.h"
#include "node/common/identity.h"

namespace coterie {
namespace {

Result<void> data_directory_hangs() {
  return fail(ErrorCode::io, "the disk of this node's data directory hangs; use another node");
}

}  // namespace

void FileJobs::run(Job job, Done done) {
  if (worker_ == nullptr) return done(job(files_));
  if (is_hung_) return done(data_directory_hangs());
  if (running_ >= limits::file_jobs) {
    return done(fail(ErrorCode::overloaded, "too many writes wait for this node's data directory"));
  }
  ++running_;
  waiting_.push_back(std::move(done));
  const auto result = std::make_shared<Result<void>>();
  worker_->submit(
      [&files = files_, work = std::move(job), result]() mutable { *result = work(files); },
      [this, result] { finish(std::move(*result)); });
}

void FileJobs::replace(std::string path, Bytes content, Done done) {
  run([name = std::move(path),
       bytes = std::move(content)](FileSystem& files) { return replace_file(files, name, bytes); },
      std::move(done));
}

void FileJobs::wait(Done done) {
  if (is_idle()) return done({});
  run([](FileSystem&) { return Result<void>(); }, std::move(done));
}

void FileJobs::finish(Result<void> result) {
  --running_;
  quiet_ticks_ = 0;
  if (is_hung_) {
    is_hung_ = running_ > 0;
    return;
  }
  Done done = std::move(waiting_.front());
  waiting_.pop_front();
  done(std::move(result));
}

void FileJobs::tick() {
  if (is_idle() || is_hung_ || ++quiet_ticks_ < limits::file_job_seconds) return;
  is_hung_ = true;
  for (Done& done : std::exchange(waiting_, {})) done(data_directory_hangs());
}

}  // namespace coterie
