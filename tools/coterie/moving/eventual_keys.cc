#include "tools/coterie/moving/eventual_keys.h"

#include <thread>
#include <utility>

#include "base/env/posix/system.h"
#include "base/limits.h"
#include "base/limits/redis_limits.h"
#include "base/wire/merging_limits.h"
#include "client/results.h"
#include "tools/coterie/moving/limits.h"

namespace coterie::tool {
namespace {

/// The window of a write ends at most a second after its deadline (client/core/write_attempts.cc).
/// The clock of one node may be ahead, and that of another behind.
constexpr auto window_after_deadline = std::chrono::seconds(1) + 2 * limits::max_clock_skew;

client::TypedValue typed_value_of(const redis::Saved& saved) {
  const std::vector<Bytes>& items = saved.value.items;
  client::TypedValue out{.expires_ms = saved.expires_ms};
  if (saved.value.type == redis::Type::string) {
    out.text = items[0];
  } else if (saved.value.type == redis::Type::set) {
    out.type = client::ValueType::set;
    out.members.insert(items.begin(), items.end());
  } else {
    out.type = client::ValueType::map;
    for (std::size_t i = 0; i + 1 < items.size(); i += 2) out.fields[items[i]] = items[i + 1];
  }
  return out;
}

bool is_value_of(const redis::Saved& saved, const client::Sibling& stored, bool with_expiry) {
  auto value = client::decode_value(stored);
  if (value && !with_expiry) value->expires_ms = saved.expires_ms;
  return value && *value == typed_value_of(saved);
}

/// Returns an empty string if the bucket can take the key.
std::string objection_to(const redis::Saved& saved, bool merges) {
  using enum redis::Type;
  const redis::Type type = saved.value.type;
  if (type != string && !merges) return "a collection needs a linearizable bucket";
  if (type != string && type != set && type != hash) {
    return "a merging bucket has strings, sets and hashes; a " + std::string(redis::name_of(type)) +
           " needs a linearizable bucket";
  }
  if (saved.key.empty() || saved.key.size() > limits::key_bytes) {
    return std::string("a key of ") + (merges ? "a merging" : "an lww") + " bucket has 1 to " +
           std::to_string(limits::key_bytes) + " bytes";
  }
  if (type == string && saved.value.items[0].size() > limits::register_bytes) {
    return "such a long string needs a linearizable bucket";
  }
  const std::size_t entries = saved.value.items.size() / (type == hash ? 2 : 1);
  if (entries <= limits::merging_entries) return {};
  return "it has " + std::to_string(entries) + " elements; a merging bucket takes at most " +
         std::to_string(limits::merging_entries);
}

}  // namespace

Result<redis::Dumped> dumped_of(const wire::SiblingView& value) {
  redis::Dumped out;
  if (value.type == wire::ValueType::set) {
    const auto members = merging::decode_set(value.value);
    if (!members) return std::unexpected(members.error());
    out.type = redis::Type::set;
    out.items.assign(members->begin(), members->end());
  } else if (value.type == wire::ValueType::map) {
    const auto fields = merging::decode_map(value.value);
    if (!fields) return std::unexpected(fields.error());
    out.type = redis::Type::hash;
    for (const merging::Field& field : *fields) {
      out.items.emplace_back(field.name);
      out.items.emplace_back(field.value);
    }
  } else {
    out.items.emplace_back(value.value);
  }
  return out;
}

Result<void> EventualWriter::add(redis::Saved saved) {
  if (tally_.leaves_out(saved)) return {};
  if (const std::string why = objection_to(saved, merges_); !why.empty()) {
    tally_.complain(saved, why);
    return {};
  }
  for (const Bytes& item : saved.value.items) waiting_bytes_ += item.size();
  waiting_.push_back({std::move(saved)});
  const bool is_full =
      waiting_.size() >= options_.keys.batch || waiting_bytes_ >= limits::redis_moved_part_bytes;
  return is_full ? flush() : Result<void>();
}

Result<void> EventualWriter::flush() {
  waiting_bytes_ = 0;
  Outage outage("the cluster", options_.patience);
  if (auto good = outage.insist([this] { return read_waiting(); }); !good) return good;
  return outage.insist([this] {
    const auto settled = settle_in_doubt();
    return settled ? write_waiting() : settled;
  });
}

Result<void> EventualWriter::settle_in_doubt() {
  while (!in_doubt_.empty() && SystemClock().now() < doubt_ends_) {
    if (options_.patience.is_interrupted()) return fail(ErrorCode::closed, "interrupted");
    std::this_thread::sleep_for(outage_retry_pause);
  }
  while (!in_doubt_.empty()) {
    const redis::Saved& saved = in_doubt_.back().saved;
    const auto read = client_.get({options_.bucket, saved.key}, {.r = options_.w});
    if (!read && client::may_retry(read.error())) return std::unexpected(read.error());
    const bool is_found = read && read->is_found();
    if (read && may_repeat(in_doubt_.back(), read->context)) {
      in_doubt_.back().is_written_anew =
          saved.value.type != redis::Type::string || !client_.can_repeat_in_doubt();
      waiting_.push_back(std::move(in_doubt_.back()));
    } else if (is_found && is_value_of(saved, read->siblings.front(), options_.keys.overwrites)) {
      ++tally_.moved;
    } else if (is_found && !options_.keys.overwrites) {
      ++tally_.existed;
    } else {
      tally_.leave_in_doubt(saved);
    }
    in_doubt_.pop_back();
  }
  return {};
}

bool EventualWriter::may_repeat(const Pending& key, const client::Context& found) {
  if (key.saved.value.type == redis::Type::string || !client_.can_repeat_in_doubt()) {
    return found.is_empty() || found == key.before;
  }
  // Nodes do not recognize a repeated collection, so its first attempt must not have run anywhere.
  // An empty context does not show that, because a purge leaves one too.
  if (found.is_empty() || found != key.before) return false;
  const auto all = client_.get({options_.bucket, key.saved.key}, {.r = {client::Quorum::all}});
  return all && all->context == found;
}

Result<void> EventualWriter::read_waiting() {
  struct Found {
    bool exists = false;
    client::Context context;
  };
  // Each value is dropped when it arrives. The old values may be much larger than the new ones.
  std::vector<Result<Found>> reads(waiting_.size());
  for (std::size_t i = 0; i < waiting_.size(); ++i) {
    const auto keep = [&place = reads[i]](Result<client::GetResult> read) {
      place = read ? Result<Found>(Found{read->is_found(), std::move(read->context)})
                   : std::unexpected(read.error());
    };
    // The read needs no more owners than a write.
    client_.get({options_.bucket, waiting_[i].saved.key}, {.r = options_.w}, keep);
    if ((i + 1) % limits::import_reads == 0) client_.run_until_idle();
  }
  client_.run_until_idle();
  for (const auto& read : reads) {
    if (!read && client::may_retry(read.error())) return std::unexpected(read.error());
  }
  std::vector<Pending> all = std::exchange(waiting_, {});
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (options_.keys.overwrites || (reads[i] && !reads[i]->exists)) {
      if (reads[i]) all[i].before = std::move(reads[i]->context);
      waiting_.push_back(std::move(all[i]));
    } else if (reads[i]) {
      ++tally_.existed;
    } else {
      tally_.complain(all[i].saved, reads[i].error().message);
    }
  }
  return {};
}

Result<void> EventualWriter::write_waiting() {
  std::vector<Pending> strings;
  std::vector<Pending> collections;
  for (Pending& each : std::exchange(waiting_, {})) {
    (each.saved.value.type == redis::Type::string ? strings : collections)
        .push_back(std::move(each));
  }
  // Only the repetition of a string can replace a first attempt that lies on an absent owner.
  const auto first = write(std::move(strings), {.w = options_.w, .replaces_in_doubt = true});
  const auto second = write(std::move(collections), {.w = options_.w});
  return first ? second : first;
}

client::Write EventualWriter::write_of(const Pending& key) const {
  const redis::Saved& saved = key.saved;
  if (!merges_) {
    auto put = client::Write::put_blind({options_.bucket, saved.key}, saved.value.items[0]);
    put.expires_ms = saved.expires_ms;
    return put;
  }
  client::ValueChange change;
  change.assign(typed_value_of(saved));
  // A retry can come a minute after the key was found absent. What others wrote since must stay.
  if (!options_.keys.overwrites) {
    change.only_seen({});
  } else if (key.is_written_anew) {
    // The read in between may have met only a stale owner, so remove no more than the old value.
    change.only_seen(key.before.value_or(client::Context{}));
  }
  return change.of({options_.bucket, saved.key});
}

Result<void> EventualWriter::write(std::vector<Pending> keys, const client::PutOptions& options) {
  if (keys.empty()) return {};
  std::vector<client::Write> writes;
  writes.reserve(keys.size());
  for (const Pending& each : keys) writes.push_back(write_of(each));
  const auto results = client_.write_many(std::move(writes), options);
  doubt_ends_ = SystemClock().now() + options_.deadline + window_after_deadline;
  Result<void> outcome;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (results[i]) {
      ++tally_.moved;
    } else if (results[i].error().reason == ErrorReason::not_repeatable) {
      tally_.leave_in_doubt(keys[i].saved);
    } else if (client::may_retry(results[i].error())) {
      outcome = std::unexpected(results[i].error());
      (client::in_doubt(results[i].error()) ? in_doubt_ : waiting_).push_back(std::move(keys[i]));
    } else {
      tally_.complain(keys[i].saved, results[i].error().message);
    }
  }
  return outcome;
}

}  // namespace coterie::tool
