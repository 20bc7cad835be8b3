#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "storage/records/register.h"
#include "tests/unit/index/rig.h"

/// Registers and pages for the tests of indexes in linearizable buckets.
namespace coterie::index::rig {

inline SharedEpoch epoch_with_registers() {
  EpochContents contents = epoch_of()->contents();
  contents.buckets[0].kind = BucketKind::linearizable;
  return shared(std::move(contents));
}

inline Bytes page_of(BytesView key, std::uint64_t number, std::uint64_t version,
                     std::vector<RegisterEntry> entries) {
  return encode_register(page_key(key, number),
                         {.accepted = page_ballot(version), .entries = std::move(entries)});
}

inline std::vector<Bytes> keys_in_reply(Copy& copy, wire::IndexScan scan) {
  scan.bucket = shop;
  scan.index = copy.indexes().newest_id();
  scan.limit_records = limits::scan_page_records;
  KeptIndex::Page page;
  check(copy.indexes().read(scan, page).has_value(), "the index answers");
  std::vector<Bytes> out;
  for (const auto& entry : scan.asks_for_marks ? page.reply.marks : page.reply.entries) {
    out.emplace_back(entry.key);
  }
  return out;
}

/// Returns the keys of the records that have an entry for this text.
inline std::vector<Bytes> named_for(Copy& copy, const Bytes& text) {
  const KeptIndex& index = copy.indexes().kept().rbegin()->second;
  const Bytes term =
      copy.indexes()
          .reader()
          .terms_of_text("{\"a\":\"" + text + "\"}", *index.bucket, std::array{index.definition})
          .front()
          .all.at(0);
  const Bytes end = end_of_prefix(term);
  return keys_in_reply(copy, {.ranges = {{term, end, static_cast<std::uint16_t>(term.size())}}});
}

inline std::vector<Bytes> marks_of(Copy& copy) {
  return keys_in_reply(copy, {.asks_for_marks = true});
}

}  // namespace coterie::index::rig
