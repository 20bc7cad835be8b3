#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/files/server.h"
#include "tests/sim/mix/scene.h"

namespace coterie::sim {

/// Users put, read and delete objects and buckets. In the healed cluster, each visible object must
/// be readable, and soon the nodes must have exactly the blocks of these objects.
class FileActivity final : public Activity {
 public:
  explicit FileActivity(Scene& scene);

  void serve(Shard& shard, Timers& timers, Log& log) override;
  void prepare() override;
  void stop() override;
  [[nodiscard]] bool is_idle() const override;
  void judge() override;

 private:
  [[nodiscard]] std::optional<Violation> check_store();
  [[nodiscard]] std::vector<FileServer*> servers_of_members() const;
  template <class Call>
  [[nodiscard]] s3::Outcome<s3::ReplyTo<Call>> ask(const std::string& bucket, const Call& call);
  [[nodiscard]] std::optional<Violation> read_all();
  [[nodiscard]] std::optional<Violation> check_nothing_left();
  [[nodiscard]] std::optional<s3::Sizes> add_visible_blocks(const std::string& bucket,
                                                            std::set<Bytes>& blocks);
  [[nodiscard]] std::set<Bytes> stored_blocks();

  Scene& scene_;
  FileWorld files_;
  FileStore ids_;
};

}  // namespace coterie::sim
