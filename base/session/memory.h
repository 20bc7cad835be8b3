#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/session/floors.h"
#include "base/session/limits.h"

namespace coterie::session {

/// The records that a request or a floor is about. A field that is 0 matches every value. The later
/// fields are then 0, too.
struct Scope {
  std::uint32_t bucket = 0;
  std::uint16_t partition_key = 0;  ///< a hash; a collision only makes a range dearer
  std::uint64_t key = 0;            ///< a hash of both keys

  [[nodiscard]] static Scope of_key(BucketId bucket, BytesView partition_key, BytesView sort_key);
  /// An empty `partition_key` stands for the whole bucket.
  [[nodiscard]] static Scope of_range(BucketId bucket, BytesView partition_key);
  auto operator<=>(const Scope&) const = default;
};

/// The floors of one session. A floor is never dropped to make room. It is *widened* instead: it
/// loses its dots, and then holds for its whole bucket. If that is not enough, it holds for all
/// buckets, and at last for all sites. Not thread-safe.
///
/// A token is a list of parts, separated by periods. Each part stands alone, so the union of the
/// parts of two tokens is a token that demands all that both do. The first and the last part are
/// marks, which show that the token is whole.
class Memory {
 public:
  /// A request in progress.
  struct Asked {
    Scope scope;
    Bytes demand;  ///< an encoded Demand
    std::uint64_t serial = 0;
  };

  /// `bytes_most` bounds the floors, measured as in a token.
  explicit Memory(std::size_t bytes_most) : bytes_most_(bytes_most) {}

  /// Adds the floors of a token. Errors: invalid_argument, too_large; some floors may be added.
  [[nodiscard]] Result<void> add_token(std::string_view token);
  /// Returns characters that are safe in URLs and headers. Their number is at most `room`, within
  /// the limits for tokens.
  [[nodiscard]] std::string token(std::size_t room = limits::session_token_bytes) const;

  [[nodiscard]] Asked ask(const Scope& scope) const;
  /// Takes the receipt for a request. Other requests may have ended since ask().
  void note(const Asked& asked, const Receipt& receipt);

  [[nodiscard]] std::size_t size() const { return entries_.size(); }

 private:
  struct Place {
    Scope scope;
    Holders holders;
    std::uint64_t excused = 0;  // the sum of the floor's tags

    auto operator<=>(const Place&) const = default;
  };
  struct Entry {
    Floor floor;
    std::uint64_t serial = 0;  // counts the changes of all entries
  };
  using Entries = std::map<Place, Entry>;

  [[nodiscard]] static std::size_t part_bytes(const Entries::value_type& entry);
  [[nodiscard]] bool add_part(BytesView body);
  void add(const Scope& scope, const Floor& floor);
  Entries::iterator erase(Entries::iterator entry);
  void widen(const Place& place);
  void shrink(std::size_t bytes);
  void forget_before(std::uint64_t time_ms);
  void give_time(const Asked& asked, std::uint64_t time_ms);

  std::size_t bytes_most_;
  Entries entries_;
  std::size_t bytes_ = 0;
  std::uint32_t cluster_ = 0;
  std::uint64_t epoch_ = 0;
  std::uint64_t serial_ = 0;
  std::uint64_t forgotten_ms_ = 0;  // the argument of the last forget_before()
  bool has_two_clusters_ = false;
  bool lacks_times_ = false;  // false if no floor has unknown_time
};

}  // namespace coterie::session
