#include "node/shard/quorum_reads/own_votes.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/spare_buffers.h"
#include "node/shard/copies/key_bucket.h"
#include "node/shard/quorum_reads/limits.h"

namespace coterie::quorum_reads {

Result<CopyRead> OwnVotes::read(const wire::ReplicaRead& question) {
  // The copies check the flush step only for digests, but here a whole record is a vote, too.
  const auto passed =
      check_flush_fence(replicas_.held().epoch(), question.key, question.flush_step);
  if (!passed) return std::unexpected(passed.error());
  return replicas_.copies().read(question);
}

OwnVotes::Reply OwnVotes::answer(const wire::Glance& message, const wire::Envelope& envelope,
                                 bool are_fetched) {
  wire::GlanceReply reply{.run = run_, .position = store_.last().value};
  reply.votes.resize(message.questions.size());
  std::vector<Bytes> records;
  records.reserve(message.questions.size());  // the votes point into the elements
  LogPosition rests_on;
  for (std::size_t i = 0; i < message.questions.size(); ++i) {
    const wire::ReplicaRead& question = message.questions[i];
    if (!are_fetched && !store_.is_at_hand(Space::records, question.key)) continue;
    auto copy = read(question);
    if (!copy) continue;
    const bool is_too_large = copy->record.size() > limits::quorum_read_record_bytes;
    if (is_too_large) Bytes().swap(copy->record);
    const LogPosition position = copy->rests.position;
    rests_on = std::max(rests_on, position);
    reply.votes[i] = {.is_given = true,
                      .digest = copy->digest,
                      .changed = (position == LogPosition() ? store_.in_table() : position).value,
                      .generation = copy->rests.generation,
                      .record = records.emplace_back(std::move(copy->record)),
                      .is_too_large = is_too_large};
  }
  Reply out{.frame = wire::encode(reply, envelope), .rests_on = rests_on};
  for (Bytes& record : records) give_back(std::move(record));
  return out;
}

}  // namespace coterie::quorum_reads
