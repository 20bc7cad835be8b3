#include "storage/records/register.h"

#include <cstddef>
#include <utility>

#include "base/codec.h"
#include "storage/records/record.h"
#include "storage/records/register_skim.h"

namespace coterie {
namespace {

// The minimum encoded size of each kind of list entry. Decoders use these sizes to reject an entry
// count that is too large for the remaining input.
constexpr std::size_t entry_least = 5;
constexpr std::size_t page_name_least = 3;
constexpr std::size_t client_least = 11;
constexpr std::size_t outcome_least = 3;
constexpr std::size_t decision_least = 11;

void write_ballot(ByteWriter& writer, const Ballot& ballot) {
  writer.u64(ballot.configuration.value);
  writer.u64(ballot.counter);
  writer.u64(ballot.coordinator.value);
}

Ballot read_ballot(ByteReader& reader) {
  Ballot ballot;
  ballot.configuration.value = reader.u64();
  ballot.counter = reader.u64();
  ballot.coordinator.value = reader.u64();
  return ballot;
}

/// Decodes a ballot. Empty bytes stand for no ballot.
bool read_optional(BytesView bytes, Ballot& ballot) {
  if (bytes.empty()) return true;
  ByteReader reader(bytes);
  ballot = read_ballot(reader);
  return reader.finished() && !ballot.is_none();
}

Bytes optional_ballot(const Ballot& ballot) {
  Bytes out;
  ByteWriter writer(out);
  if (!ballot.is_none()) write_ballot(writer, ballot);
  return out;
}

bool read_entries(ByteReader& reader, std::vector<RegisterEntry>& entries) {
  const std::uint64_t count = reader.varint();
  if (count > reader.left() / entry_least) return false;
  entries.reserve(count);
  for (std::uint64_t i = 0; i < count; ++i) {
    RegisterEntry entry{.sort_key = reader.sized()};
    entry.revision = reader.varint();
    entry.expires_ms = reader.varint();
    entry.value = reader.sized();
    entry.owns = reader.sized();
    if (i > 0 && entry.sort_key <= entries.back().sort_key) return false;
    entries.push_back(entry);
  }
  return reader.ok();
}

bool read_outcomes(ByteReader& reader, RegisterClient& client) {
  const std::uint64_t count = reader.varint();
  if (count > reader.left() / outcome_least) return false;
  client.outcomes.reserve(count);
  std::uint64_t last = client.answered_through;
  for (std::uint64_t i = 0; i < count; ++i) {
    RegisterOutcome outcome{.number = reader.varint()};
    outcome.revision = reader.varint();
    outcome.reply = reader.sized();
    if (outcome.number <= last) return false;
    last = outcome.number;
    client.outcomes.push_back(outcome);
  }
  return reader.ok();
}

bool read_clients(ByteReader& reader, std::vector<RegisterClient>& clients) {
  const std::uint64_t count = reader.varint();
  if (count > reader.left() / client_least) return false;
  clients.reserve(count);
  for (std::uint64_t i = 0; i < count; ++i) {
    RegisterClient client{.id = reader.u64()};
    client.answered_through = reader.varint();
    client.time_ms = reader.varint();
    if (!read_outcomes(reader, client)) return false;
    if (i > 0 && client.id <= clients.back().id) return false;
    clients.push_back(std::move(client));
  }
  return reader.ok();
}

/// Writes a list whose entries each refer to a page of a register: first the page's number and
/// version, then the entry's other fields, which the callback `rest` writes.
template <class Item, class Rest>
void write_named(ByteWriter& writer, const std::vector<Item>& items, const Rest& rest) {
  writer.varint(items.size());
  for (const Item& item : items) {
    writer.varint(item.page.number);
    writer.varint(item.page.version);
    rest(item);
  }
}

template <class Item, class Rest>
bool read_named(ByteReader& reader, std::vector<Item>& items, const Rest& rest) {
  const std::uint64_t count = reader.varint();
  if (count > reader.left() / page_name_least) return false;
  items.resize(count);
  for (Item& item : items) {
    item.page.number = reader.varint();
    item.page.version = reader.varint();
    if (item.page.number == 0) return false;
    rest(item);
  }
  return reader.ok();
}

void write_pages(ByteWriter& writer, const Register& value) {
  writer.u8(value.height);
  writer.varint(value.page_counter);
  write_named(writer, value.links, [&writer](const PageLink& link) {
    writer.sized(link.from);
    writer.varint(link.records);
    writer.varint(link.expires_ms);
  });
  write_named(writer, value.held, [&writer](const HeldPage& held) { writer.sized(held.record); });
  write_named(writer, value.dropped,
              [&writer](const DroppedPage& page) { writer.u8(page.height); });
}

bool read_pages(ByteReader& reader, Register& value) {
  value.height = reader.u8();
  value.page_counter = reader.varint();
  const auto link = [&reader](PageLink& item) {
    item.from = reader.sized();
    item.records = reader.varint();
    item.expires_ms = reader.varint();
  };
  const auto held = [&reader](HeldPage& item) { item.record = reader.sized(); };
  const auto dropped = [&reader](DroppedPage& item) { item.height = reader.u8(); };
  return read_named(reader, value.links, link) && read_named(reader, value.held, held) &&
         read_named(reader, value.dropped, dropped) &&
         (value.height == 0 ? value.links.empty() : value.entries.empty() && !value.links.empty());
}

bool has_marks(const Register& value) {
  return value.marks.bar != 0 || value.marks.are_pending();
}

bool has_flushes_or_counts(const Register& value) {
  return value.flushes != 0 || value.heads || value.is_counted;
}

void write_marks(ByteWriter& writer, const TransactionMarks& marks) {
  writer.varint(marks.bar);
  writer.u8(!marks.lock ? 0 : marks.lock->staged_after ? 2 : 1);
  if (marks.lock) {
    writer.sized(marks.lock->home);
    writer.u64(marks.lock->holder);
    writer.varint(marks.lock->ticket);
    writer.varint(marks.lock->priority);
    writer.varint(marks.lock->revision);
    writer.varint(marks.lock->since_ms);
    if (marks.lock->staged_after) writer.varint(*marks.lock->staged_after);
  }
  writer.varint(marks.decisions.size());
  for (const RegisterDecision& decision : marks.decisions) {
    writer.sized(decision.partition_key);
    writer.u64(decision.holder);
    writer.varint(decision.revision);
    writer.sized(decision.writes);
  }
}

bool read_marks(ByteReader& reader, TransactionMarks& marks) {
  marks.bar = reader.varint();
  const std::uint8_t locks = reader.u8();
  if (locks != 0) {
    marks.lock = {.home = Bytes(reader.sized()),
                  .holder = reader.u64(),
                  .ticket = reader.varint(),
                  .priority = reader.varint(),
                  .revision = reader.varint(),
                  .since_ms = reader.varint()};
    if (locks == 2) marks.lock->staged_after = reader.varint();
  }
  const std::uint64_t count = reader.varint();
  if (locks > 2 || count > reader.left() / decision_least) return false;
  for (std::uint64_t i = 0; i < count; ++i) {
    marks.decisions.push_back({.partition_key = Bytes(reader.sized()),
                               .holder = reader.u64(),
                               .revision = reader.varint(),
                               .writes = Bytes(reader.sized())});
  }
  return true;
}

void write_link_counts(ByteWriter& writer, const Register& value) {
  writer.u8(1);
  for (const PageLink& link : value.links) {
    writer.varint(link.counts.records);
    writer.varint(link.counts.expiring_records);
    writer.varint(link.counts.heads);
    writer.varint(link.counts.expiring_heads);
    writer.varint(link.counts.bytes);
  }
}

bool read_link_counts(ByteReader& reader, Register& value) {
  value.is_counted = reader.u8() == 1;
  for (PageLink& link : value.links) {
    link.counts = {.records = reader.varint(),
                   .expiring_records = reader.varint(),
                   .heads = reader.varint(),
                   .expiring_heads = reader.varint(),
                   .bytes = reader.varint()};
  }
  return value.is_counted;
}

void skip_clients(ByteReader& reader) {
  for (std::uint64_t clients = reader.varint(); reader.ok() && clients > 0; --clients) {
    (void)reader.u64();
    (void)reader.varint();
    (void)reader.varint();
    for (std::uint64_t outcomes = reader.varint(); reader.ok() && outcomes > 0; --outcomes) {
      (void)reader.varint();
      (void)reader.varint();
      (void)reader.sized();
    }
  }
}

/// A register ends as early as it can, so that releases without the later parts can read it.
void write_optional_parts(ByteWriter& writer, const Register& value) {
  if (has_marks(value) || has_flushes_or_counts(value)) write_marks(writer, value.marks);
  if (!has_flushes_or_counts(value)) return;
  writer.varint(value.flushes);
  writer.varint(value.heads ? *value.heads + 1 : 0);
  if (value.is_counted) write_link_counts(writer, value);
}

bool read_optional_parts(ByteReader& reader, Register& value) {
  if (reader.left() == 0) return true;
  if (!read_marks(reader, value.marks)) return false;
  if (reader.left() == 0) return has_marks(value);
  value.flushes = reader.varint();
  if (const std::uint64_t keys = reader.varint(); keys != 0) value.heads = keys - 1;
  if (reader.left() != 0) return read_link_counts(reader, value);
  return has_flushes_or_counts(value);
}

}  // namespace

Bytes page_key(BytesView key, std::uint64_t number) {
  Bytes out(key);
  for (int shift = 56; shift >= 0; shift -= 8) out += static_cast<char>(number >> shift & 0xff);
  return out;
}

std::uint64_t records_in(const Register& value) {
  std::uint64_t records = value.entries.size();
  for (const PageLink& link : value.links) records += link.records;
  return records;
}

std::uint64_t first_expiry_ms(const Register& value) {
  std::uint64_t first = 0;
  const auto note = [&first](std::uint64_t ms) {
    if (ms != 0 && (first == 0 || ms < first)) first = ms;
  };
  for (const RegisterEntry& entry : value.entries) note(entry.expires_ms);
  for (const PageLink& link : value.links) note(link.expires_ms);
  return first;
}

bool needs_tidying(const Register& value, std::uint64_t now_ms) {
  const std::uint64_t first = first_expiry_ms(value);
  return (first != 0 && first <= now_ms) || !value.dropped.empty() ||
         (value.height == 0 && !value.held.empty());
}

Bytes encode_register(BytesView key, const Register& value) {
  Bytes out;
  std::size_t size = 80;
  for (const auto& entry : value.entries) size += entry.sort_key.size() + entry.value.size() + 26;
  for (const auto& client : value.clients) {
    size += 30;
    for (const auto& outcome : client.outcomes) size += outcome.reply.size() + 20;
  }
  for (const auto& link : value.links) size += link.from.size() + 26;
  for (const auto& held : value.held) size += held.record.size() + 20;
  out.reserve(size);
  ByteWriter writer(out);
  writer.u8(record_format);
  writer.u8(std::to_underlying(RecordKind::contents));
  writer.sized(optional_ballot(value.accepted));
  writer.sized(optional_ballot(value.promised));
  writer.varint(value.revision);
  writer.varint(value.entries.size());
  for (const auto& entry : value.entries) {
    writer.sized(entry.sort_key);
    writer.varint(entry.revision);
    writer.varint(entry.expires_ms);
    writer.sized(entry.value);
    writer.sized(entry.owns);
  }
  writer.varint(value.clients.size());
  for (const auto& client : value.clients) {
    writer.u64(client.id);
    writer.varint(client.answered_through);
    writer.varint(client.time_ms);
    writer.varint(client.outcomes.size());
    for (const auto& outcome : client.outcomes) {
      writer.varint(outcome.number);
      writer.varint(outcome.revision);
      writer.sized(outcome.reply);
    }
  }
  write_pages(writer, value);
  write_optional_parts(writer, value);
  writer.u64(record_checksum(key, out));
  return out;
}

Result<Register> decode_register(BytesView key, BytesView bytes) {
  const auto opened = open_record(key, bytes);
  if (!opened) return std::unexpected(opened.error());
  if (opened->kind != RecordKind::contents) {
    return fail(ErrorCode::unsupported_version, "the record belongs to an eventual bucket");
  }
  ByteReader reader(opened->rest);
  Result<Register> out;
  const bool has_ballots =
      read_optional(reader.sized(), out->accepted) && read_optional(reader.sized(), out->promised);
  out->revision = reader.varint();
  if (!has_ballots || !reader.ok() || !read_entries(reader, out->entries) ||
      !read_clients(reader, out->clients) || !read_pages(reader, *out) ||
      !read_optional_parts(reader, *out) || !reader.finished()) {
    return fail(ErrorCode::corrupt, "the register is malformed though its checksum is right");
  }
  return out;
}

std::optional<Register> skim_register(BytesView bytes,
                                      const std::function<void(const RegisterEntry&)>& visit) {
  std::optional<Register> out;
  if (!is_register(bytes)) return out;
  ByteReader reader(bytes.substr(2, bytes.size() - 2 - sizeof(std::uint64_t)));
  Register& value = out.emplace();
  const bool has_ballots = read_optional(reader.sized(), value.accepted) &&
                           read_optional(reader.sized(), value.promised);
  value.revision = reader.varint();
  for (std::uint64_t left = reader.varint(); reader.ok() && left > 0; --left) {
    visit({.sort_key = reader.sized(),
           .revision = reader.varint(),
           .expires_ms = reader.varint(),
           .value = reader.sized(),
           .owns = reader.sized()});
  }
  skip_clients(reader);
  if (!has_ballots || !read_pages(reader, value) || !read_optional_parts(reader, value) ||
      !reader.finished()) {
    out.reset();
  }
  return out;
}

bool is_register(BytesView bytes) {
  return bytes.size() >= 2 + sizeof(std::uint64_t) &&
         bytes[1] == static_cast<char>(std::to_underlying(RecordKind::contents));
}

}  // namespace coterie
