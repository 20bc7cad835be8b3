#include "base/sealed_file.h"

#include <doctest/doctest.h>

namespace coterie {

TEST_CASE("a sealed file returns its content, and tells damage from a newer format") {
  const SealedFile file{.name = "the file `a`", .format = 2, .advice = "remove it"};
  CHECK(file.unseal(file.seal("")) == "");
  CHECK(file.unseal(SealedFile{.name = "older", .format = 1}.seal("old")) == "old");
  const Bytes good = file.seal("content");
  CHECK(file.unseal(good) == "content");
  for (std::size_t i = 0; i < good.size(); ++i) {
    CAPTURE(i);
    CHECK(file.unseal(BytesView(good).substr(0, i)).error().code == ErrorCode::corrupt);
    Bytes bad = good;
    bad[i] ^= 1;
    CHECK(file.unseal(bad).error().code ==
          (i < 2 ? ErrorCode::unsupported_version : ErrorCode::corrupt));
  }
  CHECK(file.unseal(good + "x").error().message == "the file `a` is damaged; remove it");
}

}  // namespace coterie
