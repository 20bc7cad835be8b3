// Copies a bucket into a map with its change feed. Usage: coterie-feed-example SEED BUCKET

#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

#include <coterie/client.h>
#include <coterie/feed.h>

using namespace coterie::client;
using coterie::Result;

struct Copy {
  std::vector<Sibling> values;  // each has its expiry, which the user of the map must check
  std::uint64_t pass = 0;
};
using Copies = std::map<std::pair<std::string, std::string>, Copy>;

void apply_page(const FeedPage& page, Copies& copies) {
  for (const FeedEvent& event : page.events) {
    switch (event.kind) {
      case FeedEvent::Kind::record:
        copies[{event.key, event.sort_key}] = {event.values, page.pass};
        if (event.values.empty()) copies.erase({event.key, event.sort_key});
        break;
      case FeedEvent::Kind::key_deleted:
        copies.erase(copies.lower_bound({event.key, ""}),
                     copies.lower_bound({event.key + '\0', ""}));
        break;
      case FeedEvent::Kind::gap:  // all present records follow
        break;
      case FeedEvent::Kind::complete:
        std::erase_if(copies, [&](const auto& copy) { return copy.second.pass != page.pass; });
        break;
    }
  }
}

Result<Copies> copy_bucket(const std::string& seed, const std::string& bucket) {
  auto client = Client::connect({.seeds = {seed}});
  if (!client) return std::unexpected(client.error());
  auto reader = FeedReader::open(*client, {.bucket = bucket});
  if (!reader) return std::unexpected(reader.error());
  for (Copies copies;;) {
    const auto page = reader->next();
    if (!page) return std::unexpected(page.error());
    apply_page(*page, copies);
    // A program that stores its copies would now store page->cursor with them.
    if (page->is_caught_up) return copies;
  }
}

int main(int argc, char** argv) {
  const auto copies =
      copy_bucket(argc > 1 ? argv[1] : "127.0.0.1:7400", argc > 2 ? argv[2] : "events");
  if (!copies) {
    std::fprintf(stderr, "%s\n", copies.error().message.c_str());
    return 1;
  }
  std::printf("%zu records\n", copies->size());
}
