#include "client/feed/register_read.h"

#include <algorithm>
#include <utility>

#include "redis_formats/hash_records.h"
#include "redis_formats/partition_key.h"
#include "redis_formats/string_records.h"
#include "ring/feeds.h"

namespace coterie::client::feed {
namespace {

/// A field of a hash has one sort key while it expires, and another one while it does not. Returns
/// the other one, or nullopt if this element cannot be a field.
std::optional<Bytes> twin_of(const redis::ElementKey& element) {
  const auto field = redis::hashes::field_in(element.key, {});
  if (!field) return std::nullopt;
  const Bytes lasting = redis::member_key(field->name);
  const Bytes expiring = redis::hashes::body_key(field->name);
  if (element.key != lasting && element.key != expiring) return std::nullopt;
  return redis::element_prefix(element.object) + (element.key == lasting ? expiring : lasting);
}

/// Takes the head of a key that is absent, or has its string in the head.
BytesView text_in(const wire::StepResult& head) {
  return redis::decode_head({}, head.value).text.value_or("");
}

}  // namespace

RegisterRead::RegisterRead(Work& work, KnownCollections& known, Task task)
    : work_(work), known_(known), task_(std::move(task)), is_redis_(has_key_events(work.bucket())) {
  if (task_.reads_all) spans_.emplace_back();
  for (auto name = task_.names.begin(); is_redis_ && name != task_.names.end();) {
    const auto next = std::next(name);
    if (redis::element_in(name->first)) elements_.insert(task_.names.extract(name));
    name = next;
  }
}

/// Heads come first, because they name the key of each element.
void RegisterRead::step() {
  if (!task_.names.empty()) return read_heads();
  if (!strings_.empty()) return read_string();
  if (!spans_.empty()) return read_span();
  if (!elements_.empty()) return read_elements();
  result_ = first_revision_.value_or(0);
}

void RegisterRead::ask(BytesView function, const Bytes& arguments,
                       std::move_only_function<Result<void>(const wire::ApplyReply&)> take) {
  is_asking_ = true;
  // A node coordinates a forwarded call itself, so its own copy takes part.
  const wire::Apply apply{
      .key = {.bucket = work_.bucket().id, .partition_key = task_.partition_key},
      .function = function,
      .arguments = arguments,
      .forwarded = task_.route.target.has_value()};
  auto then = [this, take = std::move(take)](const Result<wire::ApplyReply>& reply) mutable {
    is_asking_ = false;
    if (reply && !first_revision_) first_revision_ = reply->revision;
    const auto taken = reply ? take(*reply) : std::unexpected(reply.error());
    if (taken) {
      tries_ = {};
    } else if (taken.error().code == ErrorCode::too_large && batch_records_ > 1) {
      batch_records_ = (batch_records_ + 3) / 4;
    } else if (first_revision_ && !task_.route.target &&
               tries_.failures < limits::feed_register_tries) {
      // A new read would begin at the first record again, and there may be millions.
      tries_.on_failure(taken.error(), work_.now());
    } else {
      result_ = std::unexpected(taken.error());
    }
  };
  work_.send<wire::ApplyReply>(task_.route, wire::encode(apply, {}), std::move(then));
}

void RegisterRead::read_names(
    std::vector<Bytes> names,
    std::move_only_function<void(const std::vector<Bytes>&, const Records&, std::uint64_t)> take) {
  wire::Batch batch;
  for (const Bytes& name : names) batch.steps.push_back({.sort_key = name});
  const Bytes arguments = wire::encode(batch);
  ask("batch", arguments,
      [names = std::move(names),
       take = std::move(take)](const wire::ApplyReply& reply) mutable -> Result<void> {
        const auto read = wire::decode_batch_reply(reply.result);
        if (!read || read->results.size() != names.size()) {
          return fail(ErrorCode::corrupt, "a node sent a malformed answer");
        }
        take(names, read->results, reply.revision);
        return {};
      });
}

void RegisterRead::read_heads() {
  Names batch;
  for (auto name = task_.names.begin(); name != task_.names.end() && has_room(batch); ++name) {
    batch.add(name->first);
  }
  read_names(std::move(batch.names),
             [this](const auto& read, const Records& records, auto revision) {
               for (std::size_t i = 0; i < read.size(); ++i)
                 take_head(read[i], task_.names.extract(read[i]).mapped(), records[i], revision);
             });
}

/// Takes a record that is no element of a Redis collection.
void RegisterRead::take_head(const Bytes& sort_key, std::uint8_t flags,
                             const wire::StepResult& record, std::uint64_t revision) {
  if ((flags & wire::Note::is_lock) != 0) return;
  const auto key = is_redis_ ? redis_key_in(sort_key) : std::nullopt;
  if (!key) return deliver(plain_event(task_.partition_key, sort_key, record));

  if (const auto head = chunked_string_in(sort_key, record)) {
    strings_.push_back({sort_key, flags, head->object, head->length});
    known_.keys[head->object] = *key;
    // The whole string is read, so the notes of its chunks tell nothing more.
    elements_.erase(elements_.lower_bound(redis::element_prefix(head->object)),
                    elements_.lower_bound(redis::chunk_key(head->object, redis::chunks_a_batch)));
    return;
  }
  const auto collection = collection_in(sort_key, record);
  const bool is_void = (flags & wire::Note::voids_key) != 0 ||
                       (collection && (flags & wire::Note::held_string) != 0);
  if (is_void) deliver(FeedEvent{.kind = FeedEvent::Kind::key_deleted, .key = Bytes(*key)});
  if (!collection) {
    if (record.is_present || !is_void)
      deliver(string_event(*key, record, text_in(record)), is_void);
    return;
  }
  known_.keys[collection->object] = *key;
  if (!is_void && (flags & wire::Note::renews_key) == 0) return;
  spans_.push_back({.purpose = Span::For::elements,
                    .from = redis::element_prefix(collection->object),
                    .to = redis::element_prefix(collection->object + 1),
                    .collection = *collection,
                    .through_revision = revision});
}

/// Reads a head and its chunks with one request, so that they show the same moment.
void RegisterRead::read_string() {
  const ChunkedString& wanted = strings_.front();
  // The string may grow until the request arrives.
  const std::size_t chunks = std::min(2 * redis::chunks_for(wanted.length), redis::chunks_a_batch);
  std::vector<Bytes> names = {wanted.sort_key};
  for (std::size_t i = 0; i < chunks; ++i) names.push_back(redis::chunk_key(wanted.object, i));
  read_names(std::move(names), [this](const auto& /*read*/, const Records& records, auto revision) {
    take_string(records, revision);
  });
}

void RegisterRead::take_string(const Records& records, std::uint64_t revision) {
  const ChunkedString wanted = std::move(strings_.front());
  strings_.pop_front();
  const auto head = chunked_string_in(wanted.sort_key, records[0]);
  if (!head || head->object != wanted.object || redis::chunks_for(head->length) >= records.size()) {
    const auto flags = static_cast<std::uint8_t>(wanted.flags | wire::Note::held_string);
    return take_head(wanted.sort_key, flags, records[0], revision);
  }
  Bytes text(head->length, '\0');
  for (std::size_t i = 1; i < records.size(); ++i) {
    redis::place_chunk(text, (i - 1) * redis::chunk_bytes, records[i].value);
  }
  const bool is_void = (wanted.flags & wire::Note::voids_key) != 0;
  if (is_void) deliver(FeedEvent{.kind = FeedEvent::Kind::key_deleted, .key = Bytes(head->key)});
  deliver(string_event(head->key, records[0], text), is_void);
}

void RegisterRead::read_span() {
  const Bytes arguments =
      wire::encode(wire::RangeRead{.from = spans_.front().from, .to = spans_.front().to});
  ask("range", arguments, [this](const wire::ApplyReply& reply) -> Result<void> {
    const auto page = wire::decode_range_reply(reply.result);
    if (!page) return std::unexpected(page.error());
    Span& span = spans_.front();
    for (const auto& [sort_key, record] : page->records) {
      if (span.purpose == Span::For::everything) {
        if (record.revision <= *first_revision_ || !is_redis_ || !redis::element_in(sort_key)) {
          take_in_order(sort_key, record);
        }
      } else if (span.purpose == Span::For::heads) {
        if (const auto one = collection_in(sort_key, record)) known_.keys[one->object] = one->key;
      } else if (const auto element = redis::element_in(sort_key);
                 element && record.revision <= span.through_revision) {
        deliver(element_event(span.collection, element->key, record), true);
      }
    }
    if (page->has_more && !page->records.empty()) {
      span.from = Bytes(page->records.back().sort_key) + '\0';
    } else {
      if (span.purpose == Span::For::heads) {
        known_.is_complete = true;
        known_.scanned = known_.keys.size();
      }
      spans_.pop_front();
    }
    return {};
  });
}

void RegisterRead::take_in_order(BytesView sort_key, const wire::StepResult& record) {
  const auto element = is_redis_ ? redis::element_in(sort_key) : std::nullopt;
  const auto key = is_redis_ ? redis_key_in(sort_key) : std::nullopt;
  if (element) {
    const auto found = collections_.find(element->object);
    if (found != collections_.end()) deliver(element_event(found->second, element->key, record));
  } else if (!key) {
    deliver(plain_event(task_.partition_key, sort_key, record));
  } else if (const auto collection = collection_in(sort_key, record)) {
    collections_[collection->object] = *collection;
  } else if (const auto head = chunked_string_in(sort_key, record)) {
    strings_.push_back({Bytes(sort_key), 0, head->object, head->length});
  } else {
    deliver(string_event(*key, record, text_in(record)));
  }
}

/// Reads elements together with their heads, because an object number may have passed to another
/// key. The elements of a collection that is gone or renamed are dropped: its head has a note.
void RegisterRead::read_elements() {
  Names batch;
  std::optional<std::uint64_t> object;
  for (auto name = elements_.begin(); name != elements_.end() && has_room(batch);) {
    const redis::ElementKey element = *redis::element_in(name->first);
    const std::uint64_t own = element.object;
    const auto key = known_.keys.find(own);
    if (key == known_.keys.end() && !known_.is_complete) {
      spans_.push_back({.purpose = Span::For::heads,
                        .from = Bytes(1, redis::key_mark),
                        .to = Bytes(1, redis::key_mark + 1)});
      return read_span();
    }
    if (key == known_.keys.end()) {
      name = elements_.erase(name);
      continue;
    }
    if (std::exchange(object, own) != own) batch.add(redis::head_key(key->second));
    batch.add((name++)->first);
    if (auto twin = twin_of(element)) batch.add(*std::move(twin));
  }
  if (batch.names.empty()) return step();
  read_names(std::move(batch.names), [this](const auto& read, const Records& records,
                                            auto /*revision*/) { take_elements(read, records); });
}

/// Each head is followed by its elements, and an element by its twin, if it can have one.
void RegisterRead::take_elements(const std::vector<Bytes>& read, const Records& records) {
  std::optional<Collection> collection;
  for (std::size_t i = 0; i < read.size(); ++i) {
    const auto element = redis::element_in(read[i]);
    if (!element) {
      collection = collection_in(read[i], records[i]);
      continue;
    }
    std::size_t shown = i;
    const bool is_noted = elements_.erase(read[i]) != 0;
    if (twin_of(*element)) {
      ++i;
      if (collection && collection->type == redis::Type::hash) {
        elements_.erase(read[i]);
        if (records[i].is_present) shown = i;
      }
    }
    if (is_noted && collection && collection->object == element->object) {
      deliver(element_event(*collection, redis::element_in(read[shown])->key, records[shown]));
    }
  }
}

void RegisterRead::deliver(std::optional<FeedEvent> event, bool may_repeat) {
  if (!event || (is_redis_ && task_.partition_key == redis::catalog_partition_key)) return;
  event->partition = task_.route.partition;
  work_.deliver(*std::move(event), may_repeat);
}

}  // namespace coterie::client::feed
