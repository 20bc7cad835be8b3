#include <algorithm>
#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env/posix/system.h"
#include "base/limits.h"
#include "base/text/base64.h"
#include "redis_formats/partition_key.h"
#include "tools/coterie/bulk/export.h"
#include "tools/coterie/bulk/redis_export.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/text.h"
#include "tools/coterie/files/tsv.h"
#include "tools/coterie/moving/rdb_export.h"
#include "tools/coterie/numeric_bounds.h"
#include "tools/coterie/output.h"
#include "tools/coterie/progress.h"
#include "tools/coterie/redis_keys.h"

namespace coterie::tool {
namespace {

using namespace std::chrono_literals;

/// Prints each record as a line. If a record has concurrent values, each value gets a line.
class Printer {
 public:
  explicit Printer(const Arguments& arguments)
      : format_(arguments.format.value_or(arguments.json ? Format::json_lines : Format::tsv)),
        shape_(arguments.shape),
        limit_(arguments.limit) {}

  /// Adds each record's context to its lines, which must be JSON.
  void show_contexts() { context_.emplace(); }

  void print(client::ScanRecord record) {
    if (record.siblings.empty() || is_at_limit()) return;
    if (context_) context_ = to_base64(record.context.bytes());
    ++records_;
    if (shape_ == client::RangeShape::keys) return print_keys(record);
    if (record.siblings.size() > 1) ++with_siblings_;
    for (auto& sibling : record.siblings) {
      print_line({.key = record.partition_key,
                  .sort_key = record.sort_key,
                  .value = std::move(sibling.value),
                  .expires_ms = sibling.expires_ms,
                  .type = sibling.type},
                 {});
    }
  }
  void print(const FileRecord& record, redis::Type type) {
    ++records_;
    print_line(record, redis::name_of(type));
  }
  /// Adds records that the nodes have only counted.
  void count(std::uint64_t records) { records_ += records; }

  [[nodiscard]] Format format() const { return format_; }
  [[nodiscard]] bool is_at_limit() const { return limit_ != 0 && records_ >= limit_; }
  [[nodiscard]] std::uint64_t records() const { return records_; }
  [[nodiscard]] std::uint64_t with_siblings() const { return with_siblings_; }
  /// Returns the number of values whose expiry time was not exported because TSV has no field for
  /// it.
  [[nodiscard]] std::uint64_t expiries_lost() const { return expiries_lost_; }
  [[nodiscard]] bool is_good() const { return is_good_; }

 private:
  void print_line(const FileRecord& record, std::string_view redis_type) {
    if (format_ == Format::tsv && record.expires_ms != 0 && !has_expiry(record.stored)) {
      ++expiries_lost_;
    }
    write(format_ == Format::tsv ? to_tsv(record) : to_json_line(record, redis_type));
  }

  void print_keys(const client::ScanRecord& record) {
    if (format_ != Format::tsv) return write(keys_to_json(record.partition_key, record.sort_key));
    std::string line;
    append_escaped(line, record.partition_key);
    if (!record.sort_key.empty()) append_escaped(line += '\t', record.sort_key);
    write(std::move(line));
  }

  void write(std::string line) {
    if (context_) line.insert(line.size() - 1, R"(,"context":")" + *context_ + '"');
    line.push_back('\n');
    // If the first key looks like a byte-order mark or the header of a compressed file, print an
    // empty line first, so that `import` does not misdetect the file type. `import` ignores empty
    // lines.
    if (std::exchange(is_at_begin_, false) && may_be_mistaken(line)) line.insert(0, 1, '\n');
    is_good_ = is_good_ && std::fwrite(line.data(), 1, line.size(), stdout) == line.size();
  }

  Format format_;
  client::RangeShape shape_;
  std::uint32_t limit_;
  std::optional<std::string> context_;  // of the current record, in base64
  bool is_at_begin_ = true;
  std::uint64_t records_ = 0;
  std::uint64_t with_siblings_ = 0;
  std::uint64_t expiries_lost_ = 0;
  bool is_good_ = true;
};

/// Returns a function that scans. If there is a `decoder`, it takes the Redis data out of each
/// page.
BucketReader::Scan scan_of(client::Client& client, const Arguments& arguments, Printer& printer,
                           RedisDecoder* decoder) {
  const client::ScanOptions options{
      .r = arguments.r,
      .page_records = std::min<std::uint32_t>(arguments.limit, limits::scan_page_records),
      .descending = arguments.is_descending,
      .shape = arguments.shape};
  return [&client, &printer, options, decoder](const client::Range& range, client::Cursor cursor,
                                               client::Callback<client::ScanPage> done) {
    client.scan(
        range, std::move(cursor), options,
        [range, &printer, decoder, then = std::move(done)](Result<client::ScanPage> page) mutable {
          if (page && decoder != nullptr) decoder->extract(range, *page);
          if (page) printer.count(page->count);
          then(std::move(page));
        });
  };
}

/// Returns true if the command prints Redis data as Redis keys. That needs all records of a key, in
/// ascending order and with their values.
bool decodes_redis_data(const Arguments& arguments, client::Client& client) {
  if (arguments.is_raw) return false;
  const bool is_whole = arguments.sort_key.empty() && arguments.sort_key_to.empty() &&
                        arguments.sort_key_prefix.empty() && !arguments.is_descending &&
                        arguments.shape == client::RangeShape::records && arguments.limit == 0;
  if (!is_whole && redis_database_of(arguments.bucket, client)) {
    tell(
        "with these options, the command reads the stored records of the Redis database, and not "
        "its keys. For keys, use SCAN or DBSIZE in redis-cli");
  }
  return is_whole;
}

/// Returns the partition keys under which a Redis key may lie, other than its own name.
std::vector<Bytes> other_places_of(const Bytes& key) {
  std::vector<Bytes> out = {redis::partition_key_of(key), Bytes(redis::atomic_partition_key)};
  std::erase(out, key);
  return out;
}

void print_export_summary(const Printer& printer, Duration time) {
  std::fprintf(stderr, "coterie: %s %s in %.2f s (%s/s)\n", grouped(printer.records()).c_str(),
               printer.records() == 1 ? "record" : "records",
               std::chrono::duration<double>(time).count(),
               grouped(rate_of(printer.records(), time)).c_str());
  if (const auto keys = printer.with_siblings(); keys > 0) {
    std::fprintf(stderr, "coterie: %s %s several concurrent values, printed one per line\n",
                 grouped(keys).c_str(), keys == 1 ? "key has" : "keys have");
  }
  if (const auto values = printer.expiries_lost(); values > 0) {
    std::fprintf(stderr, "coterie: %s %s an expiry time, which TSV cannot store; --json keeps it\n",
                 grouped(values).c_str(), values == 1 ? "value has" : "values have");
  }
}

/// Prints the error, the count or the summary, and returns the exit code.
Exit finish_printing(const Arguments& arguments, const Printer& printer,
                     const std::optional<Error>& failure, Duration time) {
  if (!printer.is_good() && is_reader_gone()) return Exit::success;
  if (failure) return complain(arguments, *failure);
  if (!printer.is_good()) {
    return complain(arguments, {.code = ErrorCode::io, .message = "cannot write standard output"});
  }
  if (arguments.shape != client::RangeShape::count) {
    print_export_summary(printer, time);
  } else if (printer.format() == Format::tsv) {
    std::puts(std::to_string(printer.records()).c_str());
  } else {
    std::puts(count_to_json({arguments.bucket, arguments.key}, printer.records()).c_str());
  }
  return Exit::success;
}

/// Prints the pages of a query until its end or --limit. Returns the error that has stopped it.
std::optional<Error> print_matches(const Arguments& arguments, client::Client& client,
                                   Printer& printer) {
  client::Query query = arguments.query;
  query.bucket = arguments.bucket;
  query.partition_key = arguments.key;
  query.descending = arguments.is_descending;
  client::FindOptions options{.r = arguments.r, .shape = arguments.shape};
  for (client::Cursor cursor; printer.is_good() && !printer.is_at_limit();) {
    if (arguments.limit != 0) {
      options.page_records = static_cast<std::uint32_t>(
          std::min<std::uint64_t>(arguments.limit - printer.records(), limits::scan_page_records));
    }
    auto page = client.find(query, cursor, options);
    if (!page && wait_out_rate_limit(page.error())) continue;
    if (!page) return page.error();
    printer.count(page->count);
    for (auto& record : page->records) printer.print(std::move(record));
    if (page->is_last) break;
    cursor = std::move(page->next);
  }
  return std::nullopt;
}

}  // namespace

Exit run_export(const Arguments& arguments, client::Client& client) {
  if (arguments.is_rdb) return run_rdb_export(arguments, client);
  const BoundsDoubt doubt = check_numeric_bounds(arguments, client);
  if (!doubt.warning.empty()) tell("warning: " + doubt.warning);
  Printer printer(arguments);
  RedisDecoder decoder(
      [&printer](const FileRecord& record, redis::Type type) { printer.print(record, type); });
  const bool decodes = decodes_redis_data(arguments, client);
  const BucketReader::Scan scan = scan_of(client, arguments, printer, decodes ? &decoder : nullptr);
  const SystemClock clock;
  const Instant begun = clock.now();
  Progress progress(arguments.progress, "exported", begun);
  const auto state = [&] {
    return Progress::State{.done = printer.records(), .read = printer.records()};
  };
  const auto read = [&](BytesView partition_key) {
    client::Range range = range_of(arguments);
    range.partition_key = partition_key;
    BucketReader reader(
        {.range = range, .partitions = client.partitions(), .in_flight = arguments.in_flight}, scan,
        [&printer, &reader](client::ScanRecord record) {
          printer.print(std::move(record));
          if (printer.is_at_limit()) reader.stop();
        });
    Result<void> strings;
    while (reader.start(clock.now()), !reader.is_done()) {
      client.poll(10ms);
      if (strings) strings = decoder.read_chunked_strings(client, arguments.bucket);
      progress.show(state(), clock.now());
      if (!printer.is_good() || !strings) reader.stop();
    }
    return strings ? reader.failure() : std::optional(strings.error());
  };
  auto failure = read(arguments.key);
  // The key may be a Redis key that lies under another partition key. Such a key may be longer
  // than a partition key.
  const bool is_long = arguments.key.size() > limits::register_key_bytes;
  if (decodes && !arguments.key.empty() && (!failure || is_long)) {
    decoder.only(arguments.key);
    for (const Bytes& other : other_places_of(arguments.key)) {
      if (printer.records() > 0) break;
      auto failed = read(other);
      if (printer.records() > 0 || (failed && failed->code != ErrorCode::forbidden)) {
        failure = std::move(failed);
      }
    }
  }
  progress.finish(state(), clock.now());
  return finish_printing(arguments, printer, failure, clock.now() - begun);
}

Exit run_find(const Arguments& arguments, client::Client& client) {
  Printer printer(arguments);
  // A write with a context replaces the values, so only a reader of these values gets it.
  if (arguments.json && !arguments.format && arguments.shape == client::RangeShape::records)
    printer.show_contexts();
  const SystemClock clock;
  const Instant begun = clock.now();
  const auto failure = print_matches(arguments, client, printer);
  if (!failure && printer.records() == 0) explain_no_match(arguments, client);
  return finish_printing(arguments, printer, failure, clock.now() - begun);
}

}  // namespace coterie::tool
