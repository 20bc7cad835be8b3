#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/env/frame_reader.h"
#include "base/env/names.h"
#include "base/env/uv/uv_resolver.h"
#include "base/env/uv/uv_stream.h"
#include "base/env/uv/uv_transport.h"

// Only uv_transport.cc and uv_connection.cc use this header.
namespace coterie::uv {

class Connection;

/// Opens and owns all connections of one UvTransport, and finds them by id.
class Connections {
 public:
  Connections(UvLoop& loop, TransportHandler& handler, const UvTransport::Options& options);
  ~Connections();

  ConnectionId dial(const Address& to, const wire::Hello& ours);
  Result<ConnectionId> adopt(GreetedSocket socket, const wire::Hello& ours);
  [[nodiscard]] Connection* find(ConnectionId id) const;
  [[nodiscard]] std::size_t size() const { return slots_.size() - free_.size(); }
  bool send(ConnectionId id, Bytes&& frame);
  void close(ConnectionId id);

  TransportCounters counters_;

 private:
  friend class Connection;

  /// How many low bits of a ConnectionId hold the connection's index in slots_. The other bits are
  /// a serial number. The index lets send() find the connection without a search.
  static constexpr unsigned slot_bits = 24;

  std::shared_ptr<Connection> add();
  /// Takes the connection out of this collection and returns it. Returns null if the id is unknown.
  std::shared_ptr<Connection> remove(ConnectionId id);
  void flush();
  std::span<char> scratch() {
    // The caller is about to read from a socket, so the loop counts as busy from here on.
    loop_.note_event();
    return {scratch_->data(), scratch_->size()};
  }

  UvLoop& loop_;
  TransportHandler& handler_;
  UvTransport::Options options_;
  UvResolver resolver_;
  Names names_;
  UvLoop::HookId hook_;
  std::uint64_t last_serial_ = 0;
  std::vector<std::shared_ptr<Connection>> slots_;
  std::vector<std::size_t> free_;  // indexes of the unused entries of slots_
  std::vector<ConnectionId> dirty_;
  struct alignas(8) Scratch : std::array<char, std::size_t{256} << 10> {};
  std::unique_ptr<Scratch> scratch_ = std::make_unique_for_overwrite<Scratch>();
};

/// One connection, from dial() or adopt() until it closes. A closed connection never accesses its
/// transport, because the transport may already have been destroyed.
class Connection final : public StreamEvents, public std::enable_shared_from_this<Connection> {
 public:
  Connection(Connections& transport, ConnectionId id)
      : transport_(transport), id_(id), reader_(transport.options_.frame_bytes) {}

  [[nodiscard]] ConnectionId id() const { return id_; }
  void dial(const Address& to, const wire::Hello& ours);
  Result<void> adopt(GreetedSocket socket, const wire::Hello& ours);
  bool send(Bytes&& frame);
  void flush();
  void pause(bool paused);
  void close();
  [[nodiscard]] std::size_t queued_bytes() const { return waiting_bytes_ + leaving_bytes_; }
  [[nodiscard]] std::size_t arriving_bytes() const { return reader_.pending().size(); }
  [[nodiscard]] Remote remote() const;
  void limit_frames(std::size_t bytes) { reader_.set_limit(bytes); }

  void on_connected(int status) override;
  std::span<char> read_space() override { return reader_.space(transport_.scratch()); }
  void on_read(std::ptrdiff_t size) override;
  void on_written(int status) override;

 private:
  enum class State : std::uint8_t { connecting, greeting, open, closed };

  [[nodiscard]] bool crosses_cut() const;
  [[nodiscard]] Error cut_error() const;
  void connect_next(const Error& last);
  void try_next_later();
  void greet();
  void opened(const wire::Hello& theirs);
  void hand_out();
  /// Handles a frame. Returns false if the connection has ended.
  bool take(const FrameReader::Frame& frame);
  void take_hello(const FrameReader::Frame& frame);
  void mark_dirty();
  void fail(const Error& why);
  void later(std::move_only_function<void()> call);
  void limit(Duration time, const std::string& what);

  Connections& transport_;
  const ConnectionId id_;
  State state_ = State::connecting;
  Stream* stream_ = nullptr;
  FrameReader reader_;
  TimerId timer_;
  TimerId next_timer_;   // triggers an attempt to connect to the host's next address
  Duration patience_{};  // the connect timeout for each address that a host name resolves to
  bool was_dialled_ = false;
  bool is_paused_ = false;
  bool is_dirty_ = false;
  [[nodiscard]] std::size_t unsent_bytes() const {
    return waiting_bytes_ + (stream_ == nullptr ? 0 : stream_->unsent_bytes());
  }
  void append(Bytes&& frame);
  void recycle();

  /// The frames waiting to be sent, in order. Consecutive small frames share one buffer.
  std::vector<Bytes> waiting_;
  // True if small frames may still be added to the last buffer of waiting_.
  bool is_last_shared_ = false;
  std::size_t waiting_frames_ = 0;
  std::size_t waiting_bytes_ = 0;
  // the total size of the frames that are still being written to the socket
  std::size_t leaving_bytes_ = 0;
  // The size of the last frame above limits::frame_bytes, until the queue is empty. One such frame
  // does not count towards the queue's limit, because it alone could fill the queue.
  std::size_t large_bytes_ = 0;
  Bytes spare_;                   // an empty buffer, kept so that its memory can be used again
  Bytes hello_;                   // this side's encoded hello, until it is sent
  std::vector<Address> untried_;  // addresses that dial() has not tried; the last one is next
  OwnedHello theirs_;             // the other side's hello, if the socket came from a listener
  Address other_;                 // the address that was dialled, or from which the connection came
  std::string name_;              // describes the other side in error messages
};

}  // namespace coterie::uv
