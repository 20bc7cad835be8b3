#pragma once

#include <memory>
#include <utility>

namespace coterie {

/// Lets an object end while its calls are still under way. Make it the last member, so that it
/// ends before the others. Callbacks must run on the object's thread; any thread may destroy them.
class Lifeline {
 public:
  /// Returns a callback that calls `function`, unless this object is destroyed or cut by then.
  template <class Function>
  [[nodiscard]] auto guard(Function function) const {
    return [alive = std::weak_ptr(alive_), kept = std::move(function)]<class... Arguments>(
               Arguments&&... arguments) mutable -> void {
      if (!alive.expired()) kept(std::forward<Arguments>(arguments)...);
    };
  }
  void cut() { alive_.reset(); }
  [[nodiscard]] bool is_cut() const { return !alive_; }

 private:
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace coterie
