#include "node/registers/transactions/rpcs.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "base/codec.h"
#include "base/planted.h"
#include "node/registers/transactions/large_rpcs.h"

namespace coterie::registers {
namespace {

void write_room(ByteWriter& writer, const Error* no_room) {
  if (no_room == nullptr || !is_bucket_full(*no_room)) return writer.u8(no_room != nullptr ? 1 : 0);
  writer.u8(2);
  writer.sized(no_room->message);
}

std::optional<Error> read_room(ByteReader& reader) {
  const std::uint8_t cause = reader.u8();
  if (cause == 0) return std::nullopt;
  if (cause == 2)
    return fail(ErrorCode::refused, Bytes(reader.sized()), ErrorReason::bucket_full).error();
  return Error{.code = ErrorCode::read_only,
               .message = "the disks of a partition key's owners are full"};
}

bool read_pages(BytesView answer, ReadEntry& entry) {
  const std::size_t before = entry.pages.size();
  ++entry.fetches;
  ByteReader reader(answer);
  while (reader.ok() && reader.left() > 0) {
    const PageName name{.number = reader.varint(), .version = reader.varint()};
    entry.pages.emplace(name, reader.sized());
  }
  return reader.ok() && entry.pages.size() > before;
}

}  // namespace

std::unexpected<Error> malformed_rpc() {
  return fail(ErrorCode::invalid_argument, "the arguments of a transaction's step are malformed");
}

Bytes encode_read_entry(Draft& draft, std::uint64_t next_revision, bool has_records) {
  Bytes out;
  ByteWriter writer(out);
  writer.varint(draft.revision());
  writer.varint(next_revision);
  write_room(writer, draft.no_room());
  const BytesView key = has_records ? draft.pages().key() : BytesView();
  writer.sized(key);
  if (!has_records) return out;
  Register shown = draft.pages().snapshot();
  shown.revision = draft.revision();
  shown.flushes = std::min(draft.flush_stamp(), draft.flushes());
  writer.raw(encode_register(key, shown));
  return out;
}

namespace {

/// Calls::run() runs this only if the register is free, or has a lock of the same holder.
Result<Bytes> run_lock(Draft& draft, BytesView arguments) {
  auto lock = read_lock(arguments);
  if (!lock) return malformed_rpc();
  if (const auto& held = draft.marks().lock) return encode_read_entry(draft, held->revision, true);
  lock->revision = draft.next_revision();
  lock->since_ms = draft.now_ms();
  Bytes entry = encode_read_entry(draft, lock->revision, true);
  if (!draft.is_stuck()) draft.change_marks().lock = std::move(lock);
  return entry;
}

Result<Bytes> run_look(Draft& draft, BytesView /*arguments*/) {
  return encode_read_entry(draft, draft.next_revision(), true);
}

Result<Bytes> run_recheck(Draft& draft, BytesView /*arguments*/) {
  return encode_read_entry(draft, draft.next_revision(), false);
}

Result<Bytes> run_pages(Draft& draft, BytesView arguments) {
  ByteReader reader(arguments);
  Bytes out;
  if (reader.varint() != draft.revision()) return out;
  ByteWriter writer(out);
  while (reader.left() > 0 && out.size() < limits::register_bytes) {
    const PageName name{.number = reader.varint(), .version = reader.varint()};
    if (!reader.ok()) return malformed_rpc();
    writer.varint(name.number);
    writer.varint(name.version);
    writer.sized(draft.pages().stored(name));
  }
  return out;
}

struct Unlock {
  std::uint64_t holder = 0;
  std::uint64_t revision = 0;
  BytesView writes;
};

std::optional<Unlock> read_unlock(BytesView arguments) {
  ByteReader reader(arguments);
  const Unlock out{.holder = reader.u64(), .revision = reader.varint(), .writes = reader.sized()};
  return reader.finished() ? std::optional(out) : std::nullopt;
}

Result<Bytes> run_unlock(Draft& draft, BytesView arguments) {
  const auto unlock = read_unlock(arguments);
  if (!unlock) return malformed_rpc();
  const auto [holder, revision, writes] = *unlock;
  const auto& lock = draft.marks().lock;
  if (!lock || lock->holder != holder) return Bytes();
  // A lock with another revision was taken by a late duplicate of the lock request, after the
  // writes were applied. Remove that lock, but do not apply the writes again.
  bool is_decided = lock->revision == revision;
  if (is_planted("unnamed locks")) is_decided = true;
  if (is_decided) draft.replay(writes, lock->revision);
  draft.change_marks().lock.reset();
  return Bytes();
}

Result<Bytes> run_settle(Draft& draft, BytesView arguments) {
  const auto doubt = read_doubt(arguments);
  if (!doubt) return malformed_rpc();
  for (const RegisterDecision& decision : draft.marks().decisions) {
    const bool is_asked =
        decision.holder == doubt->holder && decision.partition_key == doubt->partition_key;
    if (is_asked) return unlock_arguments(decision);
  }
  if (draft.marks().bar < doubt->ticket && !is_planted("settled by reading"))
    draft.change_marks().bar = doubt->ticket;
  return unlock_arguments({.holder = doubt->holder});
}

constexpr Function rpc_function(std::string_view name, Result<Bytes> (*run)(Draft&, BytesView),
                                Function::Role role, Function::Form form = Function::Form::opaque) {
  return {.name = name,
          .run = run,
          .only_reads = [](BytesView /*arguments*/) { return true; },
          .role = role,
          .needs_transactions = true,
          .form = form,
          .pacing = Function::Pacing::unpaced};
}

/// Returns an RPC that is executed once, because its answer matters.
constexpr Function numbered_function(std::string_view name,
                                     Result<Bytes> (*run)(Draft&, BytesView)) {
  Function function = rpc_function(name, run, Function::Role::passing);
  function.only_reads = [](BytesView /*arguments*/) { return false; };
  function.callers_say_goodbye = false;
  return function;
}

}  // namespace

std::span<const Function> rpc_functions() {
  using enum Function::Role;
  static constexpr std::array functions = {
      rpc_function("transaction.lock", run_lock, locking, Function::Form::lock),
      rpc_function("transaction.look", run_look, plain),
      rpc_function("transaction.recheck", run_recheck, plain),
      rpc_function("transaction.pages", run_pages, passing),
      rpc_function("transaction.unlock", run_unlock, passing),
      rpc_function("transaction.settle", run_settle, settling),
      rpc_function("transaction.large_lock", run_large_lock, locking),
      rpc_function("transaction.renew", run_renew, passing),
      numbered_function("transaction.store", run_store),
      numbered_function("transaction.commit", run_commit),
  };
  return functions;
}

const Function& function_of(Rpc::Kind kind) {
  return rpc_functions()[std::to_underlying(kind)];
}

Bytes lock_arguments(const RegisterLock& lock) {
  Bytes out;
  ByteWriter writer(out);
  writer.sized(lock.home);
  writer.u64(lock.holder);
  writer.varint(lock.ticket);
  writer.varint(lock.priority);
  return out;
}

std::optional<RegisterLock> read_lock(BytesView arguments) {
  ByteReader reader(arguments);
  RegisterLock lock{.home = Bytes(reader.sized()),
                    .holder = reader.u64(),
                    .ticket = reader.varint(),
                    .priority = reader.varint()};
  const bool is_key = !lock.home.empty() && lock.home.size() <= limits::register_key_bytes;
  if (!reader.finished() || !is_key) return std::nullopt;
  return lock;
}

Bytes pages_arguments(std::uint64_t revision, const std::set<PageName>& pages) {
  Bytes out;
  ByteWriter writer(out);
  writer.varint(revision);
  for (const PageName& page : pages) {
    writer.varint(page.number);
    writer.varint(page.version);
  }
  return out;
}

Bytes unlock_arguments(const RegisterDecision& decision) {
  Bytes out;
  ByteWriter writer(out);
  writer.u64(decision.holder);
  writer.varint(decision.revision);
  writer.sized(decision.writes);
  return out;
}

bool unlock_has_writes(BytesView arguments) {
  const auto unlock = read_unlock(arguments);
  return unlock && !unlock->writes.empty();
}

Bytes settle_arguments(const Doubt& doubt) {
  Bytes out;
  ByteWriter writer(out);
  writer.sized(doubt.partition_key);
  writer.u64(doubt.holder);
  writer.varint(doubt.ticket);
  writer.u8(doubt.is_urgent ? 1 : 0);
  return out;
}

std::optional<Doubt> read_doubt(BytesView arguments) {
  ByteReader reader(arguments);
  const Doubt doubt{.partition_key = reader.sized(),
                    .holder = reader.u64(),
                    .ticket = reader.varint(),
                    .is_urgent = reader.u8() != 0};
  return reader.finished() ? std::optional(doubt) : std::nullopt;
}

std::optional<ReadEntry> decode_read_entry(BytesView answer) {
  ByteReader reader(answer);
  ReadEntry entry{.revision = reader.varint(),
                  .next_revision = reader.varint(),
                  .no_room = read_room(reader),
                  .key = Bytes(reader.sized()),
                  .record = Bytes(reader.raw(reader.left()))};
  if (!reader.ok() || entry.next_revision == 0) return std::nullopt;
  return entry;
}

bool update_entry(ReadEntry& known, Rpc::Kind kind, BytesView answer) {
  if (kind == Rpc::Kind::pages) return read_pages(answer, known);
  auto entry = decode_read_entry(answer);
  if (!entry) return false;
  if (kind == Rpc::Kind::recheck) {
    return entry->revision == known.revision && entry->next_revision == known.next_revision;
  }
  known = *std::move(entry);
  return true;
}

}  // namespace coterie::registers
