#include <algorithm>
#include <utility>

#include "base/limits/s3_limits.h"
#include "base/planted.h"
#include "base/wire/file_index.h"
#include "node/ports/s3/index/restore.h"
#include "node/ports/s3/index/serve.h"

namespace coterie::s3 {
namespace {

Outcome<OpenUpload> living_upload(Index& index, const UploadId& upload) {
  const auto open = index.get<OpenUpload>(Kind::open, upload);
  if (is_planted("late commit") && open) return *open;
  if (open && !open->is_given_up) return *open;
  return refusal(
      Fault::request_timeout,
      "the upload was given up, because it was silent for too long or its bucket was deleted");
}

/// Sets the time of each record of garbage to now, if that time is later than `latest_ms`.
void redate_garbage(Index& index, std::uint64_t latest_ms) {
  Bytes after;
  ByteWriter(after).u64_sorted(latest_ms + 1);
  while (const auto row = index.at(Kind::garbage, index.seek(Kind::garbage, after))) {
    if (index.is_full()) return;
    const auto uploads = index.decode<Extents>(row->value);
    if (uploads.empty()) return;
    index.remove(Kind::garbage, row->name);
    for (const Extent& each : uploads) index.head().sizes.garbage_bytes -= each.bytes;
    index.discard(uploads);
  }
}

}  // namespace

Outcome<ReplyTo<Open>> serve(Index& index, const Open& call) {
  if (auto fine = admit_attributes(index, call.name, {.visibility = call.visibility}); !fine)
    return std::unexpected(fine.error());
  Algorithm algorithm = Algorithm::none;
  if (!call.multipart.empty()) {
    const auto multipart =
        index.get<Multipart>(Kind::multipart, multipart_name(call.name, call.multipart));
    if (!multipart) return refusal(Fault::no_such_upload);
    algorithm = multipart->checksum.algorithm;
  } else if (!call.conditions.match.empty() || !call.conditions.none_match.empty()) {
    const auto fine = check_conditions(call.conditions, index.get<Object>(Kind::object, call.name));
    if (!fine) return std::unexpected(fine.error());
  }
  // A part may replace another one, so only its commit checks the size limit.
  if (index.head().features.max_bytes != 0 && call.multipart.empty()) {
    const auto fine =
        check_room(index, call.least_bytes, index.get<Object>(Kind::object, call.name));
    if (!fine) return std::unexpected(fine.error());
  }
  const UploadId id = index.new_id(call.salt);
  index.put(Kind::open, id, OpenUpload{.time_ms = index.now_ms(), .bytes = call.bytes});
  return {{id, algorithm}};
}

Outcome<Done> serve(Index& index, const Renew& call) {
  const auto open = living_upload(index, call.upload);
  if (!open) return std::unexpected(open.error());
  index.put(Kind::open, call.upload,
            OpenUpload{.time_ms = index.now_ms(), .bytes = std::max(open->bytes, call.bytes)});
  return {};
}

// An upload that is given up keeps its record, which does not grow. So this works on full disks.
Outcome<Done> serve(Index& index, const Abandon& call) {
  const auto open = living_upload(index, call.upload);
  if (!open) return {};
  if (call.bytes == 0) {
    index.remove(Kind::open, call.upload);
  } else {
    index.put(Kind::open, call.upload,
              OpenUpload{index.now_ms(), std::min(open->bytes, call.bytes), true});
  }
  return {};
}

Outcome<void> keep_upload(Index& index, const UploadId& upload, std::uint64_t bytes) {
  const auto open = living_upload(index, upload);
  if (!open) return std::unexpected(open.error());
  if (bytes > open->bytes) return refusal(Fault::internal_error, "an upload exceeds its bound");
  index.remove(Kind::open, upload);
  index.put(Kind::kept, upload, Done{});
  return {};
}

Outcome<Tended> serve(Index& index, const Tend& call) {
  // A clock that ran ahead must not keep blocks until its time has come.
  const std::uint64_t latest_ms = index.now_ms() + call.silence_ms;
  redate_garbage(index, latest_ms);
  Tended out{.head = index.stored_head()};
  std::uint64_t given_up_bytes = 0;
  std::size_t uploads = 0;
  const auto running_restore = tend_restore(index, call.silence_ms);
  std::size_t next = index.seek(Kind::open);
  for (std::size_t seen = 0; seen < limits::s3_page && !index.is_full(); ++seen) {
    const auto row = index.at(Kind::open, next++);
    if (!row) break;
    auto open = index.decode<OpenUpload>(row->value);
    if (const auto restored = decoded<RestoredUpload>(row->value)) {
      if (restored->run == running_restore) {
        next = behind_restored_uploads(index, row->name);
        continue;
      }
      // Its restore has ended. No client has seen these blocks, so they need not wait.
      open = {.bytes = open.bytes, .is_given_up = true};
    }
    if (open.is_given_up) given_up_bytes += open.bytes;
    if (open.time_ms > latest_ms) {
      index.put(Kind::open, row->name, OpenUpload{index.now_ms(), open.bytes, open.is_given_up});
    }
    const std::uint64_t due_ms = open.time_ms + (open.is_given_up ? call.wait_ms : call.silence_ms);
    if (due_ms > index.passed_ms()) continue;
    if (!open.is_given_up) {
      index.put(Kind::open, row->name, OpenUpload{index.now_ms(), open.bytes, true});
    } else if (++uploads <= limits::s3_step / 2) {
      out.garbage.emplace_back(sort_key(Kind::open, row->name),
                               Extents{{.upload = Bytes(row->name), .bytes = open.bytes}});
    }
  }
  if (out.head) out.head->sizes.garbage_bytes += given_up_bytes;
  uploads = 0;
  for (std::size_t i = index.seek(Kind::garbage); uploads < limits::s3_step; ++i) {
    const auto row = index.at(Kind::garbage, i);
    if (!row || ByteReader(row->name).u64_sorted() + call.wait_ms > index.passed_ms()) break;
    out.garbage.emplace_back(sort_key(Kind::garbage, row->name), index.decode<Extents>(row->value));
    uploads += std::max<std::size_t>(out.garbage.back().second.size(), 1);
  }
  return out;
}

Outcome<Done> serve(Index& index, const Forget& call) {
  for (const BytesView key : call.keys) {
    if (key.starts_with(std::to_underlying(Kind::open))) index.remove(Kind::open, key.substr(1));
    if (!key.starts_with(std::to_underlying(Kind::garbage))) continue;
    for (const Extent& each :
         index.get<Extents>(Kind::garbage, key.substr(1)).value_or(Extents())) {
      index.remove(Kind::kept, each.upload);
      index.head().sizes.garbage_bytes -= each.bytes;
    }
    index.remove(Kind::garbage, key.substr(1));
  }
  return {};
}

Outcome<std::vector<UploadId>> serve(Index& index, const FindOrphans& call) {
  std::vector<UploadId> out;
  if (!index.stored_head()) {
    // An absent index may be lost. Only the catalog can confirm that the bucket is gone.
    Index catalog(index.draft().other(catalog_key));
    if (!catalog.has(Kind::witness, {}) || catalog.has(Kind::entry, call.bucket)) return out;
  }
  for (const UploadId& upload : call.uploads) {
    const bool is_open = index.has(Kind::open, upload) && !is_planted("swept upload");
    if (!is_open && !index.has(Kind::kept, upload)) out.push_back(upload);
  }
  return out;
}

}  // namespace coterie::s3
