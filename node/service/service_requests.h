#pragma once

#include <cstdint>
#include <vector>

#include "node/common/alarm.h"
#include "node/common/port.h"
#include "node/coordinator/common/slab.h"
#include "node/service/change_numbers.h"
#include "node/service/client_protocol.h"
#include "node/service/requests.h"

namespace coterie::redis {

/// Implements `Requests` on top of the shard's `Service`. It plays the role of the client SDK for
/// all Redis connections: it gives each change an id, and retries requests when an owner fails.
class ServiceRequests final : public Requests, public service::ClientProtocol {
 public:
  explicit ServiceRequests(const Port::Parts& parts);
  ServiceRequests(const ServiceRequests&) = delete;
  ServiceRequests& operator=(const ServiceRequests&) = delete;
  ~ServiceRequests() override;

  void apply(Call call, Then<wire::ApplyReply> then) override;
  void get(const wire::Get& get, Then<wire::GetReply> then) override;
  void put(const wire::Put& put, Then<wire::PutReply> then) override;
  void scan(const wire::Scan& scan, Then<wire::ScanReply> then) override;

  [[nodiscard]] Result<Bytes> encode(const wire::GetReply& answer) const override;
  [[nodiscard]] Result<Bytes> encode(const wire::PutReply& answer) const override;
  [[nodiscard]] Result<Bytes> encode(const wire::ScanReply& answer) const override;
  [[nodiscard]] Result<Bytes> encode(const wire::ApplyReply& answer) const override;
  [[nodiscard]] Bytes encode(const Error& error) const override;
  [[nodiscard]] Bytes translate(const wire::FrameHeader& header, BytesView body) const override;
  void send(ConnectionId connection, std::uint64_t request_id, Bytes answer) override;
  [[nodiscard]] coordinator::Admission::Connection* load(ConnectionId connection) override;
  [[nodiscard]] std::string_view name() const override { return "redis"; }

 private:
  struct Pending {
    wire::Kind kind = wire::Kind::apply;
    // For an apply, the function call to send. For a get, put or scan, `call.arguments` holds the
    // request frame instead.
    Call call;
    Then<BytesView> then;  // called with the body of the reply frame
    Instant began;
    // The sequence number of a request that changes a register. Owners use it to recognise retries.
    // It is 0 until numbers_ assigns it, and stays 0 for other requests.
    std::uint64_t number = 0;
    unsigned tries = 0;
    bool may_have_run = false;
    TimerId pause;
    coordinator::Admission::Connection load;
    void reset() { *this = {}; }
  };
  struct Arrived {
    std::uint64_t id = 0;
    Bytes frame;
  };

  template <class Answer>
  void start(wire::Kind kind, Call call, Then<Answer> then);
  void try_once(std::uint64_t id);
  void serve(std::uint64_t id, const Pending& pending);
  void deliver();
  void on_error(std::uint64_t id, Error error);
  void finish(std::uint64_t id, const Result<BytesView>& body);

  Port::Parts parts_;
  service::ProtocolId protocol_;
  std::uint64_t client_;  // the client id that this shard uses in its request ids
  std::uint64_t puts_ = 0;
  ChangeNumbers numbers_;
  coordinator::Slab<Pending> pending_;
  // Answers are queued here and delivered by a later event, because their callbacks may send new
  // requests, and the coordinator must not be re-entered while it is answering.
  std::vector<Arrived> arrived_;
  std::size_t arrived_bytes_ = 0;
  Alarm delivery_;
};

}  // namespace coterie::redis
