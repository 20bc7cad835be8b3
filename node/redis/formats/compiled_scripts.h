#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/redis_limits.h"

namespace coterie::redis {

/// The bytecode of the scripts and libraries that one thread has compiled. Loading it is several
/// times faster than compiling, and a transaction may run a script several times.
class CompiledScripts {
 public:
  /// Returns the bytecode of this text, or empty bytes. The view is valid until the next add().
  [[nodiscard]] BytesView find(BytesView text, bool is_library) const {
    const auto found = scripts_.find(hash64(text));
    const bool is_known = found != scripts_.end() && found->second.is_library == is_library &&
                          found->second.text == text;
    return is_known ? found->second.code : BytesView();
  }
  void add(BytesView text, bool is_library, Bytes code) {
    const std::size_t bytes = sizeof(Script) + text.size() + code.size();
    if (bytes_ + bytes > limits::redis_known_script_bytes) *this = {};
    bytes_ += bytes;
    scripts_[hash64(text)] = {Bytes(text), std::move(code), is_library};
  }

 private:
  struct Script {
    Bytes text;
    Bytes code;
    bool is_library = false;
  };

  std::map<std::uint64_t, Script> scripts_;
  std::size_t bytes_ = 0;
};

}  // namespace coterie::redis
