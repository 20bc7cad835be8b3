#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/env/alarm.h"
#include "base/random.h"
#include "node/ports/s3/store/download.h"
#include "node/ports/s3/store/upload.h"
#include "tests/sim/files/journal.h"

namespace coterie::sim {

inline constexpr std::array file_buckets = {"lasting", "fleeting"};  ///< users delete the second
inline constexpr std::array file_names = {"a", "b", "c"};

/// Does one operation on files at a time, with the same calls as the handlers of the S3 port. The
/// MD5 of an object is replaced by its version in decimal digits.
class FileUser {
 public:
  FileUser(const s3::StoreParts& parts, FileJournal& journal, Random random);

  [[nodiscard]] bool is_idle() const { return !bucket_; }
  /// Begins a random operation. Call this and read() only while is_idle() is true.
  void do_something(FileStore ids);
  void read(FileStore ids, const std::string& bucket, const std::string& name);

 private:
  using Version = FileJournal::Version;

  template <class Call, class Then>
  void call(const Call& call, Then then);
  [[nodiscard]] std::string path() const { return bucket_->name() + "/" + name_; }
  [[nodiscard]] s3::TransferHooks hooks(std::function<void()> on_progress,
                                        std::function<void(const s3::Failure&)> on_failure);
  void finish(const std::string& event);

  void put();
  void put_multipart();
  void store(const s3::Conditions& conditions, const s3::UploadId& multipart,
             std::function<void()> on_stored);
  void feed();
  void end_write(const s3::Failure* failure);
  void get(std::optional<s3::Range> range);
  void download(s3::Found found);
  void explain_missing_block();
  void list();
  void remove();
  void delete_bucket();
  void configure();
  void prune();

  const s3::StoreParts& parts_;
  FileJournal& journal_;
  Random random_;
  std::map<std::string, Version> last_seen_;  // by path

  // The current operation.
  std::optional<s3::BucketClient> bucket_;
  std::string name_;
  Instant begin_;
  Version version_ = FileJournal::absent;
  std::optional<Version> replaced_;
  Bytes rest_;  // the bytes that are still to be written, or to be received
  std::function<void()> on_stored_;
  std::unique_ptr<s3::Upload> upload_;
  std::unique_ptr<s3::Download> download_;
  Alarm feeding_;
  Lifeline lifeline_;
};

}  // namespace coterie::sim
