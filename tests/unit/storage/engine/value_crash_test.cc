#include <doctest/doctest.h>

#include <map>
#include <vector>

#include "tests/unit/storage/rig.h"

namespace coterie {
namespace {

/// Writes large values, runs the store's work in a random order, and crashes at any step.
class ValueTrial {
 public:
  explicit ValueTrial(std::uint64_t seed) : random_(seed), changes_keys_(seed % 3 == 0) {
    rig_.disk.set_simple(seed % 7 == 0);
    rig_.options.overlay_age = std::chrono::seconds(2);
    if (seed % 2 == 0) rig_.use_runs(20'000);
    open();
  }

  void step() {
    const std::uint64_t draw = random_.below(200);
    if (draw < 50) return write();
    if (draw < 90) return (void)(rig_.commit.run(), rig_.commit.tell());
    if (draw < 130) return (void)rig_.checkpoint.run();
    if (draw < 170) return (void)rig_.checkpoint.tell();
    if (draw < 199) return rig_.timers.advance(std::chrono::milliseconds(random_.below(200)));
    crash();
  }

  void finish() {
    crash();
    for (const auto& [number, versions] : history_) rig_.erase(number);
    for (std::uint64_t n = 0; n < 150; ++n) rig_.put_synced(1000, n + 1, noise(n, 2000));
    rig_.rest();
    CHECK(rig_.disk.used_bytes(rig_.options.values_directory) == 0);
    CHECK(rig_.store->status().encryption != Encryption::converting);
  }

 private:
  struct Version {
    LogPosition position;
    std::string value;
  };

  void open() {
    auto& keys = rig_.options.encryption.keys;
    if (changes_keys_ && random_.chance(0.4)) {
      keys.insert(keys.begin(), {static_cast<unsigned char>(keys.size() + 1)});
    }
    rig_.open_for_values();
    const auto method = static_cast<Compression>(random_.below(3));
    rig_.store->set_packing({.compression_of = [method](Space, BytesView) { return method; }});
  }

  void write() {
    const std::uint64_t number = random_.below(60);
    auto& versions = history_[number];
    if (versions.empty()) versions.push_back({.position = {}, .value = "absent"});
    CHECK(value_at(*rig_.store, number) == versions.back().value);
    if (random_.chance(0.2)) return versions.push_back({rig_.erase(number), "absent"});
    std::string value = noise(random_.next(), random_.below(25'000));
    value.append(random_.below(8000), 'z');
    versions.push_back({rig_.put(number, ++version_, value), value});
    rig_.store->request_sync();
  }

  void crash() {
    const LogPosition synced = rig_.store->synced();
    if (random_.chance(0.3)) {
      rig_.kill();
    } else {
      rig_.lose_power(random_, random_.chance(0.5) ? 0 : 0.5);
    }
    open();
    CHECK(rig_.store->status().damaged.empty());
    const LogPosition last = rig_.store->last();
    REQUIRE(last >= synced);
    for (auto& [number, versions] : history_) {
      while (versions.back().position > last) versions.pop_back();
      versions.erase(versions.begin(), versions.end() - 1);
      REQUIRE((value_at(*rig_.store, number) == versions.back().value));
    }
    check_trees(*rig_.store);
  }

  Rig rig_;
  Random random_;
  const bool changes_keys_;
  std::uint64_t version_ = 0;
  std::map<std::uint64_t, std::vector<Version>> history_;
};

TEST_CASE("large values survive a crash at any step, and leave no file behind") {
  for (std::uint64_t seed = 1; seed <= 14; ++seed) {
    CAPTURE(seed);
    ValueTrial trial(seed);
    for (int step = 0; step < 3000; ++step) trial.step();
    trial.finish();
  }
}

}  // namespace
}  // namespace coterie
