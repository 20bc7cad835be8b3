#pragma once

#include "base/bytes.h"
#include "base/env/frame_reader.h"
#include "base/error.h"
#include "base/wire/messages.h"

namespace coterie {

/// A hello with its own copy of the bytes. It can outlive its frame and be passed between threads.
class OwnedHello {
 public:
  OwnedHello() = default;
  explicit OwnedHello(const wire::Hello& hello) : hello_(hello), build_(hello.build) {
    hello_.build = {};
  }
  /// Returns the hello as a wire::Hello, whose `build` field points into this object.
  [[nodiscard]] wire::Hello view() const {
    wire::Hello hello = hello_;
    hello.build = build_;
    return hello;
  }

 private:
  wire::Hello hello_;
  Bytes build_;
};

/// The decoded first frame of a connection. `hello` holds either a hello, which points into the
/// frame, or an error. `is_refusal` is true if the other side sent that error to refuse the
/// connection.
struct Greeting {
  Result<wire::Hello> hello;
  bool is_refusal = false;
};
[[nodiscard]] Greeting read_greeting(const FrameReader::Frame& frame);

}  // namespace coterie
