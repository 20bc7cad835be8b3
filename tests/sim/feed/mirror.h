#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/feed/reader.h"
#include "tests/sim/feed/writers.h"
#include "tests/sim/oracles/oracles.h"

namespace coterie::sim {

/// The values of each record, as text that also has their expiry.
using Contents = std::map<RecordName, std::set<Bytes>>;

/// A program that applies the events of a feed to its copy of the bucket. It saves its cursor only
/// now and then, so it gets events again after a kill.
class Mirror {
 public:
  Mirror(Scene& scene, client::FeedOptions options, Tally& tally)
      : cluster_(scene.cluster),
        site_(scene.lasting_site()),
        options_(std::move(options)),
        random_(scene.random.fork()),
        tally_(tally) {}

  /// When the reader has caught up, it must have the records in `acknowledged`.
  void start(std::vector<RecordName> acknowledged);
  void kill() { process_.reset(); }
  /// Makes the program wait this much longer after each page that tells of trouble.
  void pause_in_trouble(Duration pause) { trouble_pause_ = pause; }
  [[nodiscard]] bool is_running() const { return process_ != nullptr; }
  [[nodiscard]] bool is_caught_up() const { return is_caught_up_; }

  [[nodiscard]] const std::string& bucket() const { return options_.bucket; }
  [[nodiscard]] Contents contents() const;
  [[nodiscard]] const std::vector<std::string>& gaps() const { return gaps_; }
  /// Tells of an event that went back in time, or of a write that came late. Both are faults unless
  /// the cluster has lost data.
  [[nodiscard]] const std::optional<Violation>& disorder() const { return disorder_; }

 private:
  struct Process {
    Process(Cluster& cluster, Random random, const std::string& site)
        : host(cluster, 1, random, site) {}

    SdkHost host;
    std::optional<client::feed::Reader> reader;
  };
  struct Row {
    std::set<Bytes> values;
    std::uint64_t pass = 0;
  };

  void open();
  void read();
  void take(const client::FeedPage& page);
  void take_record(const client::FeedEvent& event, std::uint64_t pass);
  void check_acknowledged();

  Cluster& cluster_;
  std::string site_;
  client::FeedOptions options_;
  Random random_;
  Tally& tally_;
  std::map<RecordName, Row> rows_;
  std::set<Bytes> replaced_;  // values that an event of this pass has taken away
  std::uint64_t pass_ = 0;
  Duration trouble_pause_{};
  std::vector<RecordName> acknowledged_;
  bool is_caught_up_ = false;
  std::vector<std::string> gaps_;
  std::optional<Violation> disorder_;
  std::unique_ptr<Process> process_;
};

}  // namespace coterie::sim
