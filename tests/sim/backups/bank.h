#pragma once

#include <map>
#include <string>
#include <vector>

#include "tests/sim/mix/scene.h"
#include "tests/sim/nodes/sdk_host.h"

namespace coterie::sim {

inline constexpr const char* bank_bucket = "bank";
inline constexpr const char* receipt_bucket = "receipts";

/// The values of both buckets, by partition key and sort key.
using BankRecords = std::map<Bytes, std::map<Bytes, Bytes>>;

/// Tellers that move money between accounts in transactions, and write receipts to an eventual
/// bucket. Each write leaves a record with its number, so a backup shows which writes it has.
class Bank {
 public:
  explicit Bank(Scene& scene);

  void start();
  void stop() { is_stopped_ = true; }
  [[nodiscard]] bool is_idle() const { return host_.core.pending() == 0; }
  [[nodiscard]] client::ClientCore& core() { return host_.core; }
  /// The tellers work without a pause for this time.
  void hurry(Duration time) { hurried_until_ = scene_.now() + time; }

  /// Returns why the records are not those of one moment between `from` and `to`, or "".
  [[nodiscard]] std::string judge(const BankRecords& records, Instant from, Instant to) const;

 private:
  struct Write {
    std::map<Bytes, std::int64_t> amounts;  // by partition key
    Instant began;
    Instant acknowledged = Instant::max();
  };

  void work();

  Scene& scene_;
  Random random_;
  SdkHost host_;
  std::vector<Write> writes_;
  Instant hurried_until_;
  bool is_stopped_ = false;
};

}  // namespace coterie::sim
