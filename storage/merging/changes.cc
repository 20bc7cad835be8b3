#include "storage/merging/changes.h"

#include <algorithm>
#include <string>

#include "base/limits.h"
#include "base/planted.h"
#include "base/wire/merging_limits.h"
#include "storage/merging/values.h"

namespace coterie::merging {
namespace {

constexpr Slot expiry_slot{.scope = Scope::expiry};

/// Returns the types of keys on which an operation works, as bits. 0 stands for all.
std::int64_t types_for(const Operation& operation) {
  switch (operation.verb) {
    case Verb::read:
      return operation.number;
    case Verb::set_text:
      return type_bit(ValueType::text);
    case Verb::add:
      return type_bit(ValueType::text) | type_bit(ValueType::counter);
    case Verb::add_member:
    case Verb::remove_member:
      return type_bit(ValueType::set);
    case Verb::set_field:
    case Verb::add_to_field:
    case Verb::remove_field:
      return type_bit(ValueType::map);
    default:
      return 0;
  }
}

Outcome yes_or_no(bool is_so) {
  return {.number = is_so ? 1 : 0};
}

bool has_value(const Cell& cell) {
  return std::ranges::any_of(cell, &Element::is_value);
}

/// Returns the timestamp for an expiry that a write only implies. Halving keeps such expiries in
/// their order, and puts them all below those that a client has asked for.
Timestamp implied(Timestamp timestamp) {
  return {timestamp.value / 2};
}

/// Runs single operations. One that fails changes nothing.
class Operations {
 public:
  Operations(Draft& draft, const ChangeSettings& settings, bool only_seen)
      : draft_(draft),
        settings_(settings),
        only_seen_(only_seen),
        may_have_lost_expiry_(draft.was_deleted()) {}

  Outcome run(const Operation& operation) {
    const auto type = draft_.type();
    const std::int64_t allowed = types_for(operation);
    if (type && allowed != 0 && (allowed & type_bit(*type)) == 0) {
      return {.failure = Failure::wrong_type};
    }
    switch (operation.verb) {
      case Verb::read:
        if (!type) return {};
        return {.number = 1, .value = show(draft_, *type, shown_)};
      case Verb::remove_key:
      case Verb::remove_value:
        remove_all(only_seen_);
        if (operation.verb == Verb::remove_key) drop_lone_expiry();
        return yes_or_no(type.has_value());
      case Verb::set_text:
        has_set_text_ = true;
        write({}, ElementKind::text, operation.text);
        return {};
      case Verb::add:
        return add({}, operation.number);
      case Verb::add_member:
        return write({Scope::set, operation.name}, ElementKind::member, {});
      case Verb::remove_member:
        return remove({Scope::set, operation.name});
      case Verb::set_field:
        return write({Scope::map, operation.name}, ElementKind::text, operation.text);
      case Verb::add_to_field:
        return add({Scope::map, operation.name}, operation.number);
      case Verb::remove_field:
        return remove({Scope::map, operation.name});
      case Verb::expire_in:
      case Verb::expire_at:
        return yes_or_no(type && expire(operation));
      case Verb::persist:
        return yes_or_no(type && set_expiry(0) != 0);
      case Verb::step:
        break;
    }
    return {};
  }

  void finish() {
    drop_lone_expiry();
    if (!draft_.type()) return;
    const bool lacks_expiry = settings_.replaces_expiry || draft_.size(Scope::expiry).elements == 0;
    if (settings_.expires_ms != 0) {
      set_expiry(settings_.expires_ms);
    } else if (lacks_expiry && settings_.default_time_to_live_ms != 0) {
      set_expiry(settings_.now_ms + settings_.default_time_to_live_ms);
    } else if (lacks_expiry && has_set_text_) {
      set_expiry(0);  // otherwise the expiry of an older, concurrent text would end this one
    } else if (lacks_expiry && has_written_ && may_have_lost_expiry_) {
      outvote_deleted_expiry();
    } else if (const std::uint64_t end_ms = draft_.expires_ms();
               end_ms != 0 && end_ms <= draft_.timestamp().wall_ms()) {
      set_expiry(end_ms);  // the timestamp is ahead, and must not let this write outlive the expiry
    } else if (has_written_ && !is_planted("expiry keeps dot")) {
      renew_expiry();
    }
  }

 private:
  void drop_lone_expiry() { may_have_lost_expiry_ |= draft_.drop_lone_expiry(); }

  void clear(const Cell& cell, bool only_seen) {
    if (!only_seen) return clear(cell);
    if (!settings_.seen.is_empty()) clear(seen_part(cell, settings_.seen));
  }

  void clear(const Cell& cell) {
    for (const Element& element : cell) {
      if (!is_of_counter(element.kind)) draft_.drop(element);
    }
    draft_.cancel(cell);
  }

  void remove_all(bool only_seen) {
    for (const Scope scope : {Scope::key, Scope::set, Scope::map, Scope::unknown}) {
      draft_.for_each_cell(scope, [&](const Cell& cell) { clear(cell, only_seen); });
    }
  }

  Outcome remove(const Slot& slot) {
    const Cell cell = draft_.cell(slot);
    clear(cell, only_seen_);
    const bool is_removed = has_value(cell) && !has_value(draft_.cell(slot));
    drop_lone_expiry();
    return yes_or_no(is_removed);
  }

  /// A member that is already there gets a new dot, so that it survives a concurrent removal.
  Outcome write(const Slot& slot, ElementKind kind, BytesView body) {
    const Cell cell = draft_.cell(slot);
    if (kind == ElementKind::member && has_value(cell) && is_planted("add keeps dot")) return {};
    clear(cell);
    has_written_ = true;
    draft_.add(slot, kind, body);
    return yes_or_no(!has_value(cell));
  }

  Outcome add(const Slot& slot, std::int64_t amount) {
    const Cell cell = draft_.cell(slot);
    const Chains chains = chains_in(cell);
    std::optional<Total> count = count_of(cell, chains);
    if (const Element* text = count ? nullptr : newest(cell, ElementKind::text)) {
      count = whole_number(text->body);
      if (!count) return {.failure = Failure::not_a_number};
    }
    const Total sum = count.value_or(0) + amount;
    if ((amount > 0 && sum > INT64_MAX) || (amount < 0 && sum < INT64_MIN)) {
      return {.failure = Failure::overflow};
    }
    // The draft no longer shows the chains that this actor has ended (Author::ends_own_chains).
    Tally own{.chain = draft_.next_dot()};
    for (const Chain& chain : chains) {
      const bool is_open = !chain.is_sealed || is_planted("sealed chain goes on");
      if (is_open && chain.id.actor == own.chain.actor) own = chain.last();
    }
    for (const Element& element : cell) {
      const bool is_own =
          element.kind == ElementKind::share && tally_of(element).chain == own.chain;
      if (is_own) draft_.drop(element);
    }
    has_written_ = true;
    draft_.add(
        slot, ElementKind::share,
        encode_tally({.chain = own.chain, .step = own.step + 1, .total = own.total + amount}));
    return {.number = saturated(sum)};
  }

  bool expire(const Operation& operation) {
    const Total now = settings_.now_ms;
    const Total asked = (operation.verb == Verb::expire_in ? now : 0) + operation.number;
    const Total end = std::min<Total>(asked, now + limits::time_to_live_most.count());
    const Total present = draft_.expires_ms();
    const auto needs = [&](std::uint8_t condition) {
      return (operation.conditions & condition) != 0;
    };
    if (present == 0 ? needs(if_expiry) || needs(if_later)
                     : needs(if_no_expiry) || (needs(if_later) && end <= present) ||
                           (needs(if_earlier) && end >= present)) {
      return false;
    }
    if (end > now) {
      set_expiry(static_cast<std::uint64_t>(end));
    } else {
      remove_all(false);
      drop_lone_expiry();
    }
    return true;
  }

  /// Returns the former expiry.
  std::uint64_t set_expiry(std::uint64_t end_ms) {
    const std::uint64_t former = draft_.expires_ms();
    draft_.drop(draft_.cell(expiry_slot), ElementKind::expiry);
    draft_.add(expiry_slot, ElementKind::expiry, {}, end_ms);
    return former;
  }

  /// Adds a copy of the expiry, so that a concurrent delete does not take it from this write. The
  /// original stays, and so ranks above the copy until a delete sees it.
  void renew_expiry() {
    const Cell expiries = draft_.cell(expiry_slot);
    const Element* expiry = newest(expiries, ElementKind::expiry);
    if (expiry == nullptr) return;
    const Sibling& original = *expiry->sibling;
    for (const Element& element : expiries) {
      if (element.sibling->timestamp < original.timestamp) draft_.drop(element);
    }
    draft_.add(expiry_slot, ElementKind::expiry, {}, original.expires_ms,
               implied(original.timestamp));
  }

  /// Keeps the copies of a deleted expiry from ending the new key. This "never" loses against every
  /// expiry that a client has asked for and that no delete has seen.
  void outvote_deleted_expiry() {
    draft_.drop(draft_.cell(expiry_slot), ElementKind::expiry);
    draft_.add(expiry_slot, ElementKind::expiry, {}, 0, {implied(draft_.timestamp()).value + 1});
  }

  Draft& draft_;
  const ChangeSettings& settings_;
  bool only_seen_;
  bool may_have_lost_expiry_;  // by a delete; a concurrent write may have kept that expiry
  bool has_set_text_ = false;
  bool has_written_ = false;
  Bytes shown_;
};

Error refusal(const Operation& operation, Failure failure, Draft& draft) {
  const char* subject = operation.verb == Verb::add_to_field ? "the field" : "the key";
  if (failure == Failure::overflow) {
    return {.code = ErrorCode::overflow,
            .message = "the counter would leave the range of 64-bit numbers; nothing was changed"};
  }
  if (failure == Failure::not_a_number) {
    return {.code = ErrorCode::wrong_type,
            .message = std::string(subject) +
                       " holds a text that is not a whole number; nothing was changed"};
  }
  return {.code = ErrorCode::wrong_type,
          .message = "the key holds a " + std::string(name_of(*draft.type())) +
                     ", and the operation is for another type; nothing was changed; delete the key "
                     "to give it another type"};
}

/// The size of a set or a map as its limits count it.
struct Extent {
  std::size_t entries = 0;
  std::size_t bytes = 0;
};

Extent extent_of(Draft& draft, Scope scope) {
  Extent out;
  draft.for_each_cell(scope, [&out](const Cell& cell) {
    if (!has_value(cell)) return;
    const Element* text = newest(cell, ElementKind::text);
    // A number beside a share is a part of a counter, and only a counter's name counts.
    const bool is_counter = newest(cell, ElementKind::share) != nullptr;
    if (text != nullptr && is_counter && whole_number(text->body)) text = nullptr;
    ++out.entries;
    out.bytes += cell.front().slot.name.size() + (text == nullptr ? 0 : text->body.size());
  });
  return out;
}

/// Measuring sorts the elements, so this gives up early if even their sum is within the limits.
Extent extent_if_large(Draft& draft, Scope scope) {
  const Draft::Size& size = draft.size(scope);
  const bool is_small =
      size.values <= limits::merging_entries && size.bytes <= limits::merging_bytes;
  return is_small ? Extent{} : extent_of(draft, scope);
}

Result<void> check_growth(Draft& draft, Scope scope, const Extent& before) {
  const Extent after = extent_if_large(draft, scope);
  const auto too_large = [scope](const std::string& what) {
    return fail(ErrorCode::too_large,
                std::string(scope == Scope::set ? "a set" : "a map") + " may have at most " + what +
                    "; nothing was changed; spread larger collections over sort keys");
  };
  if (after.entries > limits::merging_entries && after.entries > before.entries) {
    return too_large(std::to_string(limits::merging_entries) +
                     (scope == Scope::set ? " members" : " fields"));
  }
  if (after.bytes > limits::merging_bytes && after.bytes > before.bytes) {
    return too_large(std::to_string(limits::merging_bytes) + " bytes");
  }
  return {};
}

Result<Bytes> run_all(Draft& draft, const Change& change, const ChangeSettings& settings) {
  Operations operations(draft, settings, change.only_seen);
  const std::size_t visits_most = 8 * draft.visits() + limits::merging_visits;
  Bytes outcomes;
  bool is_in_step = false;
  bool is_skipping = false;
  for (const Operation& operation : change.operations) {
    if (operation.verb == Verb::step) {
      is_in_step = true;
      is_skipping = false;
    }
    const Outcome outcome =
        is_skipping ? Outcome{.failure = Failure::skipped} : operations.run(operation);
    is_skipping = outcome.failure != Failure::none;
    if (is_skipping && !is_in_step) {
      return std::unexpected(refusal(operation, outcome.failure, draft));
    }
    append(outcomes, outcome);
    if (outcomes.size() > limits::merging_outcome_bytes || draft.visits() > visits_most) {
      return fail(
          ErrorCode::too_large,
          "the change reads or removes the whole key too often; nothing was changed; split it");
    }
  }
  operations.finish();
  return outcomes;
}

}  // namespace

Result<Bytes> run(Draft& draft, const Change& change, const ChangeSettings& settings) {
  draft.expire(settings.now_ms);
  const Extent set = extent_if_large(draft, Scope::set);
  const Extent map = extent_if_large(draft, Scope::map);
  Result<Bytes> outcomes = run_all(draft, change, settings);
  if (!outcomes || !settings.has_limits) return outcomes;
  if (auto fits = check_growth(draft, Scope::set, set); !fits) return std::unexpected(fits.error());
  if (auto fits = check_growth(draft, Scope::map, map); !fits) return std::unexpected(fits.error());
  if (draft.size(Scope::map).bytes > limits::record_bytes &&
      std::ranges::count(change.operations, Verb::add_to_field, &Operation::verb) != 0) {
    return fail(ErrorCode::too_large,
                "the map keeps the traces of too many counters; a purge removes them when all "
                "owners are up; nothing was changed");
  }
  return outcomes;
}

}  // namespace coterie::merging
