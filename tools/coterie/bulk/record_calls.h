#pragma once

#include <chrono>
#include <string>
#include <utility>

#include "client/callback.h"
#include "client/client.h"
#include "client/requests.h"

namespace coterie::tool {

/// The requests that the `import` and `compare` commands send to the cluster. This is an interface
/// so that the commands can be tested without a cluster.
class RecordCalls {
 public:
  virtual ~RecordCalls() = default;
  /// With `asks_all`, every owner must answer.
  virtual void get(client::Key key, bool asks_all, client::Callback<client::GetResult> done) = 0;
  /// Sends a put or a delete. `time_to_live` says how long the value lives; zero means the bucket's
  /// default.
  virtual void write(client::Write write, std::chrono::milliseconds time_to_live,
                     client::Callback<client::PutResult> done) = 0;
  /// Returns true if a write replaces the key's last write whose outcome is unknown.
  [[nodiscard]] virtual bool replaces_in_doubt() const = 0;
  /// Returns true if that write has no second effect when it is sent again unchanged.
  [[nodiscard]] virtual bool repeats_in_doubt(const std::string& bucket) const = 0;
  [[nodiscard]] virtual bool is_merging(const std::string& bucket) const = 0;
};

class ClientCalls final : public RecordCalls {
 public:
  ClientCalls(client::Client& client, client::GetOptions get, client::PutOptions put)
      : client_(client), get_(std::move(get)), put_(std::move(put)) {}
  void get(client::Key key, bool asks_all, client::Callback<client::GetResult> done) override {
    client_.get(std::move(key), asks_all ? client::GetOptions{.r = {client::Quorum::all}} : get_,
                std::move(done));
  }
  void write(client::Write write, std::chrono::milliseconds time_to_live,
             client::Callback<client::PutResult> done) override {
    client::PutOptions put = put_;
    put.time_to_live = time_to_live;
    put.replaces_in_doubt = is_repeatable(write);
    client_.write(std::move(write), put, std::move(done));
  }
  [[nodiscard]] bool replaces_in_doubt() const override { return client_.can_replace_in_doubt(); }
  [[nodiscard]] bool repeats_in_doubt(const std::string& bucket) const override {
    return client_.can_repeat_in_doubt() || client_.is_linearizable(bucket);
  }
  [[nodiscard]] bool is_merging(const std::string& bucket) const override {
    return client_.is_merging(bucket);
  }

 private:
  static bool is_repeatable(const client::Write& write) {
    if (!write.is_change) return true;
    const auto change = merging::decode_change(write.value);
    return change && merging::is_repeatable(*change);
  }

  client::Client& client_;
  client::GetOptions get_;
  client::PutOptions put_;
};

}  // namespace coterie::tool
