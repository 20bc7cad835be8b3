#pragma once

#include <doctest/doctest.h>

#include <chrono>
#include <set>

#include "base/limits/s3_limits.h"
#include "base/wire/file_index.h"
#include "node/ports/s3/index/function.h"
#include "node/ports/s3/index/index.h"
#include "redis_formats/record_roles.h"
#include "tests/unit/registers/stored.h"

namespace coterie::s3 {

using registers::Draft;
using std::chrono::days;
using std::chrono::milliseconds;

inline constexpr std::uint64_t ms_a_day = 86'400'000;

/// Runs a call as one change, which must keep to the limits of a register.
template <class Call>
Outcome<ReplyTo<Call>> run_on(Draft& draft, const Call& call,
                              const std::optional<Asker>& asker = {}) {
  const Bytes result = index_function().run(draft, arguments_of(call, asker)).value();
  REQUIRE(draft.check_change(result.size()).has_value());
  REQUIRE(result.size() <= limits::register_outcome_bytes);
  draft.finish();
  return reply_in<ReplyTo<Call>>(result);
}

inline Part paper_part(std::uint32_t number, std::uint64_t bytes) {
  return {.number = number,
          .stamp = {.bytes = bytes, .md5 = Bytes(16, 'm')},
          .checksum = {.algorithm = Algorithm::sha256, .digest = Bytes(32, 's')}};
}

/// The index of an open bucket. Its objects exist only on paper, because they have no blocks.
struct PaperBucket {
  PaperBucket() {
    stored.page_bytes = limits::register_page_bytes;
    stored.now = WallTime(days(20'000) + std::chrono::hours(1));
    stored.round([](Draft& draft) {
      Index index(draft);
      index.head().is_open = true;
      REQUIRE(index.finish().has_value());
    });
  }

  template <class Call>
  Outcome<ReplyTo<Call>> operator()(const Call& call) {
    Outcome<ReplyTo<Call>> reply = refusal(Fault::internal_error);
    stored.round([&](Draft& draft) { reply = run_on(draft, call, asker); });
    return reply;
  }

  /// Makes the call if full disks allow it. Otherwise it returns false.
  template <class Call>
  bool on_full_disks(const Call& call) {
    const Error no_room{.code = ErrorCode::refused};
    const Register base = stored.contents();
    const auto source = [this](const PageName& page) -> Result<Bytes> {
      return stored.pages[page.number];
    };
    Draft draft(base, {.roles = redis::record_roles,
                       .now = stored.now,
                       .key = "key",
                       .stored_through = base.page_counter,
                       .source = source,
                       .no_room = &no_room});
    const Bytes result = index_function().run(draft, arguments_of(call)).value();
    return draft.check_change(result.size()) && (*this)(call);
  }

  UploadId open(std::uint64_t bytes) { return (*this)(Open{.bytes = bytes}).value().first; }
  Stored put(const std::string& name, std::uint64_t bytes, const Pairs& tags = {}) {
    const Object object{.stamp = {.bytes = bytes, .md5 = Bytes(16, 'm')},
                        .upload = open(bytes),
                        .attributes = {.tags = tags}};
    return (*this)(Commit{.name = name, .object = object}).value();
  }

  /// Uploads parts, and returns the call that joins them.
  Complete upload_parts(const std::string& name, std::uint32_t parts, std::uint64_t bytes,
                        const Checksum& of_parts = paper_part(1, 0).checksum) {
    const Multipart kind{.checksum = {.algorithm = of_parts.algorithm, .is_composite = true}};
    Complete call{.name = name, .multipart = (*this)(BeginMultipart{name, kind}).value()};
    const auto add_part = [&](Draft& draft) {
      Part part = paper_part(static_cast<std::uint32_t>(call.parts.size() + 1), bytes);
      part.checksum = of_parts;
      call.parts.push_back(part);
      part.upload = run_on(draft, Open{name, {}, call.multipart, bytes}).value().first;
      REQUIRE(run_on(draft, CommitPart{name, call.multipart, part}).has_value());
    };
    while (call.parts.size() < parts) {
      stored.round([&](Draft& draft) {
        for (int i = 0; i < 100 && call.parts.size() < parts; ++i) add_part(draft);
      });
    }
    return call;
  }

  /// Forgets all garbage, as on full disks. Returns its size.
  std::uint64_t collect() {
    std::uint64_t bytes = 0;
    std::set<UploadId> seen;
    while (true) {
      const Tended tended = (*this)(Tend{.silence_ms = ms_a_day}).value();
      if (tended.garbage.empty()) return bytes;
      Forget forget;
      for (const auto& [key, extents] : tended.garbage) {
        forget.keys.push_back(key);
        for (const Extent& each : extents) {
          REQUIRE(seen.insert(each.upload).second);
          bytes += each.bytes;
        }
      }
      REQUIRE(on_full_disks(forget));
    }
  }

  void expire() {
    Bytes next = (*this)(Expire{}).value();
    while (!next.empty()) next = (*this)(Expire{next}).value();
  }

  std::string names(bool of_multiparts = false) {
    const Listing listing = (*this)(List{.is_of_multiparts = of_multiparts, .most = 100}).value();
    std::string out;
    for (const auto& entry : listing.entries) out += entry.name + ' ';
    return out;
  }
  Sizes sizes() { return (*this)(ReadBucket{}).value().first.sizes; }
  /// Returns true if only the head is left, and it counts nothing.
  bool is_clean() {
    std::size_t records = 0;
    stored.round([&](Draft& draft) { records = draft.size(); });
    return records == 1 && sizes() == Sizes();
  }

  registers::Stored stored;
  std::optional<Asker> asker;
};

using file_restore::Step;

/// One run of a restore from the index `backup` into `bucket`.
struct PaperRestore {
  Result<Bytes> operator()(Step step, BytesView data = {}) {
    Result<Bytes> reply;
    bucket.stored.round([&](Draft& draft) {
      reply = index_function().run(draft, file_restore::encode({step, run, 7, replaces, data}));
      if (!reply) return draft.undo();
      REQUIRE(draft.check_change(reply->size()).has_value());
      draft.finish();
    });
    return reply;
  }
  void repeat(Step step) {
    for (Bytes reply; reply.empty();) reply = (*this)(step).value();
  }

  /// Takes the steps that come before the blocks.
  void prepare() {
    stage();
    repeat(Step::open);
  }
  void stage() {
    Bytes records;
    backup.stored.round([&](Draft& draft) {
      for (std::size_t i = 0; i < draft.size(); ++i) {
        const RegisterEntry entry = draft.at(i);
        if (!file_restore::needed_kinds.contains(entry.sort_key.front())) continue;
        ByteWriter(records).sized(entry.sort_key);
        ByteWriter(records).sized(entry.value);
      }
    });
    REQUIRE((*this)(Step::begin).has_value());
    REQUIRE((*this)(Step::stage, records).has_value());
  }
  UploadId new_id(const UploadId& old) {
    return decoded<Bytes>((*this)(Step::translate, encoded(old)).value()).value();
  }

  PaperBucket& backup;
  PaperBucket& bucket;
  std::uint64_t run = 1;
  bool replaces = true;
};

}  // namespace coterie::s3
