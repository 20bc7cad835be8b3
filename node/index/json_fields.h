#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace coterie::index {

/// Parses JSON values, and finds their fields. It reuses its buffers. Used by one thread.
class JsonFields {
 public:
  JsonFields();
  JsonFields(const JsonFields&) = delete;
  JsonFields& operator=(const JsonFields&) = delete;
  ~JsonFields();

  /// Returns false if `value` is not JSON. It then has no fields.
  bool parse(BytesView value);
  /// Adds the encoded texts, numbers and truth values (terms.h) that the parsed value has at
  /// `path`. An array on the way stands for each of its elements. If an object has a name twice,
  /// the last one counts.
  void add_values(std::string_view path, std::vector<Bytes>& out) const;
  /// Frees the buffers if a large value has made them grow.
  void release();

 private:
  struct Parser;
  std::unique_ptr<Parser> parser_;
};

}  // namespace coterie::index
