#include "storage/records/register.h"

#include <cstddef>
#include <utility>

#include "base/check.h"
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

constexpr std::size_t ballot_bytes = 24;

/// Has the functions of RoomyWriter, but only adds up the size of what they would write.
class SizeCounter {
 public:
  void u8(std::uint8_t /*value*/) { ++size_; }
  void u64(std::uint64_t value) { size_ += sizeof value; }
  void varint(std::uint64_t value) { size_ += varint_bytes(value); }
  void raw(BytesView bytes) { size_ += bytes.size(); }
  void sized(BytesView bytes) {
    varint(bytes.size());
    raw(bytes);
  }
  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  std::size_t size_ = 0;
};

/// Writes a ballot with its length. No ballot has the length 0.
void write_ballot(auto& writer, const Ballot& ballot) {
  if (ballot.is_none()) return writer.varint(0);
  writer.varint(ballot_bytes);
  writer.u64(ballot.configuration.value);
  writer.u64(ballot.counter);
  writer.u64(ballot.coordinator.value);
}

bool read_ballot(BytesView bytes, Ballot& ballot) {
  if (bytes.size() != ballot_bytes) return bytes.empty();
  ByteReader reader(bytes);
  ballot.configuration.value = reader.u64();
  ballot.counter = reader.u64();
  ballot.coordinator.value = reader.u64();
  return !ballot.is_none();
}

void write_entries(auto& writer, const std::vector<RegisterEntry>& entries) {
  writer.varint(entries.size());
  for (const RegisterEntry& entry : entries) {
    writer.sized(entry.sort_key);
    writer.varint(entry.revision);
    writer.varint(entry.expires_ms);
    writer.sized(entry.value);
    writer.sized(entry.owns);
  }
}

void write_clients(auto& writer, const std::vector<RegisterClient>& clients) {
  writer.varint(clients.size());
  for (const RegisterClient& client : clients) {
    writer.u64(client.id);
    writer.varint(client.answered_through);
    writer.varint(client.time_ms);
    writer.varint(client.outcomes.size());
    for (const RegisterOutcome& outcome : client.outcomes) {
      writer.varint(outcome.number);
      writer.varint(outcome.revision);
      writer.sized(outcome.reply);
    }
  }
}

/// Writes a list whose entries each refer to a page of a register: first the page's number and
/// version, then the entry's other fields, which the callback `rest` writes.
template <class Item, class Rest>
void write_named(auto& writer, const std::vector<Item>& items, const Rest& rest) {
  writer.varint(items.size());
  for (const Item& item : items) {
    writer.varint(item.page.number);
    writer.varint(item.page.version);
    rest(item);
  }
}

void write_pages(auto& writer, const Register& value) {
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

bool has_marks(const Register& value) {
  return value.marks.bar != 0 || value.marks.are_pending();
}

bool has_flushes_or_counts(const Register& value) {
  return value.flushes != 0 || value.heads || value.is_counted;
}

void write_marks(auto& writer, const TransactionMarks& marks) {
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

void write_link_counts(auto& writer, const Register& value) {
  writer.u8(1);
  for (const PageLink& link : value.links) {
    writer.varint(link.counts.records);
    writer.varint(link.counts.expiring_records);
    writer.varint(link.counts.heads);
    writer.varint(link.counts.expiring_heads);
    writer.varint(link.counts.bytes);
  }
}

/// Writes all that follows the ballots. A register ends as early as it can, so that releases
/// without the later parts can read it.
void write_after_ballots(auto& writer, const Register& value) {
  writer.varint(value.revision);
  write_entries(writer, value.entries);
  write_clients(writer, value.clients);
  write_pages(writer, value);
  if (has_marks(value) || has_flushes_or_counts(value)) write_marks(writer, value.marks);
  if (!has_flushes_or_counts(value)) return;
  writer.varint(value.flushes);
  writer.varint(value.heads ? *value.heads + 1 : 0);
  if (value.is_counted) write_link_counts(writer, value);
}

/// Returns a register's record. `rest` writes all between the ballots and the checksum. It is
/// called twice: first to learn the size, and then to write.
Bytes seal_register(BytesView key, const RegisterBallots& ballots, const auto& rest) {
  const auto write = [&](auto& writer) {
    writer.u8(record_format);
    writer.u8(std::to_underlying(RecordKind::contents));
    write_ballot(writer, ballots.accepted);
    write_ballot(writer, ballots.promised);
    rest(writer);
  };
  SizeCounter counter;
  write(counter);
  const std::size_t size = counter.size() + sizeof(std::uint64_t);
  Bytes out;
  out.resize_and_overwrite(size, [&](char* begin, std::size_t) {
    RoomyWriter writer(begin);
    write(writer);
    writer.u64(record_checksum(key, {begin, counter.size()}));
    check(writer.at() == begin + size, "a register's size is known before it is written");
    return size;
  });
  return out;
}

/// Returns the bytes between a register's kind and its checksum. Requires is_register().
BytesView body_of_register(BytesView bytes) {
  return bytes.substr(2, bytes.size() - 2 - sizeof(std::uint64_t));
}

/// Says which parts of a register that need memory a RegisterReader keeps.
enum class KeptParts : std::uint8_t { none, pages, all };

/// Reads the body of a register, and checks its form.
template <KeptParts kept, bool compares_keys = true>
class RegisterReader {
 public:
  RegisterReader(BytesView body, Register& value) : reader_(body), value_(value) {}

  /// Returns false if the body is malformed. Shows each entry to `visit`.
  bool read(const auto& visit) {
    if (!read_ballot(reader_.sized(), value_.accepted)) return false;
    if (!read_ballot(reader_.sized(), value_.promised)) return false;
    value_.revision = reader_.varint();
    return read_entries(visit) && read_clients() && read_pages() && read_optional_parts() &&
           reader_.finished();
  }

 private:
  static constexpr bool keeps_pages = kept != KeptParts::none;
  static constexpr bool keeps_all = kept == KeptParts::all;

  bool read_entries(const auto& visit) {
    entries_ = reader_.varint();
    if (entries_ > reader_.left() / entry_least) return false;
    if (keeps_all) value_.entries.reserve(entries_);
    BytesView last;
    for (std::uint64_t i = 0; i < entries_; ++i) {
      const RegisterEntry entry{.sort_key = reader_.sized(),
                                .revision = reader_.varint(),
                                .expires_ms = reader_.varint(),
                                .value = reader_.sized(),
                                .owns = reader_.sized()};
      if (compares_keys && i > 0 && entry.sort_key <= last) return false;
      last = entry.sort_key;
      visit(entry);
      if (keeps_all) value_.entries.push_back(entry);
    }
    return reader_.ok();
  }

  bool read_outcomes(RegisterClient& client) {
    const std::uint64_t count = reader_.varint();
    if (count > reader_.left() / outcome_least) return false;
    if (keeps_all) client.outcomes.reserve(count);
    std::uint64_t last = client.answered_through;
    for (std::uint64_t i = 0; i < count; ++i) {
      const RegisterOutcome outcome{
          .number = reader_.varint(), .revision = reader_.varint(), .reply = reader_.sized()};
      if (outcome.number <= last) return false;
      last = outcome.number;
      if (keeps_all) client.outcomes.push_back(outcome);
    }
    return reader_.ok();
  }

  bool read_clients() {
    const std::uint64_t count = reader_.varint();
    if (count > reader_.left() / client_least) return false;
    if (keeps_all) value_.clients.reserve(count);
    std::uint64_t last = 0;
    for (std::uint64_t i = 0; i < count; ++i) {
      RegisterClient client{.id = reader_.u64()};
      client.answered_through = reader_.varint();
      client.time_ms = reader_.varint();
      if (!read_outcomes(client) || (i > 0 && client.id <= last)) return false;
      last = client.id;
      if (keeps_all) value_.clients.push_back(std::move(client));
    }
    return reader_.ok();
  }

  /// Reads the `count` entries of a list that write_named() has written.
  template <class Item, class Rest>
  bool read_named(std::uint64_t count, std::vector<Item>& items, const Rest& rest) {
    if (count > reader_.left() / page_name_least) return false;
    if (keeps_pages) items.reserve(count);
    for (std::uint64_t i = 0; i < count; ++i) {
      Item item;
      item.page = {.number = reader_.varint(), .version = reader_.varint()};
      if (item.page.number == 0) return false;
      rest(item);
      if (keeps_pages) items.push_back(item);
    }
    return reader_.ok();
  }

  bool read_pages() {
    value_.height = reader_.u8();
    value_.page_counter = reader_.varint();
    const auto link = [this](PageLink& item) {
      item.from = reader_.sized();
      item.records = reader_.varint();
      item.expires_ms = reader_.varint();
    };
    const auto held = [this](HeldPage& item) { item.record = reader_.sized(); };
    const auto dropped = [this](DroppedPage& item) { item.height = reader_.u8(); };
    links_ = reader_.varint();
    return read_named(links_, value_.links, link) &&
           read_named(reader_.varint(), value_.held, held) &&
           read_named(reader_.varint(), value_.dropped, dropped) &&
           (value_.height == 0 ? links_ == 0 : entries_ == 0 && links_ != 0);
  }

  /// Reads a byte string that a Register owns. Returns empty bytes unless all parts are kept.
  Bytes read_owned() {
    const BytesView bytes = reader_.sized();
    return keeps_all ? Bytes(bytes) : Bytes();
  }

  bool read_marks(TransactionMarks& marks) {
    marks.bar = reader_.varint();
    const std::uint8_t locks = reader_.u8();
    if (locks != 0) {
      marks.lock = {.home = read_owned(),
                    .holder = reader_.u64(),
                    .ticket = reader_.varint(),
                    .priority = reader_.varint(),
                    .revision = reader_.varint(),
                    .since_ms = reader_.varint()};
      if (locks == 2) marks.lock->staged_after = reader_.varint();
    }
    decisions_ = reader_.varint();
    if (locks > 2 || decisions_ > reader_.left() / decision_least) return false;
    if (keeps_all) marks.decisions.reserve(decisions_);
    for (std::uint64_t i = 0; i < decisions_; ++i) {
      RegisterDecision decision{.partition_key = read_owned(),
                                .holder = reader_.u64(),
                                .revision = reader_.varint(),
                                .writes = read_owned()};
      if (keeps_all || (keeps_pages && i == 0)) marks.decisions.push_back(std::move(decision));
    }
    return true;
  }

  bool read_link_counts() {
    value_.is_counted = reader_.u8() == 1;
    for (std::uint64_t i = 0; i < links_; ++i) {
      const RecordCounts counts{.records = reader_.varint(),
                                .expiring_records = reader_.varint(),
                                .heads = reader_.varint(),
                                .expiring_heads = reader_.varint(),
                                .bytes = reader_.varint()};
      if (keeps_pages) value_.links[i].counts = counts;
    }
    return value_.is_counted;
  }

  bool read_optional_parts() {
    if (reader_.left() == 0) return true;
    if (!read_marks(value_.marks)) return false;
    if (reader_.left() == 0) return has_marks(value_) || decisions_ != 0;
    value_.flushes = reader_.varint();
    if (const std::uint64_t keys = reader_.varint(); keys != 0) value_.heads = keys - 1;
    if (reader_.left() != 0) return read_link_counts();
    return has_flushes_or_counts(value_);
  }

  ByteReader reader_;
  Register& value_;
  // The sizes of these lists, which `value_` may not keep.
  std::uint64_t entries_ = 0;
  std::uint64_t links_ = 0;
  std::uint64_t decisions_ = 0;
};

std::unexpected<Error> refuse_register(const Result<OpenedRecord>& opened) {
  if (!opened) return std::unexpected(opened.error());
  if (opened->kind != RecordKind::contents) {
    return fail(ErrorCode::unsupported_version, "the record belongs to an eventual bucket");
  }
  return fail(ErrorCode::corrupt, "the register is malformed though its checksum is right");
}

/// Returns true if an opened record is a well-formed register.
template <KeptParts kept>
[[gnu::flatten]] bool read_register(const Result<OpenedRecord>& opened, Register& value) {
  return opened && opened->kind == RecordKind::contents &&
         RegisterReader<kept>(opened->rest, value).read([](const RegisterEntry&) {});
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

[[gnu::flatten]] Bytes encode_register(BytesView key, const Register& value) {
  return seal_register(key, {.promised = value.promised, .accepted = value.accepted},
                       [&value](auto& writer) { write_after_ballots(writer, value); });
}

Bytes replace_promise(BytesView key, BytesView bytes, const Ballot& promised) {
  ByteReader reader(body_of_register(bytes));
  RegisterBallots ballots{.promised = promised, .accepted = {}};
  check(read_ballot(reader.sized(), ballots.accepted), "the register has been checked");
  (void)reader.sized();
  const BytesView rest = reader.raw(reader.left());
  return seal_register(key, ballots, [rest](auto& writer) { writer.raw(rest); });
}

Result<Register> decode_register(BytesView key, BytesView bytes) {
  const auto opened = open_record(key, bytes);
  Result<Register> out;
  if (!read_register<KeptParts::all>(opened, *out)) out = refuse_register(opened);
  return out;
}

Result<RegisterBallots> check_register(BytesView key, BytesView bytes) {
  const auto opened = open_record(key, bytes);
  Register value;
  if (!read_register<KeptParts::none>(opened, value)) return refuse_register(opened);
  return RegisterBallots{.promised = value.promised, .accepted = value.accepted};
}

[[gnu::flatten]] std::optional<Register> skim_register(
    BytesView bytes, const std::function<void(const RegisterEntry&)>& visit) {
  std::optional<Register> out;
  if (!is_register(bytes)) return out;
  // The record was checked before, so its keys are not compared again.
  RegisterReader<KeptParts::pages, false> reader(body_of_register(bytes), out.emplace());
  if (!reader.read(visit)) out.reset();
  return out;
}

[[gnu::flatten]] Result<Register> check_and_skim_register(
    BytesView key, BytesView bytes, const std::function<void(const RegisterEntry&)>& visit) {
  const auto opened = open_record(key, bytes);
  Result<Register> out;
  if (!opened || opened->kind != RecordKind::contents ||
      !RegisterReader<KeptParts::pages>(opened->rest, *out).read(visit)) {
    out = refuse_register(opened);
  }
  return out;
}

bool is_register(BytesView bytes) {
  return bytes.size() >= 2 + sizeof(std::uint64_t) &&
         bytes[1] == static_cast<char>(std::to_underlying(RecordKind::contents));
}

}  // namespace coterie
