// Changes counters, sets and maps in the bucket "shop", which must have the resolver merge.
//
//     coterie-merging-example 127.0.0.1:7400

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <utility>
#include <variant>

#include <coterie/client.h>

using namespace coterie::client;
using namespace std::chrono_literals;

template <class T>
T or_exit(coterie::Result<T> result) {
  if (result) return *std::move(result);
  std::cerr << result.error().message << '\n';
  std::quick_exit(1);
}

int main(int argc, char** argv) {
  auto client = or_exit(Client::connect({.seeds = {argc > 1 ? argv[1] : "127.0.0.1:7400"}}));
  const Key visits{"shop", "visits"};
  const Key tags{"shop", "tags"};
  const Key cart{"shop", "cart:ann"};

  std::cout << "visit " << or_exit(client.add(visits, 1)) << '\n';
  if (!client.expire(visits, 1h)) return 1;

  or_exit(client.add_members(tags, {"new", "red", "sale"}));
  or_exit(client.remove_members(tags, {"new"}));
  for (const auto& member : or_exit(client.get_members(tags)))
    std::cout << "tag " << member << '\n';

  or_exit(client.set_fields(cart, {{"coupon", "spring"}, {"note", "gift"}, {"wrap", "blue"}}));
  or_exit(client.remove_fields(cart, {"wrap"}));
  or_exit(client.add_to_field(cart, "tea", 1));
  // These operations take effect at once.
  const auto changed = or_exit(client.change(
      cart, ValueChange().add_to_field("tea", 2).remove_field("coupon").expire_in(24h)));
  std::cout << "tea is now " << changed.outcomes[0].number << '\n';
  for (const auto& [name, field] : or_exit(client.get_fields(cart))) {
    std::cout << name << ' ';
    std::visit([](const auto& text_or_count) { std::cout << text_or_count << '\n'; }, field);
  }

  const auto mistake = client.get_count(tags);
  if (!mistake) std::cout << mistake.error().message << '\n';
}
