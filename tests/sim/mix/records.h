#pragma once

#include "tests/sim/mix/activity.h"
#include "tests/sim/mix/scene.h"
#include "tests/sim/register_clients.h"
#include "tests/sim/workload.h"

namespace coterie::sim {

/// Runs the Workload. Each read must see the writes that its quorum promises.
class RecordActivity final : public Activity {
 public:
  explicit RecordActivity(Scene& scene);

  void start() override { workload_.start(); }
  void stop() override { workload_.stop(); }
  [[nodiscard]] bool is_idle() const override { return workload_.is_idle(); }
  void judge() override;

  /// Sends one request, and waits for its outcome.
  [[nodiscard]] Operation ask(OperationKind kind, KeyIndex key, const SimNode& node);
  /// Returns true if a node has refused the request at random (Cluster::Settings::brakes).
  [[nodiscard]] bool has_met_brake(const Operation& operation) const {
    return scene_.recipe.cluster.brakes && operation.error.contains("short of memory");
  }
  [[nodiscard]] const Workload& workload() const { return workload_; }

 private:
  Scene& scene_;
  Workload workload_;
};

/// Runs the RegisterClients. Their calls must be linearizable, and their transactions serializable.
class RegisterActivity final : public Activity {
 public:
  explicit RegisterActivity(Scene& scene)
      : scene_(scene), clients_(scene.cluster, scene.random.fork()) {}

  void start() override;
  void stop() override;
  [[nodiscard]] bool is_idle() const override { return clients_.is_idle(); }
  void judge() override;

 private:
  void renew_keys_later();

  Scene& scene_;
  RegisterClients clients_;
  bool is_stopped_ = false;
};

}  // namespace coterie::sim
