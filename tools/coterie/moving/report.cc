#include "tools/coterie/moving/report.h"

#include <array>
#include <chrono>
#include <cstdio>

#include "tools/coterie/files/text.h"
#include "tools/coterie/output.h"

namespace coterie::tool {

std::string counted(std::uint64_t count, const char* one, const char* several) {
  return grouped(count) + " " + (count == 1 ? one : several);
}

Progress::State state_of(const KeyTally& tally, std::optional<std::uint64_t> total) {
  return {.done = tally.keys() - tally.failed,
          .failed = tally.failed,
          .total = total,
          .read = tally.keys()};
}

std::string sum_up(const KeyTally& tally, const std::string& verb, Duration time, bool as_json) {
  for (const std::string& line : tally.complaints) tell(line);
  const std::uint64_t more = tally.failed + tally.failed_libraries - tally.complaints.size();
  if (more > 0) tell("and " + grouped(more) + " more");
  std::array<char, 32> seconds{};
  std::snprintf(seconds.data(), seconds.size(), "%.2f",
                std::chrono::duration<double>(time).count());
  if (as_json) {
    const auto field = [](const char* name, std::uint64_t number) {
      return "\"" + std::string(name) + "\":" + std::to_string(number) + ",";
    };
    return "{" + field("keys", tally.keys()) + field("imported", tally.moved) +
           field("existed", tally.existed) + field("expired", tally.expired) +
           field("vanished", tally.vanished) + field("evicted", tally.evicted) +
           field("failed", tally.failed) + field("libraries", tally.libraries) +
           field("failed_libraries", tally.failed_libraries) + "\"seconds\":" + seconds.data() +
           "}";
  }
  std::string out = counted(tally.keys(), "key", "keys") + " in " + seconds.data() + " s (" +
                    grouped(rate_of(tally.keys(), time)) + "/s): " + grouped(tally.moved) + " " +
                    verb + ", " + grouped(tally.failed) + " failed";
  if (tally.existed > 0) out += ", " + grouped(tally.existed) + " existed already";
  if (tally.expired > 0) out += ", " + grouped(tally.expired) + " skipped because expired";
  if (tally.vanished > 0)
    out += "; " + grouped(tally.vanished) + " more vanished before they were read";
  if (tally.libraries > 0)
    out += "; " + counted(tally.libraries, "library", "libraries") + " of functions";
  return out;
}

Exit exit_after(const KeyTally& tally) {
  return tally.failed + tally.failed_libraries + tally.evicted > 0 ? Exit::failed : Exit::success;
}

}  // namespace coterie::tool
