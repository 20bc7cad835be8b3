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
#include "base/env/uv_resolver.h"
#include "base/env/uv_stream.h"
#include "base/env/uv_transport.h"

// Only uv_transport.cc and uv_connection.cc use this header.
namespace coterie::uv {

class Connection;

/// The implementation of UvTransport.
class Connections {
 public:
  Connections(UvLoop& loop, TransportHandler& handler, const UvTransport::Options& options);
  ~Connections();

  ConnectionId dial(const Address& to, const wire::Hello& ours);
  Result<ConnectionId> adopt(GreetedSocket socket, const wire::Hello& ours);
  [[nodiscard]] Connection* find(ConnectionId id) const;
  [[nodiscard]] std::size_t size() const { return slots_.size() - free_.size(); }
  bool send(ConnectionId id, Bytes frame);
  void close(ConnectionId id);

  TransportCounters counters_;

 private:
  friend class Connection;

  /// An id consists of a serial number and, in its low bits, an index in slots_. So send() finds
  /// the connection without a search.
  static constexpr unsigned slot_bits = 24;

  std::shared_ptr<Connection> add();
  /// Returns null if the connection is gone.
  std::shared_ptr<Connection> remove(ConnectionId id);
  void flush();
  std::span<char> scratch() {
    loop_.note_event();  // the caller reads from a socket next, so the turn's work begins here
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

/// One connection, from dial() or adopt() to its end. Once it is closed it does not touch its
/// transport any more, because the transport may be destroyed first.
class Connection final : public StreamEvents, public std::enable_shared_from_this<Connection> {
 public:
  Connection(Connections& transport, ConnectionId id)
      : transport_(transport), id_(id), reader_(transport.options_.frame_bytes) {}

  [[nodiscard]] ConnectionId id() const { return id_; }
  void dial(const Address& to, const wire::Hello& ours);
  Result<void> adopt(GreetedSocket socket, const wire::Hello& ours);
  bool send(Bytes frame);
  void flush();
  void pause(bool paused);
  void close();
  [[nodiscard]] std::size_t queued_bytes() const { return waiting_bytes_ + leaving_bytes_; }
  [[nodiscard]] Remote remote() const;
  void limit_frames(std::size_t bytes) { reader_.set_limit(bytes); }

  void on_connected(int status) override;
  std::span<char> read_space() override { return reader_.space(transport_.scratch()); }
  void on_read(std::ptrdiff_t size) override;
  void on_written(int status) override;

 private:
  enum class State : std::uint8_t { connecting, greeting, open, closed };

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
  TimerId next_timer_;   // when it fires, the next address of the name is tried
  Duration patience_{};  // how long to wait for each address of a name
  bool was_dialled_ = false;
  bool is_paused_ = false;
  bool is_dirty_ = false;
  [[nodiscard]] std::size_t unsent_bytes() const {
    return waiting_bytes_ + (stream_ == nullptr ? 0 : stream_->unsent_bytes());
  }
  void append(Bytes frame);
  void recycle();

  /// Frames in the order in which they are sent. Small frames in a row share one buffer.
  std::vector<Bytes> waiting_;
  // True if small frames may still be added to the last buffer of waiting_.
  bool is_last_shared_ = false;
  std::size_t waiting_frames_ = 0;
  std::size_t waiting_bytes_ = 0;
  std::size_t leaving_bytes_ = 0;  // size of the frames that the stream is still writing
  Bytes spare_;                    // an empty buffer, kept so that its memory can be used again
  Bytes hello_;                    // this side's encoded hello, until it is sent
  std::vector<Address> untried_;   // addresses that dial() has not tried; the last one is next
  OwnedHello theirs_;              // the other side's hello, if the socket came from a listener
  Address other_;     // the address that was dialled, or from which the connection came
  std::string name_;  // describes the other side in error messages
};

}  // namespace coterie::uv
