// Without a log-in, no bytes get past the Redis door or the admin door. The same bytes are also
// decoded as a table of users. wire_message_fuzz.cc covers the log-in of the native protocol.

#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "base/text/base64.h"
#include "node/ports/admin/access.h"
#include "tests/unit/accounts/bench.h"
#include "tests/unit/redis/server/rig.h"

using namespace coterie;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  (void)accounts::decode_user_table(bytes);

  // This node knows no users, so it refuses each password without the time for a hash.
  accounts::test::Bench bench;
  redis::test::Rig rig(&bench.accounts, bench.mailbox);
  (void)rig(bytes);
  while (!bench.mailbox->tasks.empty()) {
    bench.finish_log_in();
    (void)rig.read();
  }
  check(rig.requests->sent == 0, "no command reaches the data");

  const auto door = admin::guarded([](const admin::HttpRequest&) { return admin::HttpAnswer(); },
                                   bench.accounts, accounts::random_secret());
  for (const Bytes& header : {Bytes(bytes), "Basic " + to_base64(bytes)}) {
    const int status = door({.path = "/v1/status", .headers = {{"authorization", header}}}).status;
    check(status == 401 || status == 503, "no header passes as a log-in");
  }
  return 0;
}
