#include <array>
#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "node/registers/calls.h"
#include "redis_formats/record_roles.h"
#include "storage/counts/shard_counts.h"
#include "storage/counts/weight.h"
#include "storage/records/record.h"
#include "storage/records/register_skim.h"

using namespace coterie;

// The input is read as a register that gets the right checksum, as the answer to an RPC, and as
// the arguments of each function, which runs on a locked register and on a free one.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView input(reinterpret_cast<const char*>(data), size);
  Bytes sealed(input);
  ByteWriter(sealed).u64(record_checksum("key", input));
  if (const auto decoded = decode_register("key", sealed)) {
    const Bytes again = encode_register("key", *decoded);
    check(decode_register("key", again) == *decoded, "a register comes back from its bytes");
  }
  check(skim_register(sealed, [](const RegisterEntry&) {}) || !decode_register("key", sealed),
        "each register can be skimmed");
  (void)weigh(redis::record_roles, Bytes(13, '\0') + "\1k", sealed);
  ShardCounts(1).restore(PartitionId{0}, {.hash = 1, .records = 1}, input);
  if (auto entry = registers::decode_read_entry(input)) {
    (void)registers::update_entry(*entry, registers::Rpc::Kind::pages, input);
  }
  if (const auto reply = wire::decode_range_reply(input)) {
    const Bytes again = wire::encode(*reply);
    check(wire::encode(wire::decode_range_reply(again).value()) == again,
          "the reply to a range comes back from its bytes");
  }

  const auto run = [input](const registers::Function& function, bool is_locked) {
    Register base;
    if (is_locked) base.marks.lock = {.home = "home", .revision = 1};
    base.entries = {{.sort_key = "", .value = "first"}, {.sort_key = "m", .value = "second"}};
    registers::Draft draft(base, {.roles = redis::record_roles, .page_bytes = 50, .key = "key"});
    registers::Calls calls("key", 1);
    calls.add({.function = &function,
               .arguments = Bytes(input),
               .id = {.high = 1, .low = 1},
               .only_reads = function.only_reads(input)});
    calls.begin_round();
    if (calls.run(draft) != registers::Calls::Next::propose || draft.is_stuck()) return;
    const Bytes stored = encode_register("key", draft.close({.counter = 1}));
    check(decode_register("key", stored).has_value(), "a function leaves a readable register");
  };
  for (const char* name : {"batch", "transact", "range", "remove_range"})
    run(*registers::find_function(name), false);
  for (const auto& function : registers::rpc_functions()) {
    for (const bool is_locked : {false, true}) run(function, is_locked);
  }
  return 0;
}
