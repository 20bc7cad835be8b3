#include "redis_formats/dump/dumped.h"

#include <utility>

namespace coterie::redis {

void Dumped::add_field(const hashes::Field& field) {
  if (field.expires_ms != 0 || !field_expiries_ms.empty()) {
    field_expiries_ms.resize(items.size() / 2);
    field_expiries_ms.push_back(field.expires_ms);
  }
  items.emplace_back(field.name);
  items.emplace_back(field.value);
}

hashes::Field Dumped::field(std::size_t index) const {
  return {.name = items[2 * index],
          .value = items[2 * index + 1],
          .expires_ms = field_expiries_ms.empty() ? 0 : field_expiries_ms[index]};
}

bool Dumped::drop_expired_fields(std::uint64_t now_ms) {
  if (field_expiries_ms.empty()) return false;
  Dumped living{.type = Type::hash};
  for (std::size_t i = 0; i < field_expiries_ms.size(); ++i) {
    if (field_expiries_ms[i] == 0 || field_expiries_ms[i] > now_ms) living.add_field(field(i));
  }
  *this = std::move(living);
  return items.empty();
}

}  // namespace coterie::redis
