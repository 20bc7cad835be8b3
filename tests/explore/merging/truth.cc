#include "tests/explore/merging/truth.h"

#include <array>
#include <bit>

#include "base/check.h"

namespace coterie::explore::merge {
namespace {

constexpr std::array all_names = {'\0', 'x', 'y'};

template <class Test>
Writes those(std::span<const Write> writes, Test test) {
  Writes out = 0;
  for (std::size_t i = 0; i < writes.size(); ++i) out |= test(writes[i]) ? Writes{1} << i : 0;
  return out;
}

std::size_t newest_of(Writes writes) {
  return static_cast<std::size_t>(std::bit_width(writes)) - 1;
}

}  // namespace

Writes History::add(const Write& write) {
  check(writes_.size() < writes_most, "a scope has few writes");
  writes_.push_back(write);
  return Writes{1} << (writes_.size() - 1);
}

Writes History::of_kind(Write::Kind kind) const {
  return those(writes_, [kind](const Write& write) { return write.kind == kind; });
}

Writes History::values() const {
  return those(writes_, [](const Write& write) { return write.kind != Write::Kind::expiry; });
}

Writes History::named(char name) const {
  return values() & those(writes_, [name](const Write& write) { return write.name == name; });
}

std::optional<Write> History::expiry(const Truth& truth) const {
  const Writes expiries = truth.live() & of_kind(Write::Kind::expiry);
  std::optional<Write> out;
  for (std::size_t i = 0; i < writes_.size(); ++i) {
    if ((expiries >> i & 1) != 0 && (!out || writes_[i].outvotes(*out))) out = writes_[i];
  }
  return out;
}

Truth History::expired(Truth truth, std::uint64_t now_ms) const {
  const Writes expiries = truth.live() & of_kind(Write::Kind::expiry);
  if (expiries == 0) return truth;
  const std::uint64_t end_ms = expiry(truth)->expires_ms;
  const bool has_passed = end_ms != 0 && end_ms <= now_ms;
  if (has_passed) {
    Writes staying =
        truth.live() & those(writes_, [end_ms](const Write& one) { return one.made_ms >= end_ms; });
    for (const char name : all_names) {
      const Writes counter = named(name) & of_kind(Write::Kind::addition);
      if ((staying & counter) != 0) staying |= counter;
    }
    truth.removed |= truth.heard & ~staying;
  }
  if (has_passed || (truth.live() & values()) == 0) truth.removed |= expiries;
  return truth;
}

std::string History::value_of_name(Writes live) const {
  const Writes texts = live & of_kind(Write::Kind::text);
  const Writes additions = live & of_kind(Write::Kind::addition);
  std::int64_t sum = texts == 0 ? 0 : text_of(newest_of(texts));
  for (std::size_t i = 0; i < writes_.size(); ++i) {
    if ((additions >> i & 1) != 0) sum += amount_of(i);
  }
  return (additions == 0 ? "" : "+") + std::to_string(sum);
}

std::string History::value(const Truth& truth, std::uint64_t now_ms) const {
  const Writes live = expired(truth, now_ms).live();
  std::string out;
  for (const char name : all_names) {
    const Writes own = live & named(name);
    if (own == 0) continue;
    if (!out.empty()) out += ' ';
    if (name != 0) out += name;
    if ((own & of_kind(Write::Kind::member)) != 0) continue;
    if (name != 0) out += '=';
    out += value_of_name(own);
  }
  return out;
}

}  // namespace coterie::explore::merge
