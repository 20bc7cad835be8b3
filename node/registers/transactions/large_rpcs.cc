#include "node/registers/transactions/large_rpcs.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/planted.h"

namespace coterie::registers {
namespace {

/// The ticket is this far above the bar. Otherwise the end of one of the home's own transactions
/// would raise the bar to it.
constexpr std::uint64_t large_ticket_lead = 1024;

bool is_held_by(const Draft& draft, std::uint64_t holder) {
  const auto& lock = draft.marks().lock;
  return lock && lock->holder == holder && lock->staged_after;
}

}  // namespace

Result<Bytes> run_large_lock(Draft& draft, BytesView arguments) {
  auto lock = read_lock(arguments);
  if (!lock) return malformed_rpc();
  if (const auto& held = draft.marks().lock) {
    lock = held;
  } else {
    if (lock->ticket == 0) {
      lock->ticket = std::max(draft.marks().bar, draft.floor()) + large_ticket_lead;
    }
    lock->revision = draft.next_revision();
    lock->since_ms = draft.now_ms();
    lock->staged_after = draft.pages().last_number();
  }
  Bytes out;
  ByteWriter writer(out);
  writer.varint(lock->ticket);
  writer.varint(std::min(draft.flush_stamp(), draft.flushes()));
  writer.raw(encode_read_entry(draft, lock->revision, true));
  if (!draft.is_stuck() && !draft.marks().lock) draft.change_marks().lock = std::move(lock);
  return out;
}

Result<Bytes> run_renew(Draft& draft, BytesView arguments) {
  if (is_held_by(draft, ByteReader(arguments).u64())) {
    draft.change_marks().lock->since_ms = draft.now_ms();
  }
  return Bytes();
}

Result<Bytes> run_store(Draft& draft, BytesView arguments) {
  ByteReader reader(arguments);
  if (!is_held_by(draft, reader.u64())) return Bytes();
  if (reader.u8() != 0 && draft.no_room() != nullptr) return std::unexpected(*draft.no_room());
  const std::uint64_t first_index = reader.varint();
  std::vector<Page> pages;
  while (reader.left() > 0) {
    auto page = decode_register({}, reader.sized());
    if (!page) return malformed_rpc();
    pages.push_back(*std::move(page));
  }
  draft.pages().skip_numbers_through(*draft.marks().lock->staged_after);
  Bytes out;
  ByteWriter writer(out);
  writer.varint(first_index);
  writer.varint(pages.size());
  writer.varint(draft.pages().last_number() + 1);
  writer.varint(draft.pages().version());
  for (Page& page : pages) draft.pages().drop({.page = draft.pages().add(std::move(page))});
  // The pages replace others, so they do not count as growth. Only the whole change can.
  draft.pages().finish();
  draft.change_marks().lock->since_ms = draft.now_ms();
  return out;
}

Result<Bytes> run_commit(Draft& draft, BytesView arguments) {
  ByteReader reader(arguments);
  const std::uint64_t holder = reader.u64();
  const LargeTerms terms{.ticket = reader.varint(), .flushes = reader.varint()};
  std::vector<RegisterDecision> decisions;
  while (reader.ok() && reader.left() > 0) {
    decisions.push_back({.partition_key = Bytes(reader.sized()),
                         .holder = holder,
                         .revision = reader.varint(),
                         .writes = Bytes(reader.sized())});
  }
  if (!reader.finished()) return malformed_rpc();
  // The home was locked first, and no purge erases a locked register. So while it has this lock,
  // its bar shows whether any lock of the change was settled.
  bool may_commit = is_held_by(draft, holder) && draft.marks().lock->ticket == terms.ticket;
  if (!is_planted("large change ignores the bar")) {
    may_commit = may_commit && draft.marks().bar < terms.ticket;
  }
  if (!may_commit || draft.flushes() != terms.flushes) return Bytes();
  TransactionMarks& marks = draft.change_marks();
  marks.bar = std::max(marks.bar, terms.ticket);
  std::ranges::move(decisions, std::back_inserter(marks.decisions));
  return Bytes("done");
}

LargeTerms read_terms(BytesView& answer) {
  ByteReader reader(answer);
  const LargeTerms terms{.ticket = reader.varint(), .flushes = reader.varint()};
  answer = reader.raw(reader.left());
  return terms;
}

std::optional<StoredPages> read_stored(BytesView answer) {
  ByteReader reader(answer);
  const StoredPages stored{.first_index = reader.varint(),
                           .count = reader.varint(),
                           .first_name = {.number = reader.varint(), .version = reader.varint()}};
  return reader.finished() ? std::optional(stored) : std::nullopt;
}

Bytes renew_arguments(std::uint64_t holder) {
  Bytes out;
  ByteWriter(out).u64(holder);
  return out;
}

Bytes store_arguments(std::uint64_t holder, bool grows, std::size_t first_index, BytesView pages) {
  Bytes out;
  ByteWriter writer(out);
  writer.u64(holder);
  writer.u8(grows ? 1 : 0);
  writer.varint(first_index);
  writer.raw(pages);
  return out;
}

Bytes commit_arguments(std::uint64_t holder, const LargeTerms& terms,
                       std::span<const RegisterDecision> decisions) {
  Bytes out;
  ByteWriter writer(out);
  writer.u64(holder);
  writer.varint(terms.ticket);
  writer.varint(terms.flushes);
  for (const RegisterDecision& decision : decisions) {
    writer.sized(decision.partition_key);
    writer.varint(decision.revision);
    writer.sized(decision.writes);
  }
  return out;
}

}  // namespace coterie::registers
