#pragma once

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/index/model.h"

namespace coterie::index::rig {

/// One copy with a built index of the fields.
struct Shop {
  explicit Shop(std::vector<std::string> fields = {"."}, TermForm form = TermForm::plain)
      : copy(with_index(epoch_of(), std::move(fields), form)) {
    copy.finish();
  }

  explicit Shop(const Index& definition, Resolver resolver = Resolver::siblings)
      : copy(with_definition(epoch_of(resolver), definition)) {
    copy.finish();
  }

  /// Overwrites a record.
  void put(BytesView name, const std::vector<Bytes>& values) {
    const Bytes key = key_for(name);
    truth.records[key] = version_of(key, ++writes, values);
    copy.replace(key, truth.records[key]);
  }
  const Bucket& bucket() const { return copy.epoch()->buckets()[0]; }
  Result<Found> ask(const Question& question = {}, BytesView cursor = {}) {
    return asker.ask(bucket(), question, from_copy(copy), cursor);
  }
  std::size_t count(const Question& question = {}) { return ask(question).value().count; }
  /// Returns the keys of the results, with a space before each.
  std::string keys(const Question& question = {}) {
    const std::string rows = ask(question).value().rows;
    std::string out;
    for (std::size_t at = 0; at < rows.size(); at = rows.find(' ', at + 1)) {
      out += rows.substr(at, rows.find(':', at) - at);
    }
    return out;
  }
  /// Returns the message of a query that must fail with this code.
  std::string refusal(const Question& question, BytesView cursor = {},
                      ErrorCode code = ErrorCode::invalid_argument) {
    const auto found = ask(question, cursor);
    REQUIRE(!found);
    CHECK(found.error().code == code);
    return found.error().message;
  }
  std::size_t keys_in(Section section) const {
    std::map<Bytes, Bytes> all = copy.contents(Space::hints);
    const Bytes head = prefix_of(bucket().indexes.at(0).id, section);
    return std::erase_if(all, [&head](const auto& each) { return each.first.starts_with(head); });
  }

  Copy copy;
  Truth truth;
  Asker asker{truth};
  std::uint64_t writes = 0;
};

}  // namespace coterie::index::rig
