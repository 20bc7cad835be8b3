#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"

namespace coterie::client {

using CallId = Id<struct CallTag, std::uint64_t>;
/// Identifies one attempt of a call. It is sent as the frame's request id.
using TryId = Id<struct TryTag, std::uint64_t>;

/// The pending requests of one connection, in the order in which they were sent. Answers arrive in
/// roughly the same order.
class Unanswered {
 public:
  struct Request {
    TryId id;
    CallId call;
    std::size_t bytes = 0;
  };

  /// Adds a request. Its id must be greater than all ids before it.
  void add(const Request& request) {
    requests_.push_back(request);
    ++count_;
    bytes_ += request.bytes;
  }
  /// Removes and returns the request, or returns nullopt if no request has this id.
  [[nodiscard]] std::optional<Request> take(TryId id) {
    const auto found =
        std::lower_bound(requests_.begin() + static_cast<std::ptrdiff_t>(first_), requests_.end(),
                         id, [](const Request& a, TryId b) { return a.id < b; });
    if (found == requests_.end() || found->id != id || found->call.value == 0) return std::nullopt;
    const Request taken = *found;
    found->call = {};
    --count_;
    bytes_ -= taken.bytes;
    drop_taken();
    return taken;
  }
  /// Removes and returns all remaining requests, in the order in which they were sent.
  [[nodiscard]] std::vector<Request> take_all() {
    std::vector<Request> left = std::exchange(requests_, {});
    std::erase_if(left, [](const Request& request) { return request.call.value == 0; });
    first_ = count_ = bytes_ = 0;
    return left;
  }

  [[nodiscard]] std::size_t size() const { return count_; }
  [[nodiscard]] bool empty() const { return count_ == 0; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  void drop_taken() {
    while (first_ < requests_.size() && requests_[first_].call.value == 0) ++first_;
    if (count_ == 0) {
      requests_.clear();
      first_ = 0;
    } else if (requests_.size() > 64 && requests_.size() > 4 * count_) {
      std::erase_if(requests_, [](const Request& request) { return request.call.value == 0; });
      first_ = 0;
    }
  }

  // The requests in the order in which they were sent. An answered request stays here for a while,
  // with `call` set to zero.
  std::vector<Request> requests_;
  std::size_t first_ = 0;  // all requests before this index are answered
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace coterie::client
