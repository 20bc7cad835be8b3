#include "node/ports/redis/server/reader.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"

namespace coterie::redis::reader_test {

Bytes echo_of(BytesView text) {
  return "*2\r\n$4\r\nECHO\r\n$" + std::to_string(text.size()) + "\r\n" + Bytes(text) + "\r\n";
}

TEST_CASE("input that piles up behind a waiting command is not copied again") {
  const Bytes command = echo_of(Bytes(limits::redis_window_bytes, 'x'));
  Reader reader;
  reader.feed(command);
  const void* const place = reader.peek().value().back().data();
  for (int i = 0; i < 8; ++i) {
    reader.feed(command);
    REQUIRE(static_cast<const void*>(reader.peek().value().back().data()) == place);
  }
  CHECK(reader.waiting_bytes() == 9 * command.size());
  CHECK(reader.held_bytes() >= 9 * command.size());
}

TEST_CASE("commands keep their order and their positions, however far the input is ahead") {
  Random random(1);
  Bytes input;
  std::vector<std::pair<std::size_t, Bytes>> expected;
  while (input.size() < 8 * limits::redis_window_bytes) {
    const Bytes text = std::to_string(input.size()) + Bytes(random.below(50'000), 'x');
    expected.emplace_back(input.size(), text);
    input += random.chance(0.5) ? echo_of(text) : "ECHO " + text + "\r\n";
  }
  Reader reader;
  std::size_t fed = 0;
  for (const auto& [position, text] : expected) {
    const std::size_t ahead = random.chance(0.01) ? 2 * limits::redis_window_bytes : 0;
    while (fed < input.size() && (fed < position + ahead || reader.peek().value().empty())) {
      const BytesView piece = BytesView(input).substr(fed, 1 + random.below(70'000));
      reader.feed(piece);
      fed += piece.size();
    }
    REQUIRE(reader.position() == position);
    REQUIRE(reader.peek().value().back() == text);
    reader.pop();
  }
  CHECK(reader.peek().value().empty());
  CHECK(reader.waiting_bytes() == 0);
}

}  // namespace coterie::redis::reader_test
