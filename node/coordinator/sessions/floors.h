#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/error.h"
#include "base/policy.h"
#include "base/session/floors.h"
#include "node/coordinator/common/local_replica.h"
#include "ring/transition/place_quorum.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {

struct Owners;

/// The owners that a read must ask if nothing else shows that it meets a floor. Each value includes
/// the ones before it.
enum class Breadth : std::uint8_t {
  none,
  own_site,   ///< a majority in this node's site, or of all owners in a ring without sites
  each_site,  ///< a majority in each site
  all,
};

/// Returns the number of owners, and the sites, that make up a breadth.
[[nodiscard]] transition::Needed needed_for(Breadth breadth, const transition::Groups& groups);
/// Returns the owners that must hold a version, so that its floor can name this node's site.
[[nodiscard]] transition::PlaceQuorum site_majority(const transition::Groups& groups);
/// Returns true if `answered` includes an owner of each site_majority(). With an even number of
/// owners, half of them are enough.
[[nodiscard]] bool meets_each_majority(const transition::Groups& groups,
                                       transition::Places answered);
/// Returns the tags of all owners but `holders`, for session::Floor::excused.
[[nodiscard]] session::NodeTags tags_without(transition::Places holders, const Owners& owners,
                                             const SessionStanding& standing);
/// Returns the dots of a floor for the record. Returns none if they are too many.
[[nodiscard]] SmallVector<session::FloorDot, 2> floor_dots(const Record& record, Resolver resolver);

/// The floors of one request. A floor is met if the result covers its dots, if the result includes
/// a copy whose horizon has passed its time, or if it includes one of the floor's holders.
class Floors {
 public:
  /// `demand` is an encoded session::Demand, and `context` the field wire::Get::at_least. Either
  /// may be empty. Errors: invalid_argument, and those of decode_context().
  [[nodiscard]] static Result<Floors> decode(BytesView demand, BytesView key, BytesView context);

  /// Call this just before the own copy is read.
  void set_standing(const SessionStanding& standing) { standing_ = standing; }
  [[nodiscard]] const SessionStanding& standing() const { return standing_; }
  [[nodiscard]] bool is_session() const { return demand_.has_value(); }

  /// The result of a read so far.
  struct Found {
    const Record* record = nullptr;  ///< null for a range
    bool has_own_copy = false;
    bool meets_each_majority = false;  ///< see that function
  };
  /// A read meets all floors if it has the owners of breadth(), and those of unexcused().
  [[nodiscard]] Breadth breadth(const Found& found) const;
  /// Returns the owners for the floors that excuse some nodes, or nullopt if these need none.
  [[nodiscard]] std::optional<transition::PlaceQuorum> unexcused(const Found& found,
                                                                 const Owners& owners) const;
  /// Returns true if `found` lacks a floor that excuses some nodes.
  [[nodiscard]] bool needs_unexcused(const Found& found) const;
  /// Returns true if another owner's record could meet the floors that `found` does not.
  [[nodiscard]] bool may_be_covered(const Found& found) const;
  [[nodiscard]] bool covers_context(const Record& record) const;
  /// Returns false if a purge cannot be the reason why the record does not cover the context.
  /// `purged` is the highest generation that an owner has reported. `has_hints` says that the
  /// version may lie only in the hint of a fallback.
  [[nodiscard]] bool may_be_purged(const Record& record, Resolver resolver, Generation purged,
                                   bool has_hints) const;
  /// Returns true if the session knows already that a majority in this site holds this version.
  [[nodiscard]] bool knows_as_spread(const SmallVector<session::FloorDot, 2>& dots) const;

  /// Returns the start of the error message for a read that cannot reach these owners.
  [[nodiscard]] static std::string why(Breadth breadth);

 private:
  [[nodiscard]] bool is_met(const session::Floor& floor, const Found& found) const;

  std::optional<session::Demand> demand_;
  ClientContext context_;
  SessionStanding standing_;
};

/// Returns the time for a floor that this node makes now.
[[nodiscard]] std::uint64_t floor_time(const Now& now);
/// Returns a receipt whose floor has no dots. `is_spread` says that a site_majority() holds it.
[[nodiscard]] session::Receipt receipt_of(const SessionStanding& standing, const Now& now,
                                          bool is_spread);

}  // namespace coterie::coordinator
