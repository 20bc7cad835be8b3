#include "node/ports/admin/api/explain.h"

#include <algorithm>
#include <deque>
#include <optional>

#include <fmt/chrono.h>

#include "base/limits.h"
#include "base/text/base64.h"
#include "node/ports/admin/api/change_documents.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/merging_values.h"
#include "node/ports/admin/api/upkeep_admin.h"
#include "node/ports/admin/api/versions.h"
#include "node/ports/admin/health/facts.h"
#include "redis_formats/partition_key.h"
#include "storage/merging/values.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "storage/records/register.h"

namespace coterie::admin {
namespace {

std::string time_text(std::uint64_t ms) {
  const std::chrono::sys_time<std::chrono::milliseconds> time{
      std::chrono::milliseconds(static_cast<std::int64_t>(ms))};
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z",
                     fmt::gmtime(std::chrono::system_clock::to_time_t(seconds)), ms % 1000);
}

Json sibling_of(const Sibling& sibling, std::uint64_t now_ms) {
  const bool is_expired = sibling.expires_ms != 0 && sibling.expires_ms <= now_ms;
  return {{"actor", to_hex(sibling.dot.actor.value)},
          {"sequence", sibling.dot.sequence},
          {"written", time_text(sibling.timestamp.wall_ms())},
          {"timestamp", sibling.timestamp.value},
          {"expires", sibling.expires_ms == 0 ? Json() : Json(time_text(sibling.expires_ms))},
          {"expired", is_expired},
          {"deleted", sibling.is_delete},
          {"value_bytes", sibling.value.size()}};
}

/// Returns the state of the record as a client sees it: "value", "siblings" (several values),
/// "expired" or "deleted".
const char* state_of(const Record& record, std::uint64_t now_ms) {
  std::size_t visible = 0;
  bool is_expired = false;
  for (const auto& sibling : record.siblings) {
    if (sibling.is_delete) continue;
    if (sibling.expires_ms != 0 && sibling.expires_ms <= now_ms) {
      is_expired = true;
    } else {
      ++visible;
    }
  }
  if (visible > 1) return "siblings";
  if (visible == 1) return "value";
  return is_expired ? "expired" : "deleted";
}

Json attempt_of(const Ballot& ballot) {
  if (ballot.is_none()) return {};
  return {{"configuration", ballot.configuration.value},
          {"counter", ballot.counter},
          {"coordinator", to_hex(ballot.coordinator.value)}};
}

/// Adds to `out` a description of one owner's version of a record in a linearizable bucket.
void describe_register(Json& out, BytesView key, BytesView bytes, BytesView sort_key,
                       std::uint64_t now_ms) {
  const auto found = decode_register(key, bytes);
  if (!found) {
    out["state"] = "damaged";
    out["error"] = found.error().message;
    return;
  }
  const auto entry = std::ranges::find(found->entries, sort_key, &RegisterEntry::sort_key);
  const bool is_there = entry != found->entries.end();
  const bool is_expired = is_there && entry->expires_ms != 0 && entry->expires_ms <= now_ms;
  out["state"] = is_expired ? "expired" : is_there ? "value" : "deleted";
  // A large register keeps its records in separate pages, which are not read here.
  if (found->height > 0) out["state"] = "paged";
  out["revision"] = found->revision;
  out["record_revision"] = is_there ? Json(entry->revision) : Json();
  out["records_of_partition_key"] = records_in(*found);
  out["accepted"] = attempt_of(found->accepted);
  out["promised"] = attempt_of(found->promised);
}

/// Describes a key of a merging bucket. Its siblings are only the parts of its values.
void describe_values(Json& out, const Record& record, std::uint64_t now_ms) {
  std::deque<Bytes> room;
  const auto values = merging::all_values(record, now_ms, room);
  if (values.empty()) {
    out["state"] = merging::all_values(record, 0, room).empty() ? "deleted" : "expired";
    return;
  }
  out["state"] = "value";
  out["type"] = merging::name_of(values[0].type);
  for (const wire::SiblingView& value : values) {
    out["values"].push_back(
        {{"type", merging::name_of(value.type)},
         {"value", value_in_words(value)},
         {"written", time_text(value.timestamp.wall_ms())},
         {"expires", value.expires_ms == 0 ? Json() : Json(time_text(value.expires_ms))}});
  }
}

void describe_record(Json& out, const Question& question, const LocalCopies::Inspected& found,
                     std::uint64_t now_ms) {
  const BytesView key = question.key;
  out["state"] = "absent";
  out["record_bytes"] = found.record.size();
  out["context"] = Json::array();
  out["siblings"] = Json::array();
  if (question.bucket->is_merging()) out["values"] = Json::array();
  if (found.record.empty()) return;
  if (question.bucket->is_linearizable()) {
    return describe_register(out, key, found.record, question.sort_key, now_ms);
  }
  const auto record = decode_record(key, found.record);
  if (!record) {
    out["state"] = "damaged";
    out["error"] = record.error().message;
    return;
  }
  for (const auto& [actor, sequence] : record->context.entries()) {
    out["context"].push_back({{"actor", to_hex(actor.value)}, {"sequence", sequence}});
  }
  if (question.bucket->is_merging()) return describe_values(out, *record, now_ms);
  out["state"] = state_of(*record, now_ms);
  for (const auto& sibling : record->siblings) {
    out["siblings"].push_back(sibling_of(sibling, now_ms));
  }
}

bool has_expired(const RedisCopy& copy, std::uint64_t now_ms) {
  return copy.expires_ms != 0 && copy.expires_ms <= now_ms;
}

/// Makes the description of an owner's register one of the Redis key in it.
void describe_redis_copy(Json& out, const RedisCopy& copy, std::uint64_t now_ms) {
  if (copy.state == RedisCopy::State::absent) out["state"] = "absent";
  if (copy.state != RedisCopy::State::present) return;
  out["state"] = has_expired(copy, now_ms) ? "expired" : "value";
  out["record_revision"] = copy.revision;
  out["type"] = redis::name_of(copy.type);
  out["expires"] = copy.expires_ms == 0 ? Json() : Json(time_text(copy.expires_ms));
  if (copy.type == redis::Type::string) out["value_bytes"] = copy.text_bytes;
}

/// Describes a Redis key as the newest copy has it.
std::string redis_text(const Question& question, std::uint64_t now_ms) {
  const RedisCopy* newest = nullptr;
  for (const RedisCopy& copy : question.redis_copies) {
    if (copy.state == RedisCopy::State::unknown) continue;
    if (newest == nullptr || copy.accepted > newest->accepted) newest = &copy;
  }
  if (newest == nullptr) return {};
  if (newest->state == RedisCopy::State::absent) {
    const bool has_others = newest->has_records && question.layout == KeyLayout::tags;
    return has_others ? "\nthere is no such Redis key, but there are other keys with its hash tag"
                      : "\nthere is no such Redis key";
  }
  std::string out = "\nthe Redis key is a " + std::string(redis::name_of(newest->type));
  if (newest->type == redis::Type::string) {
    out += " of length " + std::to_string(newest->text_bytes);
  }
  if (newest->expires_ms == 0) return out + ", and does not expire";
  return out + (has_expired(*newest, now_ms) ? ", and has expired at " : ", and expires at ") +
         time_text(newest->expires_ms);
}

/// Returns true if an owner holds the Redis key or the record of a linearizable bucket.
bool is_held(const Question& question, std::span<const Inspection> owners) {
  if (question.layout != KeyLayout::none) {
    return std::ranges::count(question.redis_copies, RedisCopy::State::present, &RedisCopy::state) >
           0;
  }
  return std::ranges::any_of(owners, [&question](const Inspection& owner) {
    if (!owner.found) return false;
    const auto found = decode_register(question.key, owner.found->record);
    return found && std::ranges::count(found->entries, BytesView(question.sort_key),
                                       &RegisterEntry::sort_key) > 0;
  });
}

std::string bucket_parameter(const HttpRequest& request) {
  const auto asked = request.parameters.find("bucket");
  return asked == request.parameters.end() ? "default" : asked->second;
}

void describe_key(Json& out, const Question& question) {
  const bool is_redis = question.layout != KeyLayout::none;
  const Bytes& key = is_redis ? question.redis_key : question.partition_key;
  out["bucket"] = question.bucket->name;
  out["key"] = key;
  out["key_base64"] = to_base64(key);
  out["sort_key"] = question.sort_key;
  out["sort_key_base64"] = to_base64(question.sort_key);
  if (!is_redis) return;
  out["redis"] = {{"layout", name_of(question.layout)},
                  {"partition_key_base64", to_base64(question.partition_key)}};
}

Json cell_of(const TreeCell& cell) {
  return {{"hash", to_hex(cell.hash)}, {"records", cell.records}};
}

Json owner_of(const NodeStatus& status, const Question& question, const Inspection& owner,
              std::uint64_t now_ms) {
  const auto& view = *status.view;
  const auto* peer = view.peer(owner.node);
  const auto* member = view.epoch->member(owner.node);
  const bool is_self = owner.node == status.node;
  Json out = {{"id", to_hex(owner.node)},
              {"name", short_name(owner.node)},
              {"self", is_self},
              {"zone", member == nullptr ? std::string() : member->zone},
              {"node_state", is_self           ? name(SeenState::alive)
                             : peer == nullptr ? name(SeenState::unheard)
                                               : name(seen_state_of(*peer))},
              {"answered", owner.found.has_value()},
              {"error", Json()}};
  if (!owner.found) {
    out["error"] = owner.found.error().message;
    return out;
  }
  describe_record(out, question, *owner.found, now_ms);
  out["digest"] = to_hex(owner.found->digest);
  out["leaf"] = cell_of(owner.found->leaf);
  out["root"] = cell_of(owner.found->root);
  out["generation"] = owner.found->generation.value;
  return out;
}

/// Returns true if all owners that answered agree on the value that `part` extracts from an answer.
/// Returns nullopt if fewer than two owners answered.
template <class Part>
std::optional<bool> are_equal(std::span<const Inspection> owners, Part part) {
  const LocalCopies::Inspected* first = nullptr;
  std::size_t answered = 0;
  bool equal = true;
  for (const auto& owner : owners) {
    if (!owner.found) continue;
    if (++answered == 1) first = &*owner.found;
    equal = equal && part(*first) == part(*owner.found);
  }
  return answered < 2 ? std::nullopt : std::optional(equal);
}

Json json_of(std::optional<bool> value) {
  return value ? Json(*value) : Json();
}

std::string verdict_text(std::span<const Inspection> owners, std::optional<bool> record,
                         std::optional<bool> root) {
  const auto answered = static_cast<std::size_t>(
      std::ranges::count_if(owners, [](const auto& owner) { return owner.found.has_value(); }));
  const bool have_all = answered == owners.size();
  const std::string some =
      std::to_string(answered) + " of " + std::to_string(owners.size()) + " owners answered";
  const std::string who = have_all ? "all " + std::to_string(answered) + " owners" : some + " and";
  if (answered == 0) return "no owner answered";
  if (!record) {
    return "one of " + std::to_string(owners.size()) +
           " owners answered, so its copy cannot be compared";
  }
  if (!*record) {
    return have_all ? "the copies of this record differ"
                    : some + ", and their copies of this record differ";
  }
  const bool is_absent = std::ranges::all_of(
      owners, [](const auto& owner) { return !owner.found || owner.found->record.empty(); });
  const std::string same = is_absent ? " have no such record" : " hold the same version";
  const bool root_differs = root && !*root;
  return who + same + (root_differs ? "; other records of the partition differ" : "");
}

/// Returns a text that explains how and when `owner` will receive the writes that it missed.
std::string remedy_of(const NodeStatus& status, NodeId owner) {
  const auto* peer = status.view->peer(owner);
  const bool is_here =
      owner == status.node || (peer != nullptr && seen_state_of(*peer) == SeenState::alive);
  if (!is_here) return "it receives the missing writes when the node is back";
  const auto hints = handoff_of(status.shards).targets;
  if (std::ranges::find(hints, owner, &transfer::HandoffStatus::Target::target) != hints.end()) {
    return "the missing writes are being sent to it; `cluster-admin handoff` shows the progress";
  }
  const auto& comparisons = status.config.anti_entropy;
  const std::string now = "to repair it now, read all copies (`coterie get --r all`)";
  if (!comparisons.enabled) return now + " or run `cluster-admin repair`";
  const auto minutes = (comparisons.interval_s + 59) / 60;
  return now + "; otherwise the next comparison of copies repairs it within " +
         std::to_string(minutes) + (minutes == 1 ? " minute" : " minutes");
}

}  // namespace

Result<Question> read_question(const HttpRequest& request, const Epoch& epoch, KeyLayout layout) {
  Question out;
  const std::string bucket = bucket_parameter(request);
  out.bucket = epoch.bucket(bucket);
  if (out.bucket == nullptr || out.bucket->is_system()) {
    std::string names;
    for (const auto& known : epoch.buckets()) {
      if (!known.is_system()) names += (names.empty() ? "" : ", ") + known.name;
    }
    return fail(ErrorCode::unknown_bucket,
                "there is no bucket \"" + bucket + "\"; the buckets are: " + names);
  }
  auto partition_key = bytes_parameter(request, "key");
  if (!partition_key) return std::unexpected(partition_key.error());
  auto sort_key = bytes_parameter(request, "sort_key");
  if (!sort_key) return std::unexpected(sort_key.error());
  out.partition_key = *std::move(partition_key);
  out.sort_key = *std::move(sort_key);
  if (out.partition_key.empty()) {
    return fail(ErrorCode::invalid_argument, "name a key with ?key=TEXT or ?key_base64=BYTES");
  }
  if (!request.may_read(bucket, out.partition_key)) {
    return fail(ErrorCode::forbidden,
                "the user " + request.user + " lacks the role read for this key");
  }
  if (layout != KeyLayout::none) {
    out.layout = layout;
    out.redis_key = out.partition_key;
    out.partition_key = layout == KeyLayout::atomic ? Bytes(redis::atomic_partition_key)
                                                    : redis::partition_key_of(out.redis_key);
  }
  // Check the length first: computing the token requires a key within the size limit.
  if (out.partition_key.size() + out.sort_key.size() > limits::key_bytes) {
    return fail(ErrorCode::too_large, "key and sort key together may have at most " +
                                          std::to_string(limits::key_bytes) + " bytes");
  }
  out.token = epoch.token(out.bucket->id, out.partition_key);
  out.partition = epoch.partition(out.token);
  // A linearizable bucket stores all records that share a partition key as one register, under an
  // empty sort key.
  auto key = encode_key({.token = out.token,
                         .bucket = out.bucket->id,
                         .partition_key = out.partition_key,
                         .sort_key = out.bucket->is_linearizable() ? BytesView() : out.sort_key});
  if (!key) return std::unexpected(key.error());
  out.key = *std::move(key);
  return out;
}

std::string explain_document(const NodeStatus& status, const Question& question,
                             std::span<const Inspection> owners, WallTime now) {
  using Inspected = LocalCopies::Inspected;
  const auto& epoch = *status.view->epoch;
  const auto now_ms = static_cast<std::uint64_t>(now.time_since_epoch().count());
  const auto record = are_equal(owners, [](const Inspected& found) { return found.digest; });
  const auto root = are_equal(owners, [](const Inspected& found) { return found.root; });
  auto leaf = are_equal(owners, [](const Inspected& found) { return found.leaf; });
  // Merkle trees of different depths have different leaf hashes even if they hold the same records.
  // So if the roots match, report the leaves as matching too.
  if (root && *root) leaf = true;

  Json out = {{"format", 1}};
  describe_key(out, question);
  const auto configuration = epoch.at(question.partition);
  out["placement"] = {{"epoch", epoch_json(epoch.number())},
                      {"token", to_hex(question.token.value)},
                      {"partition", question.partition.value},
                      {"configuration", epoch.configuration(question.partition).value},
                      {"owners", ids_of(epoch.owners(question.partition))},
                      {"stage", name(configuration.stage)},
                      {"new_owners", ids_of(configuration.new_owners)},
                      {"r", question.bucket->r},
                      {"w", question.bucket->w}};
  if (question.bucket->has_site_quorums()) {
    out["placement"]["r"] = quorum_text(question.bucket->r_sites, 0);
    out["placement"]["w"] = quorum_text(question.bucket->w_sites, 0);
  }
  out["equal"] = {{"record", json_of(record)}, {"leaf", json_of(leaf)}, {"root", json_of(root)}};
  std::string text = verdict_text(owners, record, root) + redis_text(question, now_ms);
  const auto lacking =
      question.bucket->is_linearizable()
          ? lacking_revisions(question.key, owners)
          : lacking_versions(question.key, owners, now, question.bucket->is_merging());
  Json of_owners = Json::array();
  for (std::size_t i = 0; i < owners.size(); ++i) {
    auto owner = owner_of(status, question, owners[i], now_ms);
    if (i < question.redis_copies.size()) {
      describe_redis_copy(owner, question.redis_copies[i], now_ms);
    }
    owner["lacks"] = lacking[i] ? Json(*lacking[i]) : Json();
    owner["remedy"] = lacking[i] ? Json(remedy_of(status, owners[i].node)) : Json();
    if (lacking[i]) {
      text += "\nnode " + short_name(owners[i].node) + " " + *lacking[i] + "; " +
              owner["remedy"].get<std::string>();
    }
    of_owners.push_back(std::move(owner));
  }
  if (question.bucket->is_linearizable()) {
    const auto pending = pending_revision(question.key, owners);
    out["pending_revision"] = pending ? Json(*pending) : Json();
    if (pending) {
      text +=
          "\nrevision " + std::to_string(*pending) +
          " may be pending: too few owners are known to hold it; the next read or change decides";
    }
  }
  out["text"] = std::move(text);
  out["owners"] = std::move(of_owners);
  return indented(out);
}

Result<std::string> explain_key(const NodeStatus& status, const HttpRequest& request,
                                const Source& source, WallTime now) {
  const Epoch& epoch = *status.view->epoch;
  const Bucket* bucket = epoch.bucket(bucket_parameter(request));
  std::vector<KeyLayout> layouts;
  if (bucket != nullptr && bytes_parameter(request, "sort_key").value_or("").empty()) {
    layouts = layouts_of(*bucket, *status.view);
  }
  layouts.push_back(KeyLayout::none);
  std::string first;  // the answer if the key is found nowhere
  for (const KeyLayout layout : layouts) {
    auto question = read_question(request, epoch, layout);
    if (!question && !first.empty()) break;
    if (!question) return std::unexpected(question.error());
    const InspectKey inspect = [&](Bytes key) {
      return source.inspect(question->partition, std::move(key));
    };
    const auto owners = inspect(question->key);
    if (!owners) return std::unexpected(owners.error());
    if (layout != KeyLayout::none) {
      question->redis_copies = find_redis_key(question->redis_key, question->key, *owners, inspect,
                                              question->bucket->flushes);
    }
    std::string document = explain_document(status, *question, *owners, now);
    if (layouts.size() == 1 || is_held(*question, *owners)) return document;
    if (first.empty()) first = std::move(document);
  }
  return first;
}

Result<Bytes> bytes_parameter(const HttpRequest& request, const std::string& name) {
  const auto plain = request.parameters.find(name);
  if (plain != request.parameters.end()) return Bytes(plain->second);
  const auto encoded = request.parameters.find(name + "_base64");
  if (encoded == request.parameters.end()) return Bytes();
  auto bytes = from_base64(encoded->second);
  if (!bytes) {
    return fail(ErrorCode::invalid_argument, name + "_base64 should be in base64 with padding");
  }
  return *std::move(bytes);
}

}  // namespace coterie::admin
