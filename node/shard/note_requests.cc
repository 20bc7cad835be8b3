#include "node/shard/note_requests.h"

#include <algorithm>
#include <utility>

#include "base/wire/codec.h"
#include "base/wire/feed_limits.h"

namespace coterie {

NoteRequests::NoteRequests(const Parts& parts, feed::NoteLogs& notes)
    : parts_(parts), notes_(notes), alarm_(parts.clock, parts.timers, [this] { answer_due(); }) {
  notes_.set_note_handler([this] {
    if (!waiting_.empty()) alarm_.set(parts_.clock.now() + limits::feed_gather);
  });
}

void NoteRequests::on_frame(ConnectionId connection, const wire::FrameHeader& header,
                            BytesView body) {
  auto* from = parts_.connections.find(connection);
  if (from == nullptr) return;
  // While this count is not 0, a user who loses rights loses the connection, too.
  ++from->load.requests;
  Request request{.connection = connection, .id = header.request_id};
  const auto asked = wire::decode<wire::Notes>(body);
  if (!asked) return refuse(request, asked.error());
  request.asked = *asked;
  if (asked->wait_ms == 0 || !notes_.is_at_end(*asked)) return serve(request);
  if (waiting_.size() >= limits::feed_waiting_readers) {
    return refuse(request, {.code = ErrorCode::overloaded,
                            .message = "too many readers wait for changes at this node",
                            .retry_after_ms = 1000});
  }
  request.until = parts_.clock.now() +
                  std::min(std::chrono::milliseconds(asked->wait_ms), limits::feed_wait_most);
  waiting_.push_back(request);
  alarm_.set(request.until);
}

void NoteRequests::answer_due() {
  const Instant now = parts_.clock.now();
  for (const Request& request : std::exchange(waiting_, {})) {
    if (request.until <= now || !notes_.is_at_end(request.asked)) {
      serve(request);
    } else {
      waiting_.push_back(request);
      alarm_.set(request.until);
    }
  }
}

void NoteRequests::serve(const Request& request) {
  if (parts_.store.is_at_hand(Space::hints, {})) return answer(request);
  ParkedFrames::Request cold{.wanted = {notes_.wanted_by(request.asked)},
                             .whose = ParkedFrames::Whose::background};
  if (!parts_.parked.park(std::move(cold), [this, request](bool) { answer(request); })) {
    refuse(request, ParkedFrames::no_room());
  }
}

void NoteRequests::answer(const Request& request) {
  feed::NoteLogs::Page page;
  auto done = parts_.held.check_serving();
  if (done) done = notes_.read(request.asked, page);
  if (!done) return refuse(request, done.error());
  auto* from = parts_.connections.find(request.connection);
  if (from == nullptr) return;
  --from->load.requests;
  page.reply.is_refilling = parts_.held.unsure_copies() + parts_.held.copies_in_doubt() > 0;
  // After a power loss, the number of a note that was not synced is given again. An `interval`
  // bucket then begins a new log, so its readers need not force a sync.
  parts_.gate.answer(parts_.store.last(), notes_.durability_of(request.asked.bucket),
                     request.connection, wire::encode(page.reply, {.request_id = request.id}));
}

void NoteRequests::refuse(const Request& request, const Error& error) {
  auto* from = parts_.connections.find(request.connection);
  if (from == nullptr) return;
  --from->load.requests;
  const wire::ErrorReply reply = wire::to_reply(error);
  parts_.connections.send(request.connection, wire::encode(reply, {.request_id = request.id}));
}

}  // namespace coterie
