#include "storage/values/value_files.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"
#include "storage/file_names.h"
#include "storage/records/key.h"

namespace coterie {

void ValueShares::open(const value_ledger::Accounts& accounts) {
  for (const auto& [file, account] : accounts) {
    uncounted_[file] = account.live_bytes;
    uncounted_bytes_ += account.live_bytes;
  }
}

void ValueShares::apply(const Change& change) {
  // This is always a death, because new values never go to the file of an earlier run.
  if (const auto file = uncounted_.find(change.file); file != uncounted_.end()) {
    const std::uint64_t bytes = std::min(file->second, change.bytes);
    file->second -= bytes;
    uncounted_bytes_ -= bytes;
    return;
  }
  if (change.entry.space != Space::records) return;
  auto& bytes = by_partition_[partition_of_key(change.entry.key, by_partition_.size()).value];
  bytes = change.is_death ? bytes - std::min(bytes.load(), change.bytes) : bytes + change.bytes;
}

void ValueShares::forget(std::uint64_t file) {
  if (const auto known = uncounted_.extract(file)) uncounted_bytes_ -= known.mapped();
}

std::optional<std::size_t> ValueShares::count_next_file(const Table& table) {
  const auto next = uncounted_.upper_bound(last_tried_);
  if (next == uncounted_.end()) return std::nullopt;
  const std::uint64_t file = last_tried_ = next->first;
  const auto lists = value_ledger::read_lists(table, file);
  if (!lists) return 0;
  // A key that was written several times is in several lists.
  std::set<BytesView> keys;
  for (const auto& [key, list] : *lists) {
    const auto names = value_ledger::decode_list(list);
    if (!names) return keys.size();
    for (const ValueName& name : *names) {
      if (name.space == Space::records) keys.insert(name.key);
    }
  }
  std::vector<Table::Entry> listed;
  listed.reserve(keys.size());
  for (const BytesView key : keys) listed.push_back({.key = key, .value = {}});
  std::vector<Change> living;
  const auto done = table.look_up_apart(listed, [&](const Table::Entry& entry, BytesView stored) {
    const auto place = ValueReference::decode(entry.key, stored);
    if (place && place->file == file) living.push_back({entry, file, place->size});
  });
  if (!done) return listed.size();
  forget(file);
  for (const Change& value : living) apply(value);
  return listed.size();
}

using value_ledger::Account;

/// A commit while its large values are being replaced by references.
struct ValueFiles::Draft {
  struct List {
    std::uint64_t offset = 0;
    std::vector<ValueName> names;
  };

  std::vector<Table::Entry> entries;
  std::deque<Bytes> made;  // the values that `entries` have in place of those of the commit
  value_ledger::Accounts accounts;  // the new accounts of the files that change
  std::map<std::uint64_t, List> lists;
  std::vector<ValueShares::Change> changes;
  std::vector<Table::Range> cuts;
  bool has_copied = false;

  Account& account(const value_ledger::Accounts& known, std::uint64_t file) {
    return accounts.try_emplace(file, known.at(file)).first->second;
  }
};

ValueFiles::ValueFiles(FileSystem& files, Table& table, Options options, Packer packer)
    : files_(files),
      table_(table),
      options_(std::move(options)),
      packer_(std::move(packer)),
      shares_(options_.partitions) {}

std::string ValueFiles::path_of(std::uint64_t file) const {
  return options_.directory + "/" + value_file_name(file);
}

Result<void> ValueFiles::open(std::optional<Note> new_format) {
  new_format_ = std::move(new_format);
  if (!new_format_) allow();
  const auto accounts = value_ledger::read_accounts(table_);
  if (!accounts) return std::unexpected(accounts.error());
  for (const auto& [file, account] : *accounts) {
    set_account(file, account);
    next_number_ = file + 1;
  }
  shares_.open(accounts_);
  auto names = files_.list(options_.directory);
  if (!names && names.error().code != ErrorCode::not_found) return std::unexpected(names.error());
  if (!names) names.emplace();
  for (const auto& name : *names) {
    const std::uint64_t file = value_file_number(name);
    if (file == 0 || accounts_.contains(file)) continue;
    if (auto removed = files_.remove(path_of(file)); !removed) return removed;
  }
  for (const auto& [file, account] : accounts_) {
    if (account.live_bytes > 0 && !std::ranges::binary_search(*names, value_file_name(file))) {
      ++missing_files_;
    }
  }
  return {};
}

void ValueFiles::set_account(std::uint64_t file, std::optional<Account> account) {
  const Account before = std::exchange(accounts_[file], account.value_or(Account{}));
  live_bytes_ += accounts_[file].live_bytes - before.live_bytes;
  dead_bytes_ += accounts_[file].dead_bytes - before.dead_bytes;
  for (const auto level : Account::levels) {
    auto& files = by_level_[std::to_underlying(level)];
    accounts_[file].has(level) ? (void)files.insert(file) : (void)files.erase(file);
  }
  if (account) return;
  accounts_.erase(file);
  shares_.forget(file);
}

bool ValueFiles::is_large(const Table::Entry& entry) const {
  return is_allowed_ && holds_user_data(entry.space) && entry.value &&
         entry.value->size() >= options_.large_bytes;
}

Result<void> ValueFiles::commit(Commit commit) {
  if (!lasting_) return lasting_;
  Draft draft{.entries = {commit.entries.begin(), commit.entries.end()}};
  // Damage in the table must not stop a checkpoint. If entries are lost, all files are inspected.
  if (auto done = count_deaths(draft); !done && done.error().code != ErrorCode::corrupt)
    return done;
  if (auto done = place_values(commit, draft); !done) return done;
  if (auto done = sync(draft); !done) return done;
  return store(std::move(commit), draft);
}

Result<Bytes> ValueFiles::cut_some(const Cut& cut) {
  if (!lasting_) return std::unexpected(lasting_.error());
  Draft draft;
  Bytes next;
  std::size_t entries = cut.entries;
  std::size_t bytes = 0;
  const auto visit = [&](BytesView key, BytesView stored) {
    if (bytes >= limits::checkpoint_part_bytes) {
      next = key;
      return false;
    }
    bytes += key.size() + stored.size();
    if (ValueReference::decode(key, stored) && !is_planted("cut without deaths")) {
      count_death({.key = draft.made.emplace_back(key), .value = {}}, stored, draft);
    }
    return true;
  };
  const auto unread =
      table_.scan_some_apart(Space::records, cut.records.from, cut.records.to, entries, visit);
  if (!unread) return unread;
  if (next.empty()) next = *unread;
  draft.cuts = {{.from = cut.records.from, .to = next.empty() ? cut.records.to : next}};
  if (next.empty() && cut.with_last) draft.cuts.push_back(*cut.with_last);
  if (auto done = store({}, draft); !done) return std::unexpected(std::move(done).error());
  return next;
}

/// Commits the draft together with its accounts and lists.
Result<void> ValueFiles::store(Commit commit, Draft& draft) {
  auto& notes = commit.notes;
  for (const auto& [file, account] : draft.accounts) {
    notes.push_back({value_ledger::account_key(file), account.encode()});
  }
  for (const auto& [file, list] : draft.lists) {
    notes.push_back(
        {value_ledger::list_key(file, list.offset), value_ledger::encode_list(list.names)});
  }
  const bool is_new_format =
      new_format_ && std::ranges::any_of(draft.entries, [](const Table::Entry& entry) {
        return entry.value && !is_plain(entry.space, *entry.value);
      });
  if (is_new_format) notes.push_back(*new_format_);
  for (const Note& note : notes) {
    draft.entries.push_back({.space = Space::meta, .key = note.key, .value = note.value});
  }
  const auto meta = std::ranges::find(draft.entries, Space::meta, &Table::Entry::space);
  std::ranges::sort(meta, draft.entries.end(), {}, &Table::Entry::key);
  const bool cuts = !draft.cuts.empty();
  auto done =
      cuts ? table_.cut(draft.cuts, draft.entries) : table_.commit(draft.entries, commit.position);
  if (!done) {
    // A cut may meet a damaged file, which the table then replaces.
    const ErrorCode code = done.error().code;
    if (code != ErrorCode::read_only && !(cuts && code == ErrorCode::corrupt)) lasting_ = done;
    return done;
  }
  for (const auto& [file, account] : draft.accounts) set_account(file, account);
  for (const auto& change : draft.changes) shares_.apply(change);
  if (is_new_format) new_format_.reset();
  return {};
}

/// Finds the large values that the commit replaces or erases, and counts their bytes as dead.
Result<void> ValueFiles::count_deaths(Draft& draft) const {
  if (accounts_.empty()) return {};
  return table_.look_up_apart(draft.entries, [&](const Table::Entry& entry, BytesView stored) {
    if (holds_user_data(entry.space)) count_death(entry, stored, draft);
  });
}

void ValueFiles::count_death(const Table::Entry& entry, BytesView stored, Draft& draft) const {
  const auto old = ValueReference::decode(entry.key, stored);
  if (!old || !accounts_.contains(old->file)) return;
  draft.account(accounts_, old->file).on_death(old->size);
  draft.changes.push_back(
      {.entry = entry, .file = old->file, .bytes = old->size, .is_death = true});
}

Result<void> ValueFiles::place_values(const Commit& commit, Draft& draft) {
  bool has_room = true;
  Bytes outline;
  Bytes resealed;
  for (Table::Entry& entry : draft.entries) {
    if (!is_large(entry)) continue;
    const ValueName name{.space = entry.space, .key = entry.key};
    std::optional<ValueReference> place;
    if (commit.kept != nullptr && commit.kept->contains(name)) {
      place = keep(*commit.kept->at(name));
    }
    if (!place && has_room) {
      // Use the newest key now. Holes free only whole blocks, so parts of an old form would stay.
      if (packer_.reseal(name, *entry.value, resealed)) {
        entry.value = draft.made.emplace_back(std::move(resealed));
      }
      const auto copied = copy(*entry.value, draft);
      if (!copied && copied.error().code != ErrorCode::read_only) {
        return std::unexpected(copied.error());
      }
      has_room = copied.has_value();
      if (copied) place = *copied;
    }
    if (!place) continue;
    // The file has counted these bytes as dead since they were written.
    Account& account = draft.account(accounts_, place->file);
    account.live_bytes += place->size;
    account.dead_bytes -= std::min(account.dead_bytes, place->size);
    draft.changes.push_back({.entry = entry, .file = place->file, .bytes = place->size});
    auto& list = draft.lists[place->file];
    list.offset = place->offset;
    list.names.push_back(name);
    place->outline = packer_.stored_outline(name, *entry.value, commit.is_trusted, outline);
    entry.value = draft.made.emplace_back(place->encode(entry.key));
  }
  return {};
}

Result<void> ValueFiles::prepare_directory() {
  if (has_directory_) return {};
  auto made = make_directories(files_, options_.directory);
  has_directory_ = made.has_value();
  return made;
}

/// Returns nullopt if the segment cannot get a second name, as on a file system without hard links.
std::optional<ValueReference> ValueFiles::keep(const LoggedValue& logged) {
  auto known = linked_.find(logged.segment);
  if (known == linked_.end()) {
    if (!prepare_directory() || !files_.link(logged.segment, path_of(next_number_))) {
      return std::nullopt;
    }
    has_unsynced_names_ = true;
    known = linked_.emplace(logged.segment, next_number_++).first;
    segment_of_.emplace(known->second, logged.segment);
    set_account(known->second, Account{.dead_bytes = logged.segment_bytes});
  }
  return ValueReference{.file = known->second, .offset = logged.offset, .size = logged.size};
}

Result<ValueReference> ValueFiles::copy(BytesView value, Draft& draft) {
  if (collecting_.file == nullptr || collecting_.end >= options_.file_bytes) {
    if (auto done = sync(draft); !done) return std::unexpected(std::move(done).error());
    if (auto done = prepare_directory(); !done) return std::unexpected(std::move(done).error());
    auto file = files_.open(path_of(next_number_), FileSystem::Mode::create);
    if (!file) return std::unexpected(std::move(file).error());
    has_unsynced_names_ = true;
    collecting_ = {.number = next_number_++, .file = *std::move(file)};
    set_account(collecting_.number, Account{});
  }
  const ValueReference place{
      .file = collecting_.number, .offset = collecting_.end, .size = value.size()};
  // The bytes count as dead until the commit succeeds. A write that fails may take space, too.
  draft.account(accounts_, place.file).dead_bytes += place.size;
  Account account = accounts_.at(place.file);
  account.dead_bytes += place.size;
  set_account(place.file, account);
  if (auto done = collecting_.file->write_at(place.offset, value); !done) {
    return std::unexpected(std::move(done).error());
  }
  collecting_.end += place.size;
  draft.has_copied = true;
  return place;
}

/// Makes the files and their names durable. No reference may reach the table before that.
Result<void> ValueFiles::sync(Draft& draft) {
  Result<void> done;
  if (std::exchange(draft.has_copied, false) && !is_planted("unsynced values"))
    done = collecting_.file->sync();
  if (done && has_unsynced_names_) done = files_.sync_directory(options_.directory);
  // After a failed sync the content of the file is unknown, so all later commits fail, too.
  if (!done) return lasting_ = fail(ErrorCode::io, done.error().message);
  has_unsynced_names_ = false;
  return {};
}

Result<void> ValueFiles::settle(std::uint64_t file, std::optional<Account> account,
                                std::vector<Note> notes) {
  if (!account) {
    if (const auto segment = segment_of_.extract(file)) linked_.erase(segment.mapped());
    // The file goes first, because the commit may need its space.
    auto removed = files_.remove(path_of(file));
    if (!removed && removed.error().code != ErrorCode::not_found) return removed;
  }
  notes.push_back(
      {value_ledger::account_key(file), account ? std::optional(account->encode()) : std::nullopt});
  if (auto done = commit({.notes = std::move(notes)}); !done) return done;
  set_account(file, account);
  return {};
}

}  // namespace coterie
