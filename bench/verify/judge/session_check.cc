#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "bench/verify/judge/checks.h"
#include "bench/verify/judge/versions.h"

namespace coterie::bench::verify {
namespace {

/// Follows what one session knows of one key. Sessions promise nothing about writes in doubt, so
/// only acknowledged writes count.
class SessionView {
 public:
  SessionView(const Versions& versions, bool is_last_write_wins)
      : versions_(versions),
        is_last_write_wins_(is_last_write_wins),
        known_(versions.all().size()),
        outdated_(versions.all().size()) {}

  void on_write(const Operation& write) {
    if (write.is_ok()) learn(*versions_.find(write.value), write);
    if (write.outcome != Outcome::declined) return;
    for (const Value value : write.values) {
      if (const auto index = versions_.find(value)) note_absence(*index, write);
    }
  }

  void on_read(const Operation& read, Findings& findings) {
    if (std::ranges::any_of(known_, [](const Operation* from) { return from != nullptr; })) {
      findings.count(Property::sessions);
    }
    const std::vector<bool> reflected = reflected_by(read);
    for (std::size_t i = 0; i < known_.size(); ++i) {
      const Operation* write = versions_.all()[i].write;
      const bool is_shown = std::ranges::count(read.values, write->value) > 0;
      if (is_shown && outdated_[i] != nullptr) {
        findings.add(Rule::session, "a session reads a value that it knows to be replaced",
                     {write, outdated_[i], &read});
      }
      if (is_shown || known_[i] == nullptr || outdated_[i] != nullptr) continue;
      if (reflected[i]) {
        note_absence(i, read);
      } else {
        findings.add(Rule::session, "a session misses a value that it has written or read",
                     {write, known_[i], &read});
      }
    }
    for (const Value value : read.values) {
      if (const auto index = versions_.find(value)) learn(*index, read);
    }
  }

 private:
  [[nodiscard]] std::vector<bool> reflected_by(const Operation& read) const {
    if (!is_last_write_wins_) return versions_.reflected_by(read);
    // The winner of concurrent writes is unknown, so each write that is not outdated may hide all.
    bool has_winner = !read.values.empty();
    for (std::size_t i = 0; i < known_.size() && !has_winner; ++i) {
      const Operation& write = *versions_.all()[i].write;
      has_winner = write.action == Action::remove && write.may_take_effect() &&
                   write.start <= read.end && outdated_[i] == nullptr;
    }
    return std::vector<bool>(known_.size(), has_winner);
  }

  void learn(std::size_t index, const Operation& from) {
    if (!versions_.all()[index].write->is_ok() || known_[index] != nullptr) return;
    known_[index] = &from;
    std::vector<std::size_t> open = versions_.all()[index].replaces;
    while (!open.empty()) {
      const std::size_t earlier = open.back();
      open.pop_back();
      const Versions::Version& version = versions_.all()[earlier];
      if (!version.write->is_ok() || outdated_[earlier] != nullptr) continue;
      outdated_[earlier] = &from;
      open.insert(open.end(), version.replaces.begin(), version.replaces.end());
    }
  }

  /// A value that has disappeared must stay away, unless a write in doubt may have hidden it. A
  /// page may also leave a record out for a delete that only a minority has.
  void note_absence(std::size_t index, const Operation& from) {
    const Operation& write = *versions_.all()[index].write;
    if (write.action == Action::remove || !write.is_ok()) return;
    const bool is_left_out = from.action == Action::result && from.values.empty();
    const bool is_in_doubt = std::ranges::any_of(versions_.all(), [&](const auto& version) {
      const Operation& other = *version.write;
      if (!other.may_take_effect() || other.start > from.end) return false;
      const bool may_leave_out = is_left_out && other.action == Action::remove &&
                                 (other.is_weak || other.end >= from.start);
      if (other.is_ok() && !may_leave_out) return false;
      const bool may_hide =
          other.action == Action::remove || std::ranges::count(from.values, other.value) > 0;
      return is_last_write_wins_ || (may_hide && covers(version, index));
    });
    if (!is_in_doubt) outdated_[index] = &from;
  }

  /// Returns true if `version` replaces the one at `index`, directly or through others.
  [[nodiscard]] bool covers(const Versions::Version& version, std::size_t index) const {
    std::vector<bool> is_covered(known_.size());
    for (const std::size_t earlier : version.replaces) is_covered[earlier] = true;
    // Versions replace only earlier versions, so one backward pass finds all that are replaced.
    for (std::size_t i = is_covered.size(); i-- > index;) {
      if (!is_covered[i]) continue;
      for (const std::size_t earlier : versions_.all()[i].replaces) is_covered[earlier] = true;
    }
    return is_covered[index];
  }

  const Versions& versions_;
  bool is_last_write_wins_;
  /// For each version, the operation by which the session has learned of it, or null.
  std::vector<const Operation*> known_;
  /// For each version, the operation by which the session has learned of its end, or null.
  std::vector<const Operation*> outdated_;
};

}  // namespace

void check_sessions(Operations operations, bool is_last_write_wins, Micros promised_until,
                    Findings& findings) {
  const Versions versions(operations, is_last_write_wins);
  std::map<std::uint32_t, SessionView> views;
  for (const Operation* each : operations) {
    if (each->shows_key()) versions.check_values(*each, findings);
    if (each->end >= promised_until) continue;
    SessionView& view = views.try_emplace(each->client, versions, is_last_write_wins).first->second;
    if (each->is_write()) view.on_write(*each);
    if (each->shows_key()) view.on_read(*each, findings);
  }
}

}  // namespace coterie::bench::verify
