#include "node/ports/admin/api/records_admin.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "base/limits.h"
#include "base/text/base64.h"
#include "base/utf8.h"
#include "node/accounts/record_access.h"
#include "node/ports/admin/api/explain.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/reading_limits.h"

namespace coterie::admin {
namespace {

/// An empty key stands for the whole bucket.
std::optional<Error> objection_to_read(const HttpRequest& request, const Bucket& bucket,
                                       BytesView key) {
  if (request.account == nullptr) return std::nullopt;
  return objection_to_use(*request.visitor, *request.account, accounts::Role::read, bucket, key);
}

bool may_read_some_key(const HttpRequest& request, const Bucket& bucket) {
  const auto opens_it = [&](const accounts::Grant& grant) {
    return !objection_to_read(request, bucket, grant.prefix);
  };
  return request.account == nullptr || std::ranges::any_of(request.account->grants, opens_it);
}

void add_bytes(Json& to, const std::string& name, BytesView bytes) {
  if (is_utf8(bytes)) {
    to[name] = bytes;
  } else {
    to[name + "_base64"] = to_base64(bytes);
  }
}

ReadPage reader_for(const Source& source, Duration time) {
  return [&source, deadline = Deadline::clock::now() + time](const PageRead& read) {
    return std::move(source.read({read}, deadline).front());
  };
}

Json readable_buckets(const Epoch& epoch, const HttpRequest& request) {
  Json names = Json::array();
  for (const Bucket& bucket : epoch.buckets()) {
    if (may_browse(request, bucket)) names.push_back(bucket.name);
  }
  return {{"buckets", std::move(names)}};
}

/// Adds the keys that a short scan of the bucket finds. Returns true if it has seen all of them.
bool scan_for_keys(const ReadPage& read, const Epoch& epoch, const Bucket& bucket,
                   std::set<Bytes>& keys) {
  // The partitions take turns, so that one key with many records does not hide the others.
  std::deque<PageRead> waiting;
  for (std::uint32_t partition = 0; partition < epoch.partitions(); ++partition) {
    waiting.push_back({.bucket = bucket.id,
                       .partition = PartitionId{partition},
                       .records = limits::admin_keys_page_records});
  }
  for (; !waiting.empty(); waiting.pop_front()) {
    const auto page = read(waiting.front());
    if (!page) return false;
    for (const PageRecord& record : page->records) {
      if (keys.size() >= limits::admin_keys) return false;
      keys.insert(record.partition_key);
    }
    if (page->next.empty()) continue;
    waiting.front().cursor = page->next;
    waiting.push_back(waiting.front());
  }
  return true;
}

Result<Json> readable_keys(const Epoch& epoch, const Bucket& bucket, const HttpRequest& request,
                           const Source& source) {
  const auto no_scan = objection_to_read(request, bucket, "");
  if (no_scan && !may_read_some_key(request, bucket)) return std::unexpected(*no_scan);
  const ReadPage read = reader_for(source, limits::admin_keys_time);
  std::set<Bytes> keys;
  // `coterie analyze` names its key after the bucket that it reads. A scan of a large store would
  // not come to these keys in time.
  for (const Bucket& other : epoch.buckets()) {
    if (keys.size() >= limits::admin_keys) break;
    if (!other.has_feed() || objection_to_read(request, bucket, other.name)) continue;
    const auto page =
        first_records(read, {.bucket = bucket.id, .partition_key = other.name, .records = 1});
    if (page && !page->records.empty()) keys.insert(other.name);
  }
  const bool is_whole = !no_scan && scan_for_keys(read, epoch, bucket, keys);
  Json list = Json::array();
  for (const Bytes& key : keys) add_bytes(list.emplace_back(), "key", key);
  return Json{{"keys", std::move(list)}, {"cut", !is_whole}};
}

Result<Json> records_of_key(const Bucket& bucket, const Bytes& key, const HttpRequest& request,
                            const Source& source) {
  if (const auto objection = objection_to_read(request, bucket, key)) {
    return std::unexpected(*objection);
  }
  const auto from = bytes_parameter(request, "from");
  if (!from) return std::unexpected(from.error());
  if (key.size() + from->size() > limits::key_bytes) {
    return fail(ErrorCode::too_large,
                "key and from may have " + std::to_string(limits::key_bytes) + " bytes together");
  }
  const auto last = last_records(reader_for(source, limits::admin_records_time),
                                 {.bucket = bucket.id, .partition_key = key, .from = *from});
  if (!last) return std::unexpected(last.error());
  Json list = Json::array();
  for (const PageRecord& record : last->records) {
    Json& entry = list.emplace_back();
    add_bytes(entry, "sort_key", record.sort_key);
    add_bytes(entry, "value", record.value);
  }
  return Json{{"records", std::move(list)}, {"cut", last->is_cut}};
}

Result<Json> asked_records(const Epoch& epoch, const HttpRequest& request, const Source& source) {
  const auto key = bytes_parameter(request, "key");
  if (!key) return std::unexpected(key.error());
  const auto name = request.parameters.find("bucket");
  if (name == request.parameters.end()) {
    if (key->empty()) return readable_buckets(epoch, request);
    return fail(ErrorCode::invalid_argument, "name the bucket of the key with ?bucket=NAME");
  }
  const Bucket* bucket = epoch.bucket(name->second);
  if (bucket == nullptr || bucket->is_system()) {
    return fail(ErrorCode::unknown_bucket, "there is no bucket \"" + name->second + "\"");
  }
  return key->empty() ? readable_keys(epoch, *bucket, request, source)
                      : records_of_key(*bucket, *key, request, source);
}

}  // namespace

bool may_browse(const HttpRequest& request, const Bucket& bucket) {
  const bool is_inner = bucket.is_system() || bucket.is_staging() || bucket.holds_files() ||
                        bucket.name == cursor_bucket_name;
  return !is_inner && may_read_some_key(request, bucket);
}

Result<std::string> records_document(const Epoch& epoch, const HttpRequest& request,
                                     const Source& source) {
  const auto fields = asked_records(epoch, request, source);
  if (!fields) return std::unexpected(fields.error());
  Json out = {{"format", 1}};
  out.update(*fields);
  return one_line(out) + "\n";
}

}  // namespace coterie::admin
