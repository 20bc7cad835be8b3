#include "base/session/memory.h"

#include <algorithm>
#include <numeric>
#include <ranges>
#include <tuple>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/planted.h"
#include "base/session/limits.h"
#include "base/text/base64.h"

namespace coterie::session {
namespace {

constexpr std::string_view empty_token = "none";
/// The marks at the start and the end of a token. They are parts with an epoch that name no cluster
/// and the epochs 1 and 0, so nodes of release 0.4 accept them. client/python has them, too.
constexpr std::string_view start_mark = "AQAAAAABXA0";
constexpr std::string_view end_mark = "AQAAAAAA90I";

/// The first byte of a token's part. A part ends with a checksum of two bytes.
enum class Part : std::uint8_t { epoch = 1, wide_floor = 2, key_floor = 3 };
constexpr std::size_t part_checksum_bytes = 2;
/// The characters of both marks and of the longest part with an epoch, with their periods.
constexpr std::size_t token_frame_bytes = 48;
/// The session looks for old floors whenever the horizon has moved this far.
constexpr std::uint64_t forget_step_ms = 1000;

void append_part(std::string& token, Bytes body) {
  ByteWriter(body).u16(static_cast<std::uint16_t>(hash64(body)));
  token.append(".").append(to_url_base64(body));
}

/// Returns true if a token, or a list of joined tokens, has lost its end or its start.
///
/// Tokens of release 0.4 have no start mark, but may have a part that equals the end mark. The
/// Python package of that release sorts the parts, which puts the end mark just before the start
/// mark. It may then send only the first parts.
bool is_cut(const std::vector<std::string_view>& parts) {
  const auto starts = std::ranges::count(parts, start_mark);
  const auto ends = std::ranges::count(parts, end_mark);
  if (starts >= ends) return starts > ends;
  return parts.back() == end_mark && (parts.size() == 1 || !std::ranges::is_sorted(parts));
}

/// Adds a floor to a demand. Floors without dots are joined if they have the same holders.
void add_to_demand(Demand& demand, const Floor& floor, bool keeps_dots) {
  if (keeps_dots && !floor.dots.empty()) return demand.floors.push_back(floor);
  const auto same = std::ranges::find_if(demand.floors, [&floor](const Floor& other) {
    return other.holders == floor.holders && other.excused == floor.excused && other.dots.empty();
  });
  if (same != demand.floors.end()) return same->join(floor);
  demand.floors.push_back(
      {.time_ms = floor.time_ms, .holders = floor.holders, .excused = floor.excused});
}

}  // namespace

Scope Scope::of_range(BucketId bucket, BytesView partition_key) {
  if (partition_key.empty()) return {.bucket = bucket.value};
  return {.bucket = bucket.value,
          .partition_key = static_cast<std::uint16_t>(hash64(partition_key) % UINT16_MAX + 1)};
}

Scope Scope::of_key(BucketId bucket, BytesView partition_key, BytesView sort_key) {
  Scope scope = of_range(bucket, partition_key);
  if (!partition_key.empty()) scope.key = hash64(sort_key, hash64(partition_key)) | 1;
  return scope;
}

Memory::Asked Memory::ask(const Scope& scope) const {
  Demand demand{.cluster = cluster_, .epoch = epoch_};
  const auto add_while = [&](const Scope& first, const auto& is_wanted) {
    for (auto at = entries_.lower_bound({first, {}});
         at != entries_.end() && is_wanted(at->first.scope); ++at) {
      add_to_demand(demand, at->second.floor, scope.key != 0);
      // All owners together hold what any floor demands.
      if (demand.floors.size() <= limits::session_floors_a_request) continue;
      for (const Floor& floor : std::exchange(demand.floors, {}))
        add_to_demand(demand, {.time_ms = floor.time_ms}, false);
    }
  };
  const auto add_exactly = [&](const Scope& wide) {
    add_while(wide, [&wide](const Scope& other) { return other == wide; });
  };
  add_exactly({});
  if (scope.partition_key != 0) add_exactly({.bucket = scope.bucket});
  if (scope.key != 0) {
    add_exactly({.bucket = scope.bucket, .partition_key = scope.partition_key});
    add_exactly(scope);
  } else {
    add_while(scope, [&scope](const Scope& other) {
      return other.bucket == scope.bucket &&
             (scope.partition_key == 0 || other.partition_key == scope.partition_key) &&
             (other.key == 0 || !is_planted("range ignores keys"));
    });
  }
  return {.scope = scope, .demand = encode(demand), .serial = serial_};
}

void Memory::note(const Asked& asked, const Receipt& receipt) {
  if (cluster_ == 0) cluster_ = receipt.cluster;
  if (receipt.cluster == cluster_ || receipt.cluster == 0) epoch_ = std::max(epoch_, receipt.epoch);
  if (lacks_times_ && receipt.floor.time_ms != unknown_time) {
    give_time(asked, receipt.floor.time_ms);
  }
  if (receipt.supersedes && asked.scope.key != 0) {
    for (auto at = entries_.lower_bound({asked.scope, {}});
         at != entries_.end() && at->first.scope == asked.scope;) {
      const bool was_sent = at->second.serial <= asked.serial || is_planted("late receipt wins");
      at = was_sent ? erase(at) : std::next(at);
    }
  }
  if (!receipt.is_everywhere) add(asked.scope, receipt.floor);
  if (receipt.unheard && !is_planted("query leaves no floor")) {
    add(asked.scope, {.time_ms = receipt.floor.time_ms, .excused = *receipt.unheard});
  }
  const auto slack_ms = static_cast<std::uint64_t>(limits::session_slack.count());
  const std::uint64_t old_ms = receipt.horizon_ms - std::min(receipt.horizon_ms, slack_ms);
  if (old_ms > forgotten_ms_ + forget_step_ms) forget_before(old_ms);
  if (bytes_ > bytes_most_) shrink(bytes_most_ - bytes_most_ / 8);
}

/// The floors that a request has carried are older than its answer, so they can take its time.
void Memory::give_time(const Asked& asked, std::uint64_t time_ms) {
  lacks_times_ = false;
  for (auto& entry : entries_) {
    Floor& floor = entry.second.floor;
    if (floor.time_ms != unknown_time) continue;
    bytes_ -= part_bytes(entry);
    if (entry.second.serial <= asked.serial) floor.time_ms = time_ms;
    bytes_ += part_bytes(entry);
    lacks_times_ = lacks_times_ || floor.time_ms == unknown_time;
  }
}

void Memory::add(const Scope& scope, const Floor& floor) {
  const Place place{scope, floor.holders,
                    std::accumulate(floor.excused.begin(), floor.excused.end(), std::uint64_t{0})};
  const auto [entry, is_new] = entries_.try_emplace(place, Entry{.floor = floor});
  if (!is_new) {
    bytes_ -= part_bytes(*entry);
    entry->second.floor.join(floor);
  }
  if (scope.key == 0) entry->second.floor.dots.clear();
  entry->second.serial = ++serial_;
  bytes_ += part_bytes(*entry);
  lacks_times_ = lacks_times_ || floor.time_ms == unknown_time;
}

Memory::Entries::iterator Memory::erase(Entries::iterator entry) {
  bytes_ -= part_bytes(*entry);
  return entries_.erase(entry);
}

/// Lets a floor hold for its bucket, then for all buckets, and at last for all sites.
void Memory::widen(const Place& place) {
  const auto entry = entries_.find(place);
  Floor floor = entry->second.floor;
  erase(entry);
  if (is_planted("forgotten floor is dropped")) return;
  if (place.scope.bucket == 0) floor = {.time_ms = floor.time_ms};
  add({.bucket = place.scope.partition_key == 0 ? 0 : place.scope.bucket}, floor);
}

void Memory::forget_before(std::uint64_t time_ms) {
  forgotten_ms_ = time_ms;
  std::vector<Place> old;
  for (const auto& [place, entry] : entries_) {
    if (place.scope.partition_key != 0 && entry.floor.time_ms < time_ms) old.push_back(place);
  }
  for (const Place& place : old) widen(place);
  // Horizons meet an old floor, so it needs no tags. Each outage would otherwise leave an entry.
  for (auto at = entries_.begin(); at != entries_.end();) {
    const Scope scope = at->first.scope;
    const Floor plain{.time_ms = at->second.floor.time_ms};
    const bool has_old_tags = !at->second.floor.excused.empty() && plain.time_ms < time_ms;
    at = has_old_tags ? erase(at) : std::next(at);
    if (has_old_tags) add(scope, plain);
  }
}

/// Widens the floors that cost least afterwards. A wide floor that only some owner holds makes
/// reads need all owners, and a recent one keeps them dear for longer.
void Memory::shrink(std::size_t bytes) {
  for (int width = 0; bytes_ > bytes && width < 3; ++width) {
    std::vector<std::tuple<bool, std::uint64_t, Place>> order;
    for (const auto& [place, entry] : entries_) {
      const int own_width = (place.scope.partition_key == 0) + (place.scope.bucket == 0);
      if (own_width != width) continue;
      order.emplace_back(place.holders == Holders::some_owner(), entry.floor.time_ms, place);
    }
    std::ranges::sort(order);
    for (auto next = order.begin(); bytes_ > bytes && next != order.end(); ++next) {
      widen(std::get<Place>(*next));
    }
  }
}

/// Returns the characters of the entry's part in a token, with the period before it.
std::size_t Memory::part_bytes(const Entries::value_type& entry) {
  const Scope& scope = entry.first.scope;
  const Floor& floor = entry.second.floor;
  std::size_t bytes = 1 + varint_bytes(scope.bucket) + 2 + (scope.key == 0 ? 0 : 8) +
                      varint_bytes(floor.time_ms) + 4 + 1 + part_checksum_bytes;
  for (const FloorDot& dot : floor.written_dots()) bytes += 8 + varint_bytes(dot.sequence);
  return 1 + (4 * bytes + 2) / 3;
}

std::string Memory::token(std::size_t room) const {
  const std::size_t floor_bytes =
      std::clamp(room, limits::session_token_bytes_least, limits::session_token_bytes) -
      token_frame_bytes;
  if (bytes_ > floor_bytes) {
    Memory shorter = *this;
    shorter.shrink(floor_bytes);
    return shorter.token(room);
  }
  // Otherwise the part with the epoch would equal a mark.
  const bool has_epoch = cluster_ != 0 || epoch_ > 1;
  if (!has_epoch && entries_.empty()) return std::string(empty_token);
  std::string token(start_mark);
  Bytes body(1, static_cast<char>(Part::epoch));
  ByteWriter out(body);
  out.u32(cluster_);
  out.varint(epoch_);
  if (has_epoch) append_part(token, body);
  for (const auto& [place, entry] : entries_) {
    body.assign(1, static_cast<char>(place.scope.key == 0 ? Part::wide_floor : Part::key_floor));
    out.varint(place.scope.bucket);
    out.u16(place.scope.partition_key);
    if (place.scope.key != 0) out.u64(place.scope.key);
    entry.floor.write(out);
    append_part(token, body);
  }
  return token.append(".").append(end_mark);
}

bool Memory::add_part(BytesView body) {
  ByteReader in(body);
  const auto part = static_cast<Part>(in.u8());
  if (part == Part::epoch) {
    const std::uint32_t cluster = in.u32();
    if (cluster_ == 0) cluster_ = cluster;
    has_two_clusters_ = has_two_clusters_ || (cluster != 0 && cluster != cluster_);
    epoch_ = std::max(epoch_, in.varint());
    return in.finished();
  }
  const std::uint64_t bucket = in.varint();
  const Scope scope{.bucket = static_cast<std::uint32_t>(bucket),
                    .partition_key = in.u16(),
                    .key = part == Part::key_floor ? in.u64() : 0};
  Floor floor;
  const bool is_good = (part == Part::key_floor || part == Part::wide_floor) && floor.read(in) &&
                       in.finished() && bucket == scope.bucket &&
                       (scope.key == 0 || scope.partition_key != 0) &&
                       (scope.partition_key == 0 || scope.bucket != 0);
  if (is_good) add(scope, floor);
  return is_good;
}

Result<void> Memory::add_token(std::string_view token) {
  if (token.size() > limits::session_joined_bytes) {
    return fail(ErrorCode::too_large,
                "the session's token has " + std::to_string(token.size()) + " characters; " +
                    std::to_string(limits::session_joined_bytes) + " are the most");
  }
  std::vector<std::string_view> parts;
  for (const auto piece : std::views::split(token, '.')) {
    parts.emplace_back(piece.begin(), piece.end());
  }
  bool is_good = !token.empty() && !is_cut(parts);
  for (const std::string_view text : parts) {
    if (text == empty_token || text == start_mark || text == end_mark) continue;
    const Bytes part = from_any_base64(text).value_or("");
    const BytesView body = BytesView(part).substr(0, part.size() - part_checksum_bytes);
    is_good = is_good && part.size() > part_checksum_bytes &&
              ByteReader(BytesView(part).substr(body.size())).u16() ==
                  static_cast<std::uint16_t>(hash64(body)) &&
              add_part(body);
  }
  if (is_good && has_two_clusters_) {
    return fail(ErrorCode::invalid_argument,
                "the token joins sessions of two clusters; begin a new session for each",
                ErrorReason::bad_session);
  }
  if (is_good) return {};
  return fail(ErrorCode::invalid_argument,
              "the session's token is damaged or cut short; pass it on unchanged, or begin a new "
              "session with the token `none`",
              ErrorReason::bad_session);
}

}  // namespace coterie::session
