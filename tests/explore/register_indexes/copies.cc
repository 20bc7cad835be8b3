#include "tests/explore/register_indexes/copies.h"

#include <optional>

#include "base/codec.h"
#include "tests/unit/index/register_rig.h"

namespace coterie::explore::register_indexes {
namespace {

namespace rig = index::rig;

/// Empty pages lie below and between these numbers if a build must stop there.
constexpr std::array<std::uint64_t, 2> leaf_numbers = {1000, 2000};
constexpr BytesView sort_key = "k";

BytesView text_of(Term term) {
  return term == Term::match ? R"({"a":"match"})" : R"({"a":"other"})";
}

std::vector<RegisterEntry> entries_of(const Leaf& leaf) {
  if (leaf.term == Term::absent) return {};
  return {{.sort_key = sort_key, .revision = leaf.revision, .value = text_of(leaf.term)}};
}

/// One copy, while its events are repeated.
class Replay {
 public:
  explicit Replay(Copies::Layout layout) : layout_(layout) {
    copy_.finish();
    for (std::size_t i = 1; layout.splits_builds && i <= limits::index_step_records; ++i) {
      for (const std::uint64_t number : {i, leaf_numbers[0] + i}) {
        copy_.set(Space::records, page_key(key_, number), rig::page_of(key_, number, 1, {}));
      }
    }
  }

  void apply(const Event& event) {
    switch (event.kind) {
      case Event::Kind::accept:
        root_ = event.root;
        return copy_.replace(key_, encoded(event.root));
      case Event::Kind::store_leaf:
        stored_.at(event.leaf) = event.root.leaves.at(event.leaf);
        return copy_.replace(page_key(key_, leaf_numbers.at(event.leaf)),
                             leaf_of(event.root, event.leaf));
      case Event::Kind::step:
        return copy_.step();
      case Event::Kind::restart:
        reading_.reset();
        return copy_.restart();
      case Event::Kind::lose:
        reading_.reset();
        return copy_.lose_entries();
      case Event::Kind::begin_read:
        reading_ = index().watch->suspects.next();
        if (reading_) check(begin_erasure(index(), *reading_, copy_.store), "the root is sound");
        return;
      case Event::Kind::end_read:
        return end_read(event.root);
    }
  }

  [[nodiscard]] Outside outside() {
    const index::KeptIndex& kept = index();
    return {.is_built = kept.is_built(),
            .builds_root_next =
                kept.progress.phase == index::Phase::building && kept.progress.next_key.empty(),
            .names_record = kept.is_built() && !rig::named_for(copy_, "match").empty(),
            .has_mark = kept.is_built() && !rig::marks_of(copy_).empty(),
            .has_suspects = kept.watch != nullptr && kept.watch->suspects.waiting() > 0,
            .is_reading = reading_.has_value()};
  }

  [[nodiscard]] Bytes fingerprint() {
    static std::map<index::Suspects, std::size_t> known_suspects;
    Bytes out(reinterpret_cast<const char*>(&root_), sizeof(root_));
    out.append(reinterpret_cast<const char*>(&stored_), sizeof(stored_));
    ByteWriter writer(out);
    const index::KeptIndex& kept = index();
    writer.u8(std::to_underlying(kept.progress.phase));
    writer.sized(kept.progress.next_key);
    writer.sized(reading_.value_or(""));
    const auto suspects = kept.watch != nullptr ? kept.watch->suspects : index::Suspects();
    writer.varint(known_suspects.try_emplace(suspects, known_suspects.size()).first->second);
    for (const auto& entry : copy_.contents(Space::hints)) writer.sized(entry.first);
    return out;
  }

 private:
  [[nodiscard]] index::KeptIndex& index() { return copy_.indexes().kept().begin()->second; }

  [[nodiscard]] Bytes leaf_of(const Root& root, std::size_t place) const {
    const Leaf& leaf = root.leaves.at(place);
    return rig::page_of(key_, leaf_numbers.at(place), leaf.version, entries_of(leaf));
  }

  [[nodiscard]] Bytes encoded(const Root& root) {
    Register out{.accepted = {.configuration = {1}, .counter = ++ballots_},
                 .revision = root.revision};
    if (root.lock == Root::Lock::held) {
      out.marks.lock = RegisterLock{.home = "home", .holder = 1, .revision = root.revision + 1U};
    }
    if (!layout_.has_pages) {
      out.entries = entries_of(root.record());
      return encode_register(key_, out);
    }
    const std::array leaves = {leaf_of(root, 0), leaf_of(root, 1)};
    out.height = 1;
    for (std::size_t i = 0; i < leaves.size(); ++i) {
      const PageName name{leaf_numbers.at(i), root.leaves.at(i).version};
      out.links.push_back({.from = i == 0 ? "" : root.place() == 0 ? "z" : "a", .page = name});
      if (root.holds.at(i)) out.held.push_back({name, leaves.at(i)});
    }
    return encode_register(key_, out);
  }

  void end_read(const Root& found) {
    const Bytes record = std::exchange(reading_, std::nullopt).value();
    index::RecordReading reading{.revision = found.revision, .value = {}};
    if (record != key_ && found.record().term != Term::absent)
      reading.value = text_of(found.record().term);
    end_erasure(index(), record, reading, copy_.store, copy_.indexes().reader());
  }

  static const rig::SharedEpoch& epoch() {
    static const rig::SharedEpoch made = rig::with_index(rig::epoch_with_registers(), {"a"});
    return made;
  }

  Copies::Layout layout_;
  rig::Copy copy_{epoch()};
  Bytes key_ = rig::key_for("register");
  Root root_;
  std::array<Leaf, 2> stored_ = {};
  std::optional<Bytes> reading_;
  std::uint64_t ballots_ = 0;
};

}  // namespace

Copies::Copies(Layout layout) : layout_(layout) {
  (void)id_after({});
}

Copies::Id Copies::id_after(std::vector<Event> events) {
  Replay copy(layout_);
  for (const Event& event : events) copy.apply(event);
  const auto [place, is_new] = ids_.try_emplace(copy.fingerprint(), states_.size());
  if (is_new) states_.push_back({copy.outside(), std::move(events)});
  return place->second;
}

Copies::Id Copies::after(Id before, const Event& event) {
  const auto [place, is_new] = followers_.try_emplace({before, event});
  if (is_new) {
    std::vector<Event> events = states_[before].events;
    events.push_back(event);
    place->second = id_after(std::move(events));
  }
  return place->second;
}

}  // namespace coterie::explore::register_indexes
