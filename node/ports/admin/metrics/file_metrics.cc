#include "node/ports/admin/metrics/file_metrics.h"

namespace coterie::admin {

void write_files(Page& page, const FileStatus& files) {
  page.head("s3_requests_total", "counter",
            "Answers of the S3 port, by operation and result: good, refused (the request was "
            "wrong) or failed.");
  for (const auto& [operation, answers] : files.answers) {
    for (const auto& [result, count] : {std::pair{"good", answers.good},
                                        {"refused", answers.refused},
                                        {"failed", answers.failed}}) {
      page.line("s3_requests_total", label("operation", operation) + ',' + label("result", result),
                count);
    }
  }
  page.counter("s3_received_bytes_total", "Bytes that S3 clients have sent.", files.received_bytes);
  page.counter("s3_sent_bytes_total", "Bytes sent to S3 clients.", files.sent_bytes);
  page.counter("s3_collected_blocks_total", "Blocks of garbage that this node has erased.",
               files.collected_blocks);
  page.counter("s3_swept_blocks_total", "Blocks without an upload that this node has erased.",
               files.swept_blocks);
  page.gauge("s3_collector_failing", "1 if this node could not collect garbage in its last round.",
             files.trouble.empty() ? 0 : 1);
  const auto each_bucket = [&](std::string_view name, const std::string& help,
                               std::uint64_t FileStatus::Bucket::*size) {
    page.head(name, "gauge", help + " One node reports each S3 bucket.");
    if (files.buckets == nullptr) return;
    for (const FileStatus::Bucket& bucket : *files.buckets) {
      if (bucket.is_tended_here) page.line(name, label("bucket", bucket.name), bucket.*size);
    }
  };
  each_bucket("s3_objects", "Number of objects.", &FileStatus::Bucket::objects);
  each_bucket("s3_object_bytes", "Size of one copy of the objects.", &FileStatus::Bucket::bytes);
  each_bucket("s3_unfinished_bytes", "Size of the parts of unfinished multipart uploads.",
              &FileStatus::Bucket::unfinished_bytes);
  each_bucket("s3_old_versions", "Number of old versions and delete markers.",
              &FileStatus::Bucket::old_versions);
  each_bucket("s3_old_bytes", "Size of one copy of the old versions.",
              &FileStatus::Bucket::old_bytes);
  each_bucket("s3_max_bytes", "The size limit, or 0 if there is none.",
              &FileStatus::Bucket::max_bytes);
  each_bucket("s3_garbage_bytes", "Size of the blocks that wait to be erased.",
              &FileStatus::Bucket::garbage_bytes);
}

}  // namespace coterie::admin
