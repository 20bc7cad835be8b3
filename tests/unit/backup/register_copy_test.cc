#include "tools/backup/register_copy.h"

#include <doctest/doctest.h>

#include "base/random.h"
#include "node/registers/backup.h"
#include "tests/unit/backup/memory_files.h"
#include "tests/unit/registers/stored.h"
#include "tools/backup/directory.h"

namespace coterie::backup::register_copy_test {
namespace {

using registers::Draft;
using Model = std::map<Bytes, Bytes>;

/// A register that changes before and after each call of a backup, within the same round.
struct Busy {
  void change(Draft& draft, int times) {
    for (int i = 0; i < times; ++i) {
      const Bytes key = random.chance(0.01) ? "" : std::to_string(100 + random.below(900));
      if (random.chance(0.9)) {
        model[key] = std::to_string(random.below(1000));
        draft.put(key, model[key], 0);
        continue;
      }
      const Bytes to = key.substr(0, 2) + '~';
      if (key.empty()) continue;
      model.erase(model.lower_bound(key), model.lower_bound(to));
      draft.remove_range(key, to);
    }
    draft.finish();
  }

  Result<Bytes> read(wire::ChangesRead asked) {
    ++calls;
    asked.bytes /= 1000;
    Result<Bytes> answer;
    stored.round([&](Draft& draft) {
      change(draft, changes_a_call);
      answer = registers::run_backup(draft, wire::encode(asked));
      at_last_call = model;
      change(draft, changes_a_call);
    });
    return answer;
  }

  /// Makes a backup, and returns true if it has exactly the records of one moment.
  bool back_up() {
    calls = 0;
    Model copied;
    Pace pace(0);
    const auto made =
        directory.write(base, [&](Items& known, const Blocks& scratch, const ItemSink& sink) {
          const RegisterCopy copy{"key", [this](const auto& asked) { return read(asked); }, known,
                                  scratch, pace};
          REQUIRE(copy_register(copy, [&](const Item& item) {
            if (const auto record = wire::decode_register_record(item.value)) {
              copied.emplace(item.key.substr(4), record->value);
            }
            return sink(item);
          }));
          return Result<std::string>();
        });
    base = *directory.open(made->number);
    return copied == at_last_call;
  }

  Random random;
  registers::Stored stored;
  Model model;
  Model at_last_call;
  int changes_a_call = 0;
  int calls = 0;
  MemoryFiles files;
  Directory directory{files};
  Chain base;
};

}  // namespace

TEST_CASE("a register that changes between all calls is backed up in one state") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    Busy busy{.random = Random(seed), .changes_a_call = static_cast<int>(seed)};
    busy.stored.round([&](Draft& draft) { busy.change(draft, 600); });
    REQUIRE(busy.stored.contents().height >= 3);
    CHECK(busy.back_up());
    CHECK(busy.calls > 10);
    for (int i = 0; i < 10; ++i) CHECK(busy.back_up());
  }
}

TEST_CASE("a later backup reads only the changed pages of a register") {
  Busy busy{.random = Random(1)};
  busy.stored.round([&](Draft& draft) { busy.change(draft, 600); });
  CHECK(busy.back_up());
  busy.stored.round([&](Draft& draft) { busy.change(draft, 1); });
  CHECK(busy.back_up());
  CHECK(busy.calls == 1);
  CHECK(busy.stored.loaded < busy.stored.pages.size() / 5);
}

}  // namespace coterie::backup::register_copy_test
