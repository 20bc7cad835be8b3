// The readers of other databases' exports take any bytes. Typed JSON becomes valid JSON, and a
// number in a sort key keeps its padded form.
//
// The unit tests read the named files of the corpus too. mongoexport 100.13 and CouchDB 3.3 have
// written theirs. The files of DynamoDB, cqlsh and DSBulk follow documentation and source code.

#include <sys/mman.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "base/check.h"
#include "tools/coterie/dumps/stores.h"
#include "tools/coterie/files/backslash_csv.h"
#include "tools/coterie/files/json_objects.h"
#include "tools/coterie/files/json_record.h"
#include "tools/coterie/files/key_text.h"
#include "tools/coterie/files/system_calls.h"

using namespace coterie;
using namespace coterie::tool;

namespace {

void read_objects(Text& text, const DumpForm& form) {
  FileChoice choice;
  choice.source = form.source;
  if (form.source == DumpSource::dynamodb) choice.key = "user,Item.day";
  JsonObjects objects(text, form.list);
  for (auto object = objects.next(); object && *object; object = objects.next()) {
    const auto dumped = record_of_dump((*object)->text, choice);
    if (!dumped || !dumped->record) continue;
    // The library refuses numbers that a double cannot hold, but they are JSON.
    try {
      (void)nlohmann::json::parse(dumped->record->value).size();
    } catch (const nlohmann::json::out_of_range&) {
      continue;
    }
  }
  (void)missing_pages(objects.wrapper(), 0);
}

void read_rows(Text& text, Backslashes backslashes) {
  BackslashRows rows(text, ',', backslashes);
  for (Row row; rows.next(row).value_or(false);) {
    for (const Bytes& field : row.fields) {
      const auto padded = numeric_sort_key(field);
      check(!padded || numeric_sort_key(*padded).value_or(*padded) == *padded, "padding is stable");
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const FileDescriptor file(::memfd_create("dump", 0));
  check(write_fully(file.get(), bytes), "the input is in a file");
  auto source = ByteSource::open("/proc/self/fd/" + std::to_string(file.get()));
  if (!source) return 0;
  auto text = Text::open(*std::move(source), "bytes");
  if (!text) return 0;
  read_objects(*text, dump_form_of(bytes, DumpSource::none));
  text->rewind(0);
  const auto guess = guess_backslashes(*text);
  text->rewind(0);
  if (guess) read_rows(*text, guess->backslashes);
  return 0;
}
