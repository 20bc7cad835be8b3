#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/geo/geohash.h"
#include "node/ports/redis/commands/members.h"
#include "node/ports/redis/commands/sorted_set.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis::geo {
namespace {

/// Reads a longitude, and the latitude after it. If one is invalid, the command fails.
Point point_argument(Invocation& call, std::size_t index) {
  const Point point{call.number(index), call.number(index + 1)};
  if (std::abs(point.longitude) <= 180 && std::abs(point.latitude) <= latitude_most) return point;
  call.fail("ERR invalid longitude,latitude pair " + std::to_string(point.longitude) + ',' +
            std::to_string(point.latitude));
  return {};
}

/// Returns the length of a unit such as "km", in metres. For an unknown unit, the command fails.
double unit_argument(Invocation& call, std::size_t index) {
  if (call.is(index, "km")) return 1000;
  if (call.is(index, "ft")) return 0.3048;
  if (call.is(index, "mi")) return 1609.34;
  if (!call.is(index, "m")) call.fail("ERR unsupported unit provided. please use M, KM, FT, MI");
  return 1;
}

void answer_point(Reply& reply, Point point) {
  reply.array(2);
  reply.decimal(print_long_number(point.longitude));
  reply.decimal(print_long_number(point.latitude));
}

void answer_distance(Reply& reply, double distance) {
  std::array<char, 32> text{};
  const auto end = std::to_chars(text.begin(), text.end(), distance, std::chars_format::fixed, 4);
  reply.bulk({text.begin(), end.ptr});
}

/// The commands that search an area differ in how their words begin.
enum class Form : std::uint8_t { search, search_and_store, radius, radius_by_member };

struct Found {
  Scored member;
  double distance = 0;  // in the unit of the command
};

/// What a command that searches an area asks for.
struct Query {
  Form form = Form::search;
  Area area = {};
  double unit_m = 1;
  std::optional<bool> is_from_member = {};
  bool has_shape = false;
  bool with_distance = false;
  bool with_score = false;
  bool with_point = false;
  bool takes_any = false;
  std::optional<End> first = {};  // End::front puts the nearest place first
  std::size_t most = SIZE_MAX;
  std::optional<BytesView> destination = {};
  bool stores_distance = false;

  [[nodiscard]] bool is_radius() const {
    return form == Form::radius || form == Form::radius_by_member;
  }

  void read_member(Invocation& call, const SortedSet& set, std::size_t index) {
    const auto score = set.score(call.words[index]);
    if (!score && set.size() != 0) call.fail("ERR could not decode requested zset member");
    area.center = point_of(score.value_or(0));
    is_from_member = true;
  }

  void read_circle(Invocation& call, std::size_t index) {
    const double radius = call.number(index, "ERR need numeric radius");
    if (radius < 0) call.fail("ERR radius cannot be negative");
    unit_m = unit_argument(call, index + 1);
    area.half_width_m = area.half_height_m = radius * unit_m;
    has_shape = true;
  }

  void read_box(Invocation& call, std::size_t index) {
    const double width = call.number(index, "ERR need numeric width");
    const double height = call.number(index + 1, "ERR need numeric height");
    if (width < 0 || height < 0) call.fail("ERR height or width cannot be negative");
    unit_m = unit_argument(call, index + 2);
    area.half_width_m = width * unit_m / 2;
    area.half_height_m = height * unit_m / 2;
    has_shape = area.is_box = true;
  }

  /// Reads an option that only GEOSEARCH and GEOSEARCHSTORE have. Returns its number of words, or 0
  /// if the word is no such option.
  std::size_t read_search_option(Invocation& call, const SortedSet& set, std::size_t i) {
    const std::size_t left = call.words.size() - i - 1;
    if (call.is(i, "storedist") && form == Form::search_and_store) {
      stores_distance = true;
      return 1;
    }
    if (call.has_value(i, "frommember") && is_from_member != false) {
      read_member(call, set, i + 1);
      return 2;
    }
    if (call.is(i, "fromlonlat") && left >= 2 && is_from_member != true) {
      area.center = point_argument(call, i + 1);
      is_from_member = false;
      return 3;
    }
    if (call.is(i, "byradius") && left >= 2 && !area.is_box) {
      read_circle(call, i + 1);
      return 3;
    }
    if (!call.is(i, "bybox") || left < 3 || (has_shape && !area.is_box)) return 0;
    read_box(call, i + 1);
    return 4;
  }

  void read_options(Invocation& call, const SortedSet& set, std::size_t i) {
    const bool may_store = is_radius() && (find_command(call.words[0])->flags & write) != 0;
    for (; i < call.words.size(); ++i) {
      if (call.is(i, "withdist")) {
        with_distance = true;
      } else if (call.is(i, "withhash")) {
        with_score = true;
      } else if (call.is(i, "withcoord")) {
        with_point = true;
      } else if (call.is(i, "any")) {
        takes_any = true;
      } else if (call.is(i, "asc") || call.is(i, "desc")) {
        first = call.is(i, "asc") ? End::front : End::back;
      } else if (call.has_value(i, "count")) {
        call.integer(++i);
        most = call.at_least(i, 1, "ERR COUNT must be > 0");
      } else if (may_store && (call.has_value(i, "store") || call.has_value(i, "storedist"))) {
        stores_distance = call.is(i, "storedist");
        destination = call.words[++i];
      } else if (const std::size_t words = is_radius() ? 0 : read_search_option(call, set, i)) {
        i += words - 1;
      } else {
        return call.fail(syntax_error);
      }
    }
  }

  void read(Invocation& call, const SortedSet& set) {
    if (form == Form::radius) {
      area.center = point_argument(call, 2);
      read_circle(call, 4);
    } else if (form == Form::radius_by_member && set.size() != 0) {
      read_member(call, set, 2);
      read_circle(call, 3);
    } else if (form == Form::search_and_store) {
      destination = call.words[1];
    }
    read_options(call, set, std::array<std::size_t, 4>{2, 3, 6, 5}[std::to_underlying(form)]);
    if (destination && (with_distance || with_score || with_point)) {
      call.fail(Bytes(is_radius() ? "ERR STORE option in GEORADIUS" : "ERR GEOSEARCHSTORE") +
                " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    }
    const auto demand = [&call](BytesView choice) {
      call.fail("ERR exactly one of " + Bytes(choice) + " can be specified for " +
                Bytes(call.words[0]));
    };
    if (!is_radius() && !is_from_member) demand("FROMMEMBER or FROMLONLAT");
    if (!is_radius() && !has_shape) demand("BYRADIUS and BYBOX");
    if (takes_any && most == SIZE_MAX) call.fail("ERR the ANY argument requires COUNT argument");
    if (most != SIZE_MAX && !takes_any && !first) first = End::front;
  }
};

std::vector<Found> find_places(Invocation& call, const SortedSet& set, const Query& query) {
  std::vector<Found> found;
  std::size_t seen = 0;
  for (const auto [from, to] : cover(query.area)) {
    const std::size_t end = set.rank({.score = to});
    for (std::size_t i = set.rank({.score = from}); i < std::min(end, set.size()); ++i) {
      if (query.takes_any && found.size() == query.most) return found;
      if (++seen > limits::redis_combined_elements) {
        call.fail("ERR a search looks at " + std::to_string(limits::redis_combined_elements) +
                  " places at most; choose a smaller area, or COUNT with ANY");
        return {};
      }
      const Scored member = set.at(i);
      const Point point = point_of(member.score);
      if (!query.area.contains(point)) continue;
      found.push_back({member, distance_m(query.area.center, point) / query.unit_m});
    }
  }
  return found;
}

void answer_places(Reply& reply, const Query& query, std::span<const Found> places) {
  const auto extras = static_cast<std::size_t>(std::ranges::count(
      std::array{query.with_distance, query.with_score, query.with_point}, true));
  reply.array(places.size());
  for (const auto& [member, distance] : places) {
    if (extras != 0) reply.array(1 + extras);
    reply.bulk(member.name);
    if (query.with_distance) answer_distance(reply, distance);
    if (query.with_score) reply.integer(static_cast<std::int64_t>(member.score));
    if (query.with_point) answer_point(reply, point_of(member.score));
  }
}

void search(Invocation& call, Form form) {
  const auto set = SortedSet::open(call, call.words[form == Form::search_and_store ? 2 : 1]);
  if (!set) return;
  Query query{.form = form};
  query.read(call, *set);
  if (call.has_failed) return;
  std::vector<Found> places = find_places(call, *set, query);
  if (call.has_failed) return;
  if (query.first == End::front) std::ranges::stable_sort(places, {}, &Found::distance);
  if (query.first == End::back) std::ranges::stable_sort(places, std::greater(), &Found::distance);
  places.resize(std::min(places.size(), query.most));
  if (!query.destination) return answer_places(call.reply, query, places);
  const bool existed = call.data.remove(*query.destination);
  SortedSet stored(call.data.open(*query.destination, Type::sorted_set));
  for (const auto& [member, distance] : places) {
    stored.put({.score = query.stores_distance ? distance : member.score, .name = member.name});
  }
  const BytesView event = form == Form::search_and_store ? "geosearchstore" : "georadiusstore";
  call.notify_result(EventClass::sorted_set, event, *query.destination, existed);
  call.reply.count(places.size());
}

/// Returns the source of GEORADIUS or GEORADIUSBYMEMBER, and the key after STORE or STOREDIST.
std::optional<std::vector<BytesView>> keys_of_radius(Words words) {
  std::vector<BytesView> keys{words[1]};
  for (std::size_t i = is_word(words[0], "georadius") ? 6 : 5; i + 1 < words.size(); ++i) {
    if (!is_word(words[i], "store") && !is_word(words[i], "storedist")) continue;
    keys.resize(1);
    keys.push_back(words[++i]);
  }
  return keys;
}

void geoadd(Invocation& call) {
  bool nx = false, xx = false, ch = false;
  std::size_t i = 2;
  for (; call.is(i, "nx") || call.is(i, "xx") || call.is(i, "ch"); ++i) {
    (call.is(i, "nx") ? nx : call.is(i, "xx") ? xx : ch) = true;
  }
  const std::size_t left = call.words.size() - i;
  if (left == 0 || left % 3 != 0 || (nx && xx)) return call.fail(syntax_error);
  std::vector<Scored> members;
  for (; i < call.words.size(); i += 3) {
    members.push_back({.score = score_of(point_argument(call, i)), .name = call.words[i + 2]});
  }
  auto set = SortedSet::open(call, call.words[1]);
  if (!set) return;
  std::size_t count = 0;
  bool is_changed = false;
  for (const Scored& member : members) {
    const auto old = set->score(member.name);
    if ((old ? nx : xx) || old == member.score) continue;
    set->put(member);
    is_changed = true;
    if (!old || ch) ++count;
  }
  if (is_changed) call.notify(EventClass::sorted_set, "zadd", call.words[1]);
  call.reply.count(count);
}

template <bool AsGeohash>
void locate_members(Invocation& call) {
  const auto set = SortedSet::open(call, call.words[1]);
  if (!set) return;
  call.reply.array(call.words.size() - 2);
  for (const BytesView name : call.words.subspan(2)) {
    const auto score = set->score(name);
    if constexpr (AsGeohash) {
      score ? call.reply.bulk(geohash_of(point_of(*score))) : call.reply.null();
    } else {
      score ? answer_point(call.reply, point_of(*score)) : call.reply.null_array();
    }
  }
}

void geodist(Invocation& call) {
  if (call.words.size() > 5) return call.fail(syntax_error);
  const double unit_m = call.words.size() == 5 ? unit_argument(call, 4) : 1;
  const auto set = SortedSet::open(call, call.words[1]);
  if (!set) return;
  const auto from = set->score(call.words[2]);
  const auto to = set->score(call.words[3]);
  if (!from || !to) return call.reply.null();
  answer_distance(call.reply, distance_m(point_of(*from), point_of(*to)) / unit_m);
}

constexpr Keys with_destination{.first = 1, .last = 1, .find = keys_of_radius};

constexpr std::array commands = {
    data_row("geoadd", -5, write, geoadd, "Adds places to a sorted set."),
    data_row("geopos", -2, readonly, locate_members<false>, "Returns the coordinates of places."),
    data_row("geohash", -2, readonly, locate_members<true>, "Returns the geohashes of places."),
    data_row("geodist", -4, readonly, geodist, "Returns the distance between two places."),
    data_row("geosearch", -7, readonly, with<search, Form::search>,
             "Returns the places in a circle or a box."),
    data_row("geosearchstore", -8, write, with<search, Form::search_and_store>,
             "Stores the places in a circle or a box.", two_keys),
    data_row("georadius", -6, write, with<search, Form::radius>,
             "Returns or stores the places around a point.", with_destination),
    data_row("georadius_ro", -6, readonly, with<search, Form::radius>,
             "Returns the places around a point."),
    data_row("georadiusbymember", -5, write, with<search, Form::radius_by_member>,
             "Returns or stores the places around a member.", with_destination),
    data_row("georadiusbymember_ro", -5, readonly, with<search, Form::radius_by_member>,
             "Returns the places around a member."),
};

}  // namespace
}  // namespace coterie::redis::geo

namespace coterie::redis {

Group geo_commands() {
  return {.name = "geo", .commands = geo::commands};
}

}  // namespace coterie::redis
