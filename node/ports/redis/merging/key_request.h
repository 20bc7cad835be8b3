#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/wire/merging.h"
#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/merging/reads.h"
#include "node/ports/redis/merging/writes.h"

namespace coterie::redis {

/// Returns an error if an eventual bucket cannot hold this key.
[[nodiscard]] std::optional<Bytes> refusal_of_key(BytesView key);

/// Runs commands on one key. If they only read, one get serves them. Otherwise they become one
/// change, in which each command is a step, so one that fails does not stop the others.
class KeyRequest {
 public:
  /// `commands` were encoded by append_command(). Of `request`, only the version, the seed and
  /// is_transaction count.
  KeyRequest(const Request& request, Bytes commands, WallTime now);
  KeyRequest(const KeyRequest&) = delete;
  KeyRequest& operator=(const KeyRequest&) = delete;

  /// Returns an empty key if no command needs data. Then call answer_value() without a value.
  [[nodiscard]] BytesView key() const { return key_; }
  [[nodiscard]] bool writes() const { return writes_; }
  [[nodiscard]] const merging::Change& change() const { return change_; }

  // Call one of these functions once. The answer points into this object.

  /// Outside of a transaction, this may answer only the first commands.
  [[nodiscard]] Answer answer_value(const std::optional<wire::SiblingView>& value, WallTime now);
  /// Errors: unknown_outcome, if the outcomes do not fit the change.
  [[nodiscard]] Result<Answer> answer_outcomes(BytesView encoded, WallTime now);

 private:
  struct Step {
    const Command& command;
    std::vector<BytesView> words;
    Bytes error = {};  // the reply, if the command has failed before it was sent
    std::optional<Write> write = {};
    std::size_t first = 0;  // the index of the command's first operation after Verb::step
    std::size_t count = 0;  // the number of operations of a write
  };

  void plan(Step& step, Scratch& scratch);
  void plan_write(Step& step, Invocation& call);
  void plan_read(Step& step);
  void read(const Step& step, ValueReader& reader);
  void end_reply();
  [[nodiscard]] Answer answer() const;

  Bytes commands_;
  bool is_transaction_;
  std::uint64_t seed_;
  BytesView key_;
  bool writes_ = false;
  std::vector<Step> steps_;
  merging::Change change_;
  std::optional<std::size_t> last_read_;  // the index of a read that no write has followed yet
  Reply reply_;
  std::vector<std::size_t> sizes_;  // of the replies in reply_
  std::size_t answered_bytes_ = 0;
  std::size_t work_ = 0;  // the sum of ValueReader::work()
};

}  // namespace coterie::redis
