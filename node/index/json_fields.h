#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace coterie::index {

/// Parses JSON values, and finds their fields. It reuses its buffer. Used by one thread.
///
/// Only the structure of a value must be right, so that one odd field cannot hide the others. Any
/// depth is allowed, a text may hold any bytes, and a word such as NaN is a value that no index can
/// use. The result depends on no library, because all nodes must make the same entries.
class JsonFields {
 public:
  /// The number of a value within the parsed value, which itself has the number 0.
  using Place = std::uint32_t;
  /// What a path leads to, besides texts, numbers and truth values.
  struct Others {
    bool has_null = false;
    bool has_unfit = false;  ///< an object, or an unknown word
  };

  /// Returns false if `value` is not JSON. It then has no fields. `value` must stay valid while its
  /// fields are read.
  bool parse(BytesView value);
  /// Adds the encoded texts, numbers and truth values (terms.h) that the value at `from` has at
  /// `path`. A period in the path separates two names, or is part of one. An array on the way
  /// stands for each of its elements, and a number in the path also names one of them, from 0. If
  /// an object has a name twice, the last one counts.
  Others add_values(std::string_view path, std::vector<Bytes>& out, Place from = 0) const;
  /// Returns the places of the objects at `path`.
  [[nodiscard]] std::vector<Place> objects_at(std::string_view path) const;
  /// Frees the buffer if a large value has made it grow.
  void release();

 private:
  enum class Kind : std::uint8_t { object, array, text, word };
  /// A container comes before the values in it, and each value of an object follows its name.
  struct Node {
    Kind kind = Kind::word;
    std::uint32_t begin = 0;  // the offset of a text or a word; of a container, the place around it
    std::uint32_t size = 0;   // the bytes of a text or a word; the number of nodes in a container
  };
  class Parser;

  [[nodiscard]] Place after(Place place) const;
  [[nodiscard]] BytesView text_at(Place place, Bytes& room) const;
  [[nodiscard]] bool has_member(Place place, std::string_view name) const;
  template <class Visit>
  void walk(Place place, std::string_view path, const Visit& visit) const;
  template <class Visit>
  void walk_array(Place array, std::string_view path, const Visit& visit) const;
  template <class Visit>
  void walk_object(Place object, std::string_view path, const Visit& visit) const;

  BytesView value_;
  std::vector<Node> nodes_;  // empty if the value is not JSON
};

}  // namespace coterie::index
