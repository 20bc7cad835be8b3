#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "tests/sim/faults/nemesis.h"
#include "tests/sim/files/server.h"
#include "tests/sim/nodes/cluster.h"

namespace coterie::sim {

/// One simulation of the file store. Users put, read and delete objects and buckets during faults
/// and changes of owners. Then all faults end. Each visible object must now be readable, and soon
/// the nodes must have exactly the blocks of these objects.
class FileRun {
 public:
  explicit FileRun(std::uint64_t seed);
  FileRun(const FileRun&) = delete;
  FileRun& operator=(const FileRun&) = delete;
  ~FileRun();

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen);
  [[nodiscard]] const FileJournal& journal() const { return files_->journal; }
  [[nodiscard]] std::uint64_t hash() { return cluster_.world().hash(); }

 private:
  [[nodiscard]] Cluster::Settings draw_cluster(std::uint64_t seed);
  [[nodiscard]] std::optional<Violation> play();
  [[nodiscard]] bool create_store();
  void change_owners();
  [[nodiscard]] bool is_at_rest();
  template <class Call>
  [[nodiscard]] s3::Outcome<s3::ReplyTo<Call>> ask(const std::string& bucket, const Call& call);
  [[nodiscard]] std::optional<Violation> read_all();
  [[nodiscard]] std::optional<Violation> check_nothing_left();
  [[nodiscard]] std::optional<s3::Sizes> add_visible_blocks(const std::string& bucket,
                                                            std::set<Bytes>& blocks);
  [[nodiscard]] std::set<Bytes> stored_blocks();

  Random random_;
  Cluster cluster_;
  std::optional<FileWorld> files_;
  History history_;  // only the nemesis uses it
  std::optional<Nemesis> nemesis_;
  FileStore ids_;
};

}  // namespace coterie::sim
