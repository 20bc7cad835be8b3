// The check of the workload `deletes`. It compares the writes of a key in pairs, and demands only
// what holds in every order that the clients cannot rule out.

#include <algorithm>
#include <cstddef>
#include <limits>
#include <set>
#include <vector>

#include "bench/verify/judge/checks.h"
#include "bench/verify/judge/versions.h"

namespace coterie::bench::verify {
namespace {

constexpr Micros never = std::numeric_limits<Micros>::max();

bool has_value(const Operation& operation, Value value) {
  return std::ranges::count(operation.values, value) > 0;
}

/// Returns true if the write is acknowledged, and a read with the usual R must find it.
bool has_quorum(const Operation& write) {
  return write.is_ok() && !write.is_weak && write.reach != Reach::one;
}

bool replaces_all(const Operation& write) {
  return write.lacks_context || write.action == Action::remove_range;
}

/// Returns true if a client has read the value of `put` and replaced it, while a node or a client
/// could still repeat that put.
bool overtakes(const Operation& write, const Operation& put) {
  return has_value(write, put.value) && (!put.is_ok() || put.end > write.start);
}

class DeleteCheck {
 public:
  DeleteCheck(Operations operations, const Part& part, const std::vector<Fault>& faults)
      : part_(part), faults_(faults) {
    for (const Operation* each : operations) {
      if (!each->may_take_effect()) continue;
      Write& write = writes_.emplace_back(Write{.operation = each});
      if (each->is_ok()) write.executed_by = each->end;
      for (const Operation* read : operations) {
        if (!read->shows_key() || !has_value(*read, each->value)) continue;
        write.executed_by = std::min(write.executed_by, read->end);
      }
    }
    for (Write& put : writes_) {
      if (put.operation->is_delete()) continue;
      for (Write& other : writes_) {
        if (&other == &put) continue;
        if (may_hide(other, put))
          put.hidden_from = std::min(put.hidden_from, other.operation->start);
        if (precedes(put, other)) note_properties(*put.operation, other);
      }
    }
  }

  void check(const Operation& read, Findings& findings) const {
    std::vector<const Write*> shown;
    for (const Write& write : writes_) {
      if (!write.operation->is_delete() && has_value(read, write.operation->value))
        shown.push_back(&write);
    }
    std::set<Property> tested;
    for (const Write& write : writes_) {
      const Operation& due = *write.operation;
      if (!must_reflect(read, due)) continue;
      tested.insert(write.properties.begin(), write.properties.end());
      if (due.is_delete() && read.reach == Reach::one && !write.properties.empty()) {
        tested.insert(Property::delete_quorum);
      }
      for (const Write* put : shown) {
        if (put != &write && precedes(*put, write)) report(*put->operation, due, read, findings);
      }
      if (due.is_delete() || write.hidden_from <= read.end) continue;
      tested.insert(Property::kept);
      // Under last write wins, another value may have won. The loop above has checked that value.
      if (has_value(read, due.value) || (part_.is_last_write_wins && !shown.empty())) continue;
      findings.add(Rule::lost, "a read lacks an acknowledged value that nothing has replaced",
                   {&due, &read});
    }
    for (const Property property : tested) findings.count(property);
  }

 private:
  struct Write {
    const Operation* operation = nullptr;
    Micros executed_by = never;       ///< its acknowledgement, or the first read that has shown it
    Micros hidden_from = never;       ///< from then on, a read may lack the value of this put
    std::set<Property> properties{};  ///< what a read tests if it must reflect this write
  };

  /// Returns true if `later` surely replaces `earlier` at each owner that holds `later`.
  [[nodiscard]] bool precedes(const Write& earlier, const Write& later) const {
    const Operation& first = *earlier.operation;
    const Operation& second = *later.operation;
    if (has_value(second, first.value)) return true;
    // A range delete removes only the values that it reads, whatever the resolver is.
    if (part_.is_last_write_wins && second.action != Action::remove_range) {
      return earlier.executed_by < second.start - part_.clock_error;
    }
    return replaces_all(second) && has_quorum(first) && first.end < second.start;
  }

  /// Returns true if `other` may be the reason why a read lacks the value of `put`. A write with an
  /// unknown outcome may run at any later time.
  [[nodiscard]] bool may_hide(const Write& other, const Write& put) const {
    const Operation& write = *other.operation;
    if (part_.is_last_write_wins) return write.is_delete() && !precedes(other, put);
    return has_value(write, put.operation->value) ||
           (replaces_all(write) && (!write.is_ok() || write.end >= put.operation->start));
  }

  [[nodiscard]] bool must_reflect(const Operation& read, const Operation& write) const {
    if (!has_quorum(write) || write.end >= read.start) return false;
    if (read.reach != Reach::one) return true;
    // During a change of the ring, a node that is no longer an owner may answer alone.
    return write.reach == Reach::all && std::ranges::none_of(faults_, [&](const Fault& fault) {
             return fault.changes_ring() && fault.start <= read.end && fault.end >= write.start;
           });
  }

  void note_properties(const Operation& put, Write& later) const {
    const Operation& write = *later.operation;
    if (has_value(write, put.value)) later.properties.insert(Property::one_effect);
    if (!write.is_delete()) return;
    if (overtakes(write, put)) later.properties.insert(Property::unanswered_put);
    if (write.action == Action::remove_range) later.properties.insert(Property::range_delete);
    if (!write.lacks_context) return;
    later.properties.insert(Property::delete_without_context);
    if (put.reach == Reach::one) later.properties.insert(Property::later_delete_wins);
  }

  static void report(const Operation& put, const Operation& write, const Operation& read,
                     Findings& findings) {
    const std::vector<const Operation*> all{&put, &write, &read};
    if (overtakes(write, put)) {
      findings.add(Rule::repeated,
                   "a value is back that was read and replaced before its put had an answer", all);
    } else if (write.action == Action::remove_range) {
      findings.add(Rule::range, "a value has outlived the acknowledged delete of its range", all);
    } else if (write.is_delete() && !has_value(write, put.value)) {
      findings.add(Rule::undeleted, "a value has outlived a later delete that was acknowledged",
                   all);
    } else {
      findings.add(Rule::resurrected, "a value is back after it was deleted or replaced", all);
    }
  }

  const Part& part_;
  const std::vector<Fault>& faults_;
  std::vector<Write> writes_;  ///< those that may take effect
};

}  // namespace

void check_deletes(Operations operations, const Part& part, const std::vector<Fault>& faults,
                   Findings& findings) {
  const Versions versions(operations, false);
  const DeleteCheck deletes(operations, part, faults);
  for (const Operation* read : operations) {
    if (!read->shows_key()) continue;
    versions.check_values(*read, findings);
    deletes.check(*read, findings);
  }
}

}  // namespace coterie::bench::verify
