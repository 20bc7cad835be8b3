#include "node/index/register_entries.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <memory>

#include "base/codec.h"
#include "base/planted.h"

namespace coterie::index {
namespace {

Bytes mark_key(const KeptIndex& index, BytesView register_key, const RegisterLock& lock) {
  Bytes out = prefix_of(index.progress.id, Section::marks);
  ByteWriter writer(out);
  writer.u64(lock.holder);
  writer.u64(lock.revision);
  return out + tail_of(register_key);
}

void add_entries(const KeptIndex& index, const Bytes& record, const Terms& terms,
                 std::vector<RegisterDraft::Entry>& out) {
  const Bytes tail = tail_of(record);
  for (const Bytes& term : terms.all) out.emplace_back(record, index.entry_key(term, tail));
}

void sort_once(std::vector<RegisterDraft::Entry>& entries) {
  std::ranges::sort(entries);
  entries.erase(std::ranges::unique(entries).begin(), entries.end());
}

/// Computes, for each index, which entries a PageWrite adds and which it may make outdated.
class Drafter {
 public:
  Drafter(BytesView register_key, std::span<KeptIndex* const> indexes, TermReader& reader)
      : register_key_(register_key),
        indexes_(indexes),
        reader_(reader),
        drafts_(indexes.size()),
        shown_(indexes.size()) {
    for (const KeptIndex* index : indexes) definitions_.push_back(index->definition);
  }

  std::vector<RegisterDraft> run(const VersionChange& change) && {
    for (const RegisterEntry& version : change.gone) take_gone(version);
    auto come = change.come.begin();
    auto hidden = change.hidden.begin();
    // Both lists are parts of `listed`, in the same order.
    const auto takes = [](auto& at, const auto& list, const RegisterEntry& version) {
      if (at == list.end() || *at != version) return false;
      ++at;
      return true;
    };
    for (const RegisterEntry& version : change.listed) {
      take_listed(version, takes(come, change.come, version),
                  takes(hidden, change.hidden, version));
    }
    for (std::size_t i = 0; i < drafts_.size(); ++i) finish(i, change);
    return std::move(drafts_);
  }

 private:
  [[nodiscard]] std::vector<Terms> terms_of(const RegisterEntry& version) const {
    // Only Redis commands can write such a key, and no message can name it.
    if (version.sort_key.size() > limits::key_bytes) {
      return std::vector<Terms>(indexes_.size(), {.has_value = true, .is_json = false});
    }
    return reader_.terms_of_text(version.value, *indexes_.front()->bucket, definitions_);
  }

  void take_gone(const RegisterEntry& version) {
    const Bytes record = Bytes(register_key_).append(version.sort_key);
    const std::vector<Terms> terms = terms_of(version);
    for (std::size_t i = 0; i < drafts_.size(); ++i) {
      drafts_[i].change -= indexes_[i]->counts_of(record, terms[i]);
      if (terms[i].flaw() != Flaw::none) drafts_[i].flaws.emplace_back(record, Flaw::none);
      add_entries(*indexes_[i], record, terms[i], drafts_[i].suspected);
    }
  }

  void take_listed(const RegisterEntry& version, bool has_come, bool is_hidden) {
    const Bytes record = Bytes(register_key_).append(version.sort_key);
    const std::vector<Terms> terms = terms_of(version);
    for (std::size_t i = 0; i < drafts_.size(); ++i) {
      RegisterDraft& draft = drafts_[i];
      add_entries(*indexes_[i], record, terms[i], draft.added);
      add_entries(*indexes_[i], record, terms[i], is_hidden ? draft.suspected : shown_[i]);
      if (!has_come) continue;
      draft.change += indexes_[i]->counts_of(record, terms[i]);
      if (terms[i].flaw() != Flaw::none) draft.flaws.emplace_back(record, terms[i].flaw());
    }
  }

  void finish(std::size_t i, const VersionChange& change) {
    RegisterDraft& draft = drafts_[i];
    for (auto* entries : {&draft.added, &draft.suspected, &shown_[i]}) sort_once(*entries);
    std::erase_if(draft.suspected, [&](const RegisterDraft::Entry& entry) {
      return std::ranges::binary_search(shown_[i], entry);
    });
    const auto mark_of = [&](const RegisterLock& lock) {
      return RegisterDraft::Entry(register_key_, mark_key(*indexes_[i], register_key_, lock));
    };
    if (change.new_lock) draft.added.push_back(mark_of(*change.new_lock));
    if (!change.old_lock) return;
    if (change.shows_outcome) {
      draft.erased_mark = mark_of(*change.old_lock);
    } else {
      draft.suspected.push_back(mark_of(*change.old_lock));
    }
  }

  BytesView register_key_;
  std::span<KeptIndex* const> indexes_;
  TermReader& reader_;
  std::vector<const Index*> definitions_;
  std::vector<RegisterDraft> drafts_;
  // For each index: the entries of the listed versions that the copy shows.
  std::vector<std::vector<RegisterDraft::Entry>> shown_;
};

}  // namespace

void RegisterWatch::suspect(BytesView record, BytesView entry) {
  // Each mark costs each query a read, so none is forgotten.
  if (suspects.size() < limits::index_suspects || section_of(entry) == Section::marks) {
    return suspects.add(record, entry);
  }
  has_forgotten_suspects = true;
}

void RegisterWatch::suspect_marks() {
  for (const auto& [mark, key] : marks) suspect(key, mark);
}

void RegisterDraft::add_writes(std::vector<Write>& out) const {
  for (const auto& [record, entry] : added) {
    out.push_back({.space = Space::hints, .key = entry, .value = entry_value_of(record, 0)});
  }
  if (erased_mark) out.push_back({.space = Space::hints, .key = erased_mark->second});
  if (!is_planted("write erases entries")) return;
  for (const auto& [record, entry] : suspected) {
    if (std::ranges::count(added, Entry(record, entry)) == 0)
      out.push_back({.space = Space::hints, .key = entry});
  }
}

void RegisterDraft::confirm(KeptIndex& index) const {
  RegisterWatch& watch = *index.watch;
  for (const auto& [record, entry] : added) {
    watch.suspects.cancel(record, entry);
    if (section_of(entry) == Section::marks) watch.marks[entry] = record;
  }
  if (erased_mark) {
    watch.suspects.cancel(erased_mark->first, erased_mark->second);
    watch.marks.erase(erased_mark->second);
  }
  for (const auto& [record, entry] : suspected) watch.suspect(record, entry);
  for (const auto& [record, flaw] : flaws) index.note_flaw(record, flaw);
}

std::vector<RegisterDraft> draft_register(const PageWrite& write, StoredPages& stored,
                                          std::span<KeptIndex* const> indexes, TermReader& reader) {
  return Drafter(register_of(write.key), indexes, reader).run(compare_versions(write, stored));
}

std::vector<Bytes> entries_for(const KeptIndex& index, BytesView record,
                               std::optional<BytesView> value, TermReader& reader) {
  std::vector<Bytes> out;
  if (!value) return out;
  const Bytes tail = tail_of(record);
  const auto terms = reader.terms_of_text(*value, *index.bucket, std::array{index.definition});
  for (const Bytes& term : terms.front().all) out.push_back(index.entry_key(term, tail));
  std::ranges::sort(out);
  return out;
}

bool begin_watch(KeptIndex& index, const Store& store) {
  index.watch = std::make_shared<RegisterWatch>();
  bool is_sound = true;
  const auto take = [&](BytesView key, BytesView value) {
    const auto register_key = key_in_entry(key, value, index.progress.bucket);
    is_sound = register_key.has_value();
    if (!is_sound) return false;
    index.watch->marks.emplace(key, *register_key);
    return true;
  };
  const Bytes head = prefix_of(index.progress.id, Section::marks);
  if (!store.scan(Space::hints, head, end_of_prefix(head), take)) return false;
  index.watch->suspect_marks();
  return is_sound;
}

bool begin_erasure(KeptIndex& index, BytesView record, const Store& store) {
  const BytesView key = register_of(record);
  const auto stored = store.get(Space::records, key);
  if (!stored) return false;
  const auto root = *stored ? decode_register(key, **stored) : Result<Register>();
  if (!root) return false;
  Suspects& suspects = index.watch->suspects;
  // A lock does not raise the revision, so a read cannot show that it will never be chosen.
  if (root->marks.lock && !is_planted("eraser ignores own lock")) {
    suspects.cancel(record, mark_key(index, key, *root->marks.lock));
  }
  suspects.begin_read(record, root->revision);
  return true;
}

void end_erasure(KeptIndex& index, BytesView record, const std::optional<RecordReading>& found,
                 Store& store, TermReader& reader) {
  RegisterWatch& watch = *index.watch;
  const auto needed = entries_for(index, record, found ? found->value : std::nullopt, reader);
  std::optional<Suspects::Finding> finding;
  if (found) finding = {.revision = found->revision, .entries = needed};
  std::vector<Write> writes;
  for (Bytes& entry : watch.suspects.end_read(record, finding)) {
    writes.push_back({.space = Space::hints, .key = std::move(entry), .frees_room = true});
  }
  if (writes.empty()) return;
  std::vector<Bytes> keys;
  std::ranges::transform(writes, std::back_inserter(keys), &Write::key);
  const bool is_erased = store.append(writes).has_value();
  for (const Bytes& key : keys)
    is_erased ? void(watch.marks.erase(key)) : watch.suspect(record, key);
}

}  // namespace coterie::index
