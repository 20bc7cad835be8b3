#include <cstddef>
#include <cstdint>

#include "tests/unit/env/tls_files.h"

using coterie::Bytes;
using coterie::BytesView;
using coterie::check;
using coterie::Tls;
using coterie::TlsSession;
using coterie::test::TlsFiles;

namespace {

std::shared_ptr<Tls> make_node() {
  TlsFiles files;
  auto settings = files.issue("one", TlsFiles::Kind::node, TlsFiles::hours(-1, 9000));
  settings.oldest_version = coterie::TlsVersion::v1_2;
  return Tls::load(settings).value();
}

Bytes feed(TlsSession& session, BytesView bytes, std::size_t piece) {
  Bytes out;
  for (std::size_t at = 0; at < bytes.size(); at += piece)
    out += session.decrypt(bytes.substr(at, piece));
  return out;
}

}  // namespace

// Two nodes talk in four steps, and a stranger replaces bytes in one of them. The first byte of the
// input chooses the step, the second the place, and the third the size of the reads. The rest are
// the stranger's bytes.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 3) return 0;
  static const auto node = make_node();
  const BytesView forged(reinterpret_cast<const char*>(data) + 3, size - 3);
  const Bytes words = "the words of a node";
  auto speaker = node->dial({"127.0.0.1", 1});
  auto hearer = node->accept({"127.0.0.1", 2}, true);
  speaker->encrypt(words);
  hearer->encrypt(words);
  for (int step = 0; step < 4; ++step) {
    Bytes sent = speaker->take_output();
    if (step == data[0] % 4) sent.replace(sent.size() * data[1] / 255, forged.size(), forged);
    const Bytes heard = feed(*hearer, sent, 1 + std::size_t{data[2]} * data[2]);
    check(heard.empty() || heard == words, "a stranger cannot forge data");
    check(heard.empty() || hearer->remote({}).is_node, "data comes only from a node");
    check(step < 2 || !forged.empty() || heard == words, "undisturbed data arrives");
    speaker.swap(hearer);
  }
  return 0;
}
