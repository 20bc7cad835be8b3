#include <array>

#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/geo/geo_search.h"
#include "node/ports/redis/commands/members.h"
#include "node/ports/redis/commands/sorted_set.h"

namespace coterie::redis::geo {
namespace {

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
