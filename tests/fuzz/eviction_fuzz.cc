// Decodes the reports of shards and the arguments of the function "evict".

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/check.h"
#include "node/eviction/function.h"
#include "node/eviction/portions.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace coterie;
  using namespace coterie::eviction;
  const BytesView input(reinterpret_cast<const char*>(data), size);
  if (const auto victims = decode_victims(input)) {
    const Bytes again = encode(*victims);
    check(decode_victims(again) == victims, "the victims survive their encoding");
  }
  const auto report = decode_report(input);
  if (!report) return 0;
  check(encode(*report) == input, "a report has one encoding");
  std::vector<HeardPortion> heard;
  for (const Portion& portion : report->portions) heard.push_back({.portion = &portion});
  const Assessment assessment = assess(heard, 1000);
  check(assessment.owed_bytes <= assessment.bytes, "nobody evicts more than the bucket holds");
  return 0;
}
