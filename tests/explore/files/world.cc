#include "tests/explore/files/world.h"

#include <bit>
#include <map>
#include <utility>

#include "base/check.h"
#include "node/ports/s3/index/calls.h"
#include "node/ports/s3/index/function.h"
#include "node/ports/s3/index/index.h"
#include "redis_formats/record_roles.h"

namespace coterie::explore::files {
namespace {

using namespace s3;

constexpr std::uint64_t silence_ms = 1000;
constexpr std::uint64_t multipart_salt = 2;
const std::string object_name = "a";

std::uint8_t bit(unsigned upload) {
  return static_cast<std::uint8_t>(1U << upload);
}

std::uint8_t without(std::uint8_t set, std::uint8_t others) {
  return static_cast<std::uint8_t>(set & ~others);
}

}  // namespace

/// Numbers the contents that the index can have, and runs each call only once on each of them. The
/// clock and the revision are the same for all calls, so equal records make equal states.
class Indexes {
 public:
  Indexes() {
    change(first, [this](registers::Draft& draft) {
      s3::Index index(draft);
      for (std::uint64_t salt = 0; salt < ids.size(); ++salt) ids[salt] = index.new_id(salt);
      index.head().is_open = true;
      check(index.finish().has_value(), "the head is stored");
    });
  }

  template <class Call>
  Outcome<ReplyTo<Call>> call(std::uint32_t& index, const Call& call) {
    const auto [known, is_new] = calls_.try_emplace({index, arguments_of(call)}, index, "");
    auto& [after, result] = known->second;
    if (is_new) {
      const Bytes& arguments = known->first.second;
      Bytes answer;
      change(after, [&](auto& draft) { answer = index_function().run(draft, arguments).value(); });
      result = std::move(answer);
    }
    index = after;
    return reply_in<ReplyTo<Call>>(result);
  }

  /// Lets so much time pass for one open upload that the collector may give it up.
  void silence(std::uint32_t& index, std::uint8_t upload) {
    const auto [known, is_new] = silenced_.try_emplace({index, upload}, index);
    if (is_new) {
      change(known->second, [&](registers::Draft& draft) {
        s3::Index records(draft);
        auto open = records.get<OpenUpload>(Kind::open, ids[upload]);
        if (!open || open->is_given_up) return;
        open->time_ms = records.now_ms() - silence_ms;
        records.put(Kind::open, ids[upload], *open);
      });
    }
    index = known->second;
  }

  [[nodiscard]] std::uint8_t set_of(const UploadId& upload) const {
    check(upload == ids[0] || upload == ids[1], "the index names only the uploads of this world");
    return bit(upload == ids[0] ? 0 : 1);
  }

  std::vector<Listing::Entry> versions(std::uint32_t index) {
    return call(index, List{.most = 9, .is_of_versions = true}).value().entries;
  }

  /// Returns the uploads whose data a client can reach, through an object version or a part.
  std::uint8_t visible(std::uint32_t index) {
    const auto [known, is_new] = visible_.try_emplace(index);
    if (!is_new) return known->second;
    for (const Listing::Entry& entry : versions(index)) {
      const auto found =
          call(index,
               Read{.name = object_name, .want = Read::Want::bytes, .version = entry.version.id()});
      check(found.has_value() != entry.version.is_marker, "each listed version can be read");
      for (const Extent& each : found.value_or(Found()).extents)
        known->second |= set_of(each.upload);
    }
    if (const auto listed = call(index, ListParts{object_name, ids[multipart_salt], 0, 2})) {
      for (const Part& each : listed->second) known->second |= set_of(each.upload);
    }
    return known->second;
  }

  std::uint32_t first = 0;
  std::array<UploadId, 3> ids;                                            // by their salt
  std::map<std::pair<std::uint32_t, std::uint8_t>, std::string> cleaned;  // by index and blocks

 private:
  template <class Work>
  void change(std::uint32_t& index, const Work& work) {
    registers::Draft draft(
        {}, {.roles = redis::record_roles, .now = WallTime(std::chrono::hours(1)), .key = "key"});
    draft.put("-", "", 0);  // gives an empty index the same revision as any other
    for (const auto& [key, value] : contents_[index]) draft.put(key, value, 0);
    draft.remove("-");
    draft.finish();
    work(draft);
    check(draft.check_change(0).has_value(), "a change fits into the register");
    Pairs records;
    for (std::size_t i = 0; i < draft.size(); ++i) {
      records.emplace_back(draft.at(i).sort_key, draft.at(i).value);
    }
    const auto [known, is_new] =
        numbers_.try_emplace(records, static_cast<std::uint32_t>(contents_.size()));
    if (is_new) contents_.push_back(std::move(records));
    index = known->second;
  }

  std::vector<Pairs> contents_ = {Pairs()};
  std::map<Pairs, std::uint32_t> numbers_;
  std::map<std::pair<std::uint32_t, Bytes>, std::pair<std::uint32_t, Bytes>> calls_;
  std::map<std::pair<std::uint32_t, std::uint8_t>, std::uint32_t> silenced_;
  std::map<std::uint32_t, std::uint8_t> visible_;
};

std::string describe(const Action& action) {
  static constexpr std::string_view texts[] = {
      "upload # is opened",
      "upload # sends its block",
      "the block of upload # lands",
      "upload # is renewed",
      "upload # is silent for a long time",
      "upload # sends its commit",
      "the commit of upload # runs",
      "upload # is abandoned",
      "the multipart upload is completed",
      "the multipart upload is aborted",
      "the object is deleted",
      "the version at place # of the listing is deleted",
      "versions are enabled or suspended",
      "collector # reads the garbage",
      "collector # reads the hold",
      "collector # erases a block",
      "collector # has the index forget the garbage",
      "collector # crashes",
      "the sweep reads the blocks",
      "the sweep asks the index",
      "the sweep erases the orphans",
      "a backup takes its hold",
      "the backup copies the index",
      "the backup copies the block of upload #",
      "the hold lapses",
      "the backup checks its hold, and ends",
  };
  static_assert(std::size(texts) == std::to_underlying(Deed::end_backup) + 1);
  std::string text(texts[std::to_underlying(action.deed)]);
  if (text.contains('#')) text[text.find('#')] = static_cast<char>('0' + action.who);
  return text;
}

World::World(const Scope& scope)
    : scope_(scope), indexes_(std::make_shared<Indexes>()), index_(indexes_->first) {
  if (scope.versions == Versions::locked) {
    check(indexes_->call(index_, SetVersioning{}) && indexes_->call(index_, SetLocking{}),
          "the bucket gets a lock");
  }
  if (!scope.has_part) return;
  const auto id = indexes_->call(index_, BeginMultipart{object_name, {}, multipart_salt});
  check(id == indexes_->ids[multipart_salt], "the multipart upload begins");
}

void World::add_writer_actions(std::uint8_t who, std::vector<Action>& out) const {
  const Writer& writer = writers_[who];
  if (writer.is_block_sent) out.push_back({Deed::land_block, who});
  if (writer.is_commit_sent) out.push_back({Deed::run_commit, who});
  if (writer.next != Deed::open) out.push_back({Deed::fall_silent, who});
  if (writer.has_ended) return;
  if (writer.next != Deed::abandon && !writer.is_block_sent) out.push_back({writer.next, who});
  if (writer.next == Deed::open) return;
  out.push_back({Deed::renew, who});
  // A writer may give up at any time, also if it has missed the answer to its commit.
  out.push_back({Deed::abandon, who});
}

Deed World::next_of(const Collector& collector) const {
  if (collector.steps == 2) return collector.unerased != 0 ? Deed::erase : Deed::forget;
  return (collector.steps == 0) == scope_.reads_hold_first ? Deed::read_hold : Deed::tend;
}

Deed World::next_of_sweep() const {
  if (sweep_.steps == 2) return Deed::sweep;
  return (sweep_.steps == 0) == scope_.asks_index_first ? Deed::find_orphans : Deed::list_blocks;
}

std::vector<Action> World::actions() const {
  std::vector<Action> out;
  if (markers_left_ > 0) out.push_back({Deed::remove});
  if (scope_.versions == Versions::switched) out.push_back({Deed::switch_versions});
  const std::size_t versions =
      scope_.versions == Versions::never ? 0 : indexes_->versions(index_).size();
  for (std::size_t place = 0; place < versions; ++place)
    out.push_back({Deed::remove_version, static_cast<std::uint8_t>(place)});
  if (scope_.has_part) out.insert(out.end(), {{Deed::complete}, {Deed::abort}});
  for (std::uint8_t who = 0; who < scope_.uploads; ++who) {
    add_writer_actions(who, out);
    if ((backup_.uncopied & bit(who)) != 0) out.push_back({Deed::copy_block, who});
  }
  for (std::uint8_t who = 0; who < scope_.collectors; ++who) {
    out.push_back({next_of(collectors_[who]), who});
    if (collectors_[who].steps != 0) out.push_back({Deed::crash, who});
  }
  if (scope_.has_sweep) out.push_back({next_of_sweep()});
  if (scope_.has_backup && backup_.uncopied == 0) out.push_back({backup_.next});
  if (is_held_) out.push_back({Deed::lapse});
  return out;
}

void World::perform(const Action& action) {
  const UploadId& multipart = indexes_->ids[multipart_salt];
  if (action.deed <= Deed::abandon) {
    write(action.deed, action.who);
  } else if (action.deed == Deed::complete) {
    (void)indexes_->call(index_, Complete{object_name, multipart, {}, {{.number = 1}}});
  } else if (action.deed == Deed::abort) {
    (void)indexes_->call(index_, AbortMultipart{object_name, multipart});
  } else if (action.deed <= Deed::switch_versions) {
    change_versions(action);
  } else if (action.deed <= Deed::crash) {
    collect(action.deed, collectors_[action.who]);
  } else if (action.deed <= Deed::sweep) {
    sweep(action.deed);
  } else {
    back_up(action);
  }
}

void World::change_versions(const Action& action) {
  const Versioning now = indexes_->call(index_, ReadBucket{}).value().first.features.versioning;
  if (action.deed == Deed::switch_versions) {
    (void)indexes_->call(index_, SetVersioning{now == Versioning::enabled ? Versioning::suspended
                                                                          : Versioning::enabled});
    return;
  }
  Conditions which;
  if (action.deed == Deed::remove_version) {
    which.version = indexes_->versions(index_).at(action.who).version.id();
  } else if (now != Versioning::never) {
    --markers_left_;
  }
  (void)indexes_->call(index_, Delete{{{object_name, which}}});
}

void World::write(Deed deed, std::uint8_t who) {
  Writer& writer = writers_[who];
  const UploadId& id = indexes_->ids[who];
  const UploadId multipart = scope_.has_part && who == 0 ? indexes_->ids[multipart_salt] : "";
  if (deed == Deed::open) {
    const auto opened = indexes_->call(index_, Open{object_name, {}, multipart, 1, who});
    check(!opened || opened->first == id, "an upload gets the expected id");
    if (opened) writer.next = Deed::send_block;
  } else if (deed == Deed::send_block) {
    writer = {.next = Deed::send_commit, .is_block_sent = true};
  } else if (deed == Deed::land_block) {
    writer.is_block_sent = false;
    blocks_ |= bit(who);
  } else if (deed == Deed::renew) {
    (void)indexes_->call(index_, Renew{id, 1});
  } else if (deed == Deed::fall_silent) {
    indexes_->silence(index_, who);
  } else if (deed == Deed::send_commit) {
    writer = {.next = Deed::abandon, .is_commit_sent = true};
  } else if (deed == Deed::run_commit) {
    writer.is_commit_sent = false;
    const Stamp stamp{.bytes = 1};
    Object object{stamp, id};
    if (scope_.versions == Versions::locked && who == 0) object.attributes.legal_hold = true;
    const auto stored =
        multipart.empty()
            ? indexes_->call(index_, Commit{object_name, {}, object})
            : indexes_->call(index_, CommitPart{object_name, multipart, {1, stamp, id}});
    has_locked_ = has_locked_ || (stored && object.attributes.has_lock());
  } else {
    (void)indexes_->call(index_, Abandon{id, writer.next == Deed::send_block ? 0U : 1U});
    writer.next = Deed::abandon;
    writer.has_ended = true;
  }
}

void World::collect(Deed deed, Collector& collector) {
  bool goes_on = false;
  if (deed == Deed::tend) {
    const Tended tended = indexes_->call(index_, Tend{.silence_ms = silence_ms}).value();
    for (const auto& [key, extents] : tended.garbage) {
      collector.keys.push_back(key);
      for (const Extent& each : extents) {
        if (each.bytes != 0) collector.unerased |= indexes_->set_of(each.upload);
      }
    }
    goes_on = !tended.garbage.empty();
  } else if (deed == Deed::read_hold) {
    goes_on = !is_held_;
  } else if (deed == Deed::erase) {
    const Set block = std::bit_floor(collector.unerased);
    blocks_ = without(blocks_, block);
    collector.unerased = without(collector.unerased, block);
    return;
  } else if (deed == Deed::forget) {
    (void)indexes_->call(index_, Forget{collector.keys});
  }
  ++collector.steps;
  if (!goes_on) collector = {};
}

void World::sweep(Deed deed) {
  if (deed == Deed::sweep) {
    blocks_ = without(blocks_, std::exchange(sweep_, {}).blocks);
    return;
  }
  Set found = 0;
  if (deed == Deed::list_blocks) {
    found = blocks_;
  } else {
    const FindOrphans call{.uploads = {indexes_->ids[0], indexes_->ids[1]}};
    const auto orphans = indexes_->call(index_, call).value();
    for (const UploadId& each : orphans) found |= indexes_->set_of(each);
  }
  sweep_.blocks = sweep_.steps++ == 0 ? found : sweep_.blocks & found;
  if (sweep_.blocks == 0) sweep_ = {};
}

void World::back_up(const Action& action) {
  if (action.deed == Deed::hold) {
    is_held_ = true;
    backup_.next = Deed::copy_index;
  } else if (action.deed == Deed::copy_index) {
    backup_ = {.next = Deed::end_backup, .uncopied = indexes_->visible(index_)};
  } else if (action.deed == Deed::copy_block) {
    backup_.uncopied = without(backup_.uncopied, bit(action.who));
    if ((blocks_ & bit(action.who)) == 0) backup_.lacks_block = true;
  } else if (action.deed == Deed::lapse) {
    is_held_ = false;
  } else {
    is_backup_broken_ = std::exchange(is_held_, false) && backup_.lacks_block;
    backup_ = {};
  }
}

Bytes World::fingerprint() const {
  Bytes out;
  ByteWriter writer(out);
  const auto add = [&writer](const auto&... each) { (write_field(writer, each), ...); };
  add(index_, blocks_, is_held_, is_backup_broken_, sweep_.steps, sweep_.blocks);
  add(markers_left_, has_locked_, backup_.next, backup_.uncopied, backup_.lacks_block);
  for (const Writer& each : writers_) {
    add(each.next, each.has_ended, each.is_block_sent, each.is_commit_sent);
  }
  for (const Collector& each : collectors_) add(each.steps, each.unerased, each.keys);
  return out;
}

/// Lets all others crash, and runs a new collector and a new sweep to their end.
std::string World::trouble_of_cleaning() const {
  World world = *this;
  world.is_held_ = false;
  world.sweep_ = {};
  for (std::uint8_t who = 0; who < scope_.uploads; ++who) world.write(Deed::fall_silent, who);
  // The first round gives the silent uploads up, and the second one erases them.
  for (int round = 0; round < 2; ++round) {
    Collector collector;
    do world.collect(next_of(collector), collector);
    while (collector.steps != 0);
  }
  do world.sweep(world.next_of_sweep());
  while (world.sweep_.steps != 0);
  const Set visible = indexes_->visible(world.index_);
  if (without(world.blocks_, visible) != 0) return "a block without an object stays for ever";
  const Sizes sizes = indexes_->call(world.index_, Tend{}).value().head.value().sizes;
  const auto visible_bytes = static_cast<std::uint64_t>(std::popcount(visible));
  if (sizes.garbage_bytes == 0 && sizes.kept_bytes() == visible_bytes) return "";
  return "the sizes of the bucket are wrong after the garbage is collected";
}

std::string World::violation() const {
  if (without(indexes_->visible(index_), blocks_) != 0) return "an object or part lacks its block";
  if (has_locked_ && (indexes_->visible(index_) & bit(0)) == 0) return "a locked version is gone";
  if (is_backup_broken_) return "a backup has succeeded, but lacks a block of its index";
  const auto [known, is_new] = indexes_->cleaned.try_emplace({index_, blocks_});
  if (is_new) known->second = trouble_of_cleaning();
  return known->second;
}

}  // namespace coterie::explore::files
