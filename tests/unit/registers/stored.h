#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "node/registers/draft.h"
#include "redis_formats/record_roles.h"

namespace coterie::registers {

/// A register whose pages are stored apart after each round.
struct Stored {
  void round(const std::function<void(Draft&)>& work) {
    loaded = 0;
    const Register base = contents();
    Draft draft(base, {.roles = redis::record_roles,
                       .now = now,
                       .page_bytes = page_bytes,
                       .key = "key",
                       .stored_through = base.page_counter,
                       .source = [this](const PageName& page) -> Result<Bytes> {
                         ++loaded;
                         if (lost.contains(page.number)) return fail(ErrorCode::corrupt, "lost");
                         return pages[page.number];
                       },
                       .flush = flush});
    work(draft);
    if (draft.is_stuck()) return;
    draft.finish();
    draft.erase_dropped();
    root = encode_register("key", draft.close({.counter = 1}));
    const Register after = contents();
    for (const HeldPage& held : after.held) {
      pages[held.page.number] = held.record;
      const auto page = decode_register(page_key("key", held.page.number), held.record);
      if (records_in(*page) == 0) pages.erase(held.page.number);
    }
  }
  void fill(int records, std::uint64_t expires_ms = 0) {
    round([&](Draft& draft) {
      for (int i = 0; i < records; ++i) draft.put("r" + std::to_string(i), "value", expires_ms);
    });
  }
  void tidy() {
    const auto now_ms = static_cast<std::uint64_t>(now.time_since_epoch().count());
    for (int i = 0; i < 100 && needs_tidying(contents(), now_ms); ++i) round([](Draft&) {});
  }
  [[nodiscard]] Register contents() const {
    return root.empty() ? Register{} : *decode_register("key", root);
  }

  std::size_t page_bytes = 100;
  WallTime now;
  FlushState flush;
  Bytes root;
  std::map<std::uint64_t, Bytes> pages;
  std::set<std::uint64_t> lost;  // the numbers of pages that no owner has
  std::size_t loaded = 0;
};

}  // namespace coterie::registers
