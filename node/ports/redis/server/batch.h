#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/merging/set_fold.h"
#include "node/ports/redis/server/routing.h"

namespace coterie::redis {

/// Executes a pipeline of data commands from one client. The commands of a *lane* run in order, and
/// as many as possible are sent in one request. Normally all commands form one lane, and a request
/// is a transaction over their keys; in a merging database, a request has one key. If commands may
/// overtake each other, each partition key has a lane, and the lanes run concurrently. The answers
/// are returned in the order of the commands.
class Batch : public std::enable_shared_from_this<Batch> {
 public:
  /// `on_progress` tells the caller to call advance() again, because there are answers to output or
  /// requests to send. It is always called asynchronously, from the event loop.
  /// If the shard has little memory, the batch first reads only `proven` keys; see proven_keys().
  Batch(Context& context, const Database& database, Version version, std::size_t proven,
        std::move_only_function<void()> on_progress)
      : context_(context),
        database_(database),
        version_(version),
        on_progress_(std::move(on_progress)),
        is_ordered_((database.may_spread || database.is_merging) &&
                    context.config.redis.ordered_pipelines),
        has_little_memory_(context.memory.redis_bytes < limits::redis_shard_bytes),
        proven_keys_(proven),
        fitting_keys_(has_little_memory_ ? proven : limits::redis_batch_commands) {
    constexpr std::size_t usual_commands = 16;
    keys_.reserve(usual_commands);
    parts_.reserve(usual_commands);
    commands_.reserve(usual_commands * 32);
  }

  /// Returns false if the command must wait for the end of this batch.
  [[nodiscard]] bool can_take(const Command& command, Words words) const;
  [[nodiscard]] const Database& database() const { return database_; }
  /// Adds a copy of the command to the batch. Call this only before the first advance().
  void add(const Command& command, Words words);
  /// Adds a command that is answered with this error.
  void add_refused(BytesView error);
  [[nodiscard]] bool is_full() const;

  /// Appends finished answers to `out` in the order of the commands, and sends further requests.
  /// Returns true once all commands are answered.
  [[nodiscard]] bool advance(Bytes& out);
  /// Returns true if a write has failed at the owners, or was held back behind such a failure.
  [[nodiscard]] bool has_failed_write() const;
  /// Returns the reply of the first command that has failed at the owners.
  [[nodiscard]] BytesView failure() const { return failure_; }
  [[nodiscard]] std::size_t held_bytes() const;
  /// Returns how many keys have fitted into one reply on this connection.
  [[nodiscard]] std::size_t proven_keys() const;

 private:
  static constexpr std::size_t none = SIZE_MAX;

  /// A whole command or, if the command was split by key, the piece for one key.
  struct Part {
    std::size_t at = 0;  // where this Part's encoded command starts in commands_
    std::size_t size = 0;
    std::size_t key_at = 0;  // where the partition keys of this Part start in keys_
    std::size_t key_count = 1;
    std::size_t next = none;  // the index of the next Part of the same Lane
    std::size_t shares = 1;   // how many parts the command was split into
    Split split = Split::never;
    bool only_reads = true;
    bool may_find_keys = false;
    Bytes reply = {};  // the reply in RESP; empty until it has arrived
  };
  struct Lane {
    std::size_t first = none;  // the index of this Lane's first unanswered Part
    std::size_t last = none;
    std::size_t sent = 0;  // the number of this Lane's Parts in the request in flight
    // The number of tags in that request, if each of its commands has only one. Otherwise 0.
    std::size_t width = 0;
    std::size_t most = none;  // how many commands one request may carry at most
    // The hash of the best home of the request in flight, if it runs at another home. Otherwise 0.
    std::uint64_t spared_home = 0;
  };

  [[nodiscard]] bool runs_alone(const Command& command) const;
  void add_fold(Words words, Part part);
  [[nodiscard]] BytesView text_of(std::size_t part) const {
    return BytesView(commands_).substr(parts_[part].at, parts_[part].size);
  }
  [[nodiscard]] Part make_part(Words words, Part part);
  [[nodiscard]] std::vector<Part> split(const Command& command, Words words);
  [[nodiscard]] bool split_first(Lane& lane);
  void form_lanes();
  void make_ready(Lane& lane);
  [[nodiscard]] bool is_in_reach(const Part& part) const;
  [[nodiscard]] bool was_held_up(const Lane& lane) const;
  void give_up(const Lane& lane, BytesView reply);
  void isolate_first(Lane& lane, service::LocalClient::Call& call);
  [[nodiscard]] std::size_t most_in_flight() const;
  void send(Lane& lane);
  void send_merging(Lane& lane);
  void send_fold(Lane& lane);
  void refuse_ready_lanes();
  void on_answer(Lane& lane, const Result<Answer>& answer);
  void note_replies(const Lane& lane, std::size_t replies, std::size_t bytes);
  void answer_first(Lane& lane, BytesView reply);
  void end_request(Lane& lane);
  static void merge(std::span<const Part> parts, Bytes& out);

  Context& context_;
  Database database_;
  Version version_;
  std::move_only_function<void()> on_progress_;
  bool is_ordered_;
  bool is_closed_ = false;  // true if no command may follow the last one in this batch
  bool has_little_memory_;
  std::size_t proven_keys_;
  // How many keys fit into one reply, judging by the last one. An owner reads all keys of a
  // request, but stops answering when its reply is full. So further keys would be read in vain.
  std::size_t fitting_keys_;
  std::vector<Bytes> keys_;
  Bytes commands_;  // the encoded commands of all Parts, one after the other
  std::vector<Part> parts_;
  std::unique_ptr<SetFold> fold_;  // if not null, the batch sends requests for this command alone
  std::map<Bytes, Lane> lanes_;
  // The lanes that are waiting to send a request. This is a heap, with the
  // lane of the oldest unanswered command on top.
  std::vector<Lane*> ready_;
  std::size_t in_flight_ = 0;
  std::size_t answered_ = 0;  // the number of Parts at the start of parts_ that have their reply
  std::size_t written_ = 0;   // the first part whose answer advance() has not output yet
  std::size_t reply_bytes_ = 0;
  std::size_t given_up_at_ = none;  // the first Part that has failed despite its retries
  Bytes failure_;                   // its reply
};

}  // namespace coterie::redis
