#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "node/index/finder.h"
#include "node/index/term_reader.h"
#include "node/peers/connections.h"
#include "node/service/local_client.h"
#include "node/service/service.h"
#include "node/shard/queries/gatherer.h"

namespace coterie::index {
class Query;
}

namespace coterie::queries {

/// Coordinates the queries of one shard's clients. Each round of a query gathers entries from the
/// owners, and then gets the records that they name (index::Query). In a linearizable bucket, a
/// page first gathers marks, and reads those registers. Used by one thread.
class Queries final : public index::Finder {
 public:
  struct Parts {
    Gatherer::Parts gatherer;
    service::Service& service;
    Connections& connections;
    std::unique_ptr<service::LocalClient> requests;
  };

  explicit Queries(Parts parts);
  Queries(const Queries&) = delete;
  Queries& operator=(const Queries&) = delete;
  ~Queries() override;

  void set_view(std::shared_ptr<const RingView> view);
  void find(const wire::Find& find, Duration timeout, Then then) override;
  /// Serves a wire::Find of a native client.
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);
  [[nodiscard]] bool is_idle() const { return running_.empty(); }

 private:
  struct Running;

  [[nodiscard]] Result<index::Query> admit(const wire::Find& find);
  void gather(std::uint64_t id);
  void on_gathered(std::uint64_t id, Result<index::Candidates> candidates,
                   const Gatherer::Answered& answered);
  [[nodiscard]] bool meets_floors(Running& running, const Gatherer::Answered& answered);
  void get_records(std::uint64_t id);
  void get_record(std::uint64_t id, Running& running, std::size_t place);
  void on_record(std::uint64_t id, std::size_t place, const Result<wire::GetReply>& reply);
  void time_out(std::uint64_t id);
  TimerId after(Duration pause, std::uint64_t id, void (Queries::*step)(std::uint64_t));
  /// Ends a query. If it has made progress, the client gets that instead of the error.
  void finish(std::uint64_t id, std::optional<Error> error = std::nullopt);

  const Clock& clock_;
  Timers& timers_;
  service::Service& service_;
  Connections& connections_;
  std::unique_ptr<service::LocalClient> requests_;
  Gatherer gatherer_;
  std::shared_ptr<const Epoch> epoch_;
  bool finds_null_ = false;  // true if all members have entries for null
  index::TermReader reader_;
  std::map<std::uint64_t, std::unique_ptr<Running>> running_;
  std::uint64_t last_id_ = 0;
  Lifeline lifeline_;
};

}  // namespace coterie::queries
