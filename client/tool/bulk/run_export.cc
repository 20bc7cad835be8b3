#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env/posix/system.h"
#include "base/limits.h"
#include "client/tool/bulk/export.h"
#include "client/tool/bulk/redis_export.h"
#include "client/tool/commands.h"
#include "client/tool/files/json.h"
#include "client/tool/files/text.h"
#include "client/tool/files/tsv.h"
#include "client/tool/moving/rdb_export.h"
#include "client/tool/output.h"
#include "client/tool/progress.h"
#include "redis_formats/partition_key.h"

namespace coterie::tool {
namespace {

using namespace std::chrono_literals;

/// Prints each record as a line. If a record has concurrent values, each value gets a line.
class Printer {
 public:
  explicit Printer(Format format) : format_(format) {}

  void print(client::ScanRecord record) {
    if (record.siblings.empty()) return;
    ++records_;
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
    std::string line = format_ == Format::tsv ? to_tsv(record) : to_json_line(record, redis_type);
    line.push_back('\n');
    // If the first key looks like a byte-order mark or the header of a compressed file, print an
    // empty line first, so that `import` does not misdetect the file type. `import` ignores empty
    // lines.
    if (std::exchange(is_at_begin_, false) && may_be_mistaken(line)) line.insert(0, 1, '\n');
    is_good_ = is_good_ && std::fwrite(line.data(), 1, line.size(), stdout) == line.size();
  }

  Format format_;
  bool is_at_begin_ = true;
  std::uint64_t records_ = 0;
  std::uint64_t with_siblings_ = 0;
  std::uint64_t expiries_lost_ = 0;
  bool is_good_ = true;
};

/// Returns a function that scans. If there is a `decoder`, it takes the Redis data out of each
/// page.
BucketReader::Scan scan_of(client::Client& client, const client::ScanOptions& options,
                           RedisDecoder* decoder) {
  return [&client, options, decoder](const client::Range& range, client::Cursor cursor,
                                     client::Callback<client::ScanPage> done) {
    client.scan(range, std::move(cursor), options,
                [range, decoder, then = std::move(done)](Result<client::ScanPage> page) mutable {
                  if (page && decoder != nullptr) decoder->extract(range, *page);
                  then(std::move(page));
                });
  };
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

}  // namespace

Exit run_export(const Arguments& arguments, client::Client& client) {
  if (arguments.is_rdb) return run_rdb_export(arguments, client);
  const Format by_flag = arguments.json ? Format::json_lines : Format::tsv;
  Printer printer(arguments.format.value_or(by_flag));
  RedisDecoder decoder(
      [&printer](const FileRecord& record, redis::Type type) { printer.print(record, type); });
  // A range of sort keys may separate the elements of a collection from its name.
  const bool decodes =
      !arguments.is_raw && arguments.sort_key.empty() && arguments.sort_key_to.empty();
  const BucketReader::Scan scan = scan_of(client, {.r = arguments.r}, decodes ? &decoder : nullptr);
  const SystemClock clock;
  const Instant begun = clock.now();
  Progress progress(arguments.progress, "exported", begun);
  const auto state = [&] {
    return Progress::State{.done = printer.records(), .read = printer.records()};
  };
  const auto read = [&](BytesView partition_key) {
    BucketReader reader(
        {.range = {.bucket = arguments.bucket,
                   .partition_key = Bytes(partition_key),
                   .sort_key_from = arguments.sort_key,
                   .sort_key_to = arguments.sort_key_to},
         .partitions = client.partitions(),
         .in_flight = arguments.in_flight},
        scan, [&printer](client::ScanRecord record) { printer.print(std::move(record)); });
    Result<void> strings;
    while (reader.start(), !reader.is_done()) {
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
  if (!printer.is_good() && is_reader_gone()) return Exit::success;
  if (failure) return complain(arguments, *failure);
  if (!printer.is_good()) {
    return complain(arguments, {.code = ErrorCode::io, .message = "cannot write standard output"});
  }
  print_export_summary(printer, clock.now() - begun);
  return Exit::success;
}

}  // namespace coterie::tool
