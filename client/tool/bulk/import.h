#pragma once

#include <string>

#include "client/tool/bulk/record_calls.h"
#include "client/tool/bulk/record_flow.h"

namespace coterie::tool {

/// Writes the records of a file to the cluster. If it is unknown whether a write was executed, the
/// import reads the key. If the value is there, the write counts as acknowledged. Otherwise the
/// import writes the record again.
class Import {
 public:
  struct Options {
    std::string bucket = "default";
    /// If true, the import reads each key first, so that its write replaces the existing values. If
    /// false, the writes replace nothing.
    bool overwrite = false;
    RecordFlow::Options flow;
  };

  Import(const Options& options, RecordCalls& calls,
         std::function<Result<std::optional<FileRecord>>()> source, const Clock& clock);

  [[nodiscard]] RecordFlow& flow() { return flow_; }

 private:
  void perform(RecordFlow::Job& job);
  void write(RecordFlow::Job& job);
  void read(RecordFlow::Job& job);
  void on_read(RecordFlow::Job& job, Result<client::GetResult> result);

  Options options_;
  RecordCalls& calls_;
  RecordFlow flow_;
};

/// Reads each key of a file from the cluster, and compares the stored value with the file's value
/// byte for byte.
class Compare {
 public:
  Compare(std::string bucket, const RecordFlow::Options& options, RecordCalls& calls,
          std::function<Result<std::optional<FileRecord>>()> source, const Clock& clock);

  [[nodiscard]] RecordFlow& flow() { return flow_; }

 private:
  void perform(RecordFlow::Job& job);
  void on_read(RecordFlow::Job& job, Result<client::GetResult> result);

  std::string bucket_;
  RecordCalls& calls_;
  RecordFlow flow_;
};

}  // namespace coterie::tool
