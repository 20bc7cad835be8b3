#include "storage/counts/weight.h"

#include <algorithm>
#include <functional>

#include "base/codec.h"
#include "storage/merging/draft.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "storage/records/register_skim.h"

namespace coterie {
namespace {

RecordCounts counts_as(RecordRole role, const RecordRoles& roles, const RegisterEntry& entry,
                       BytesView key) {
  RecordCounts out{.records = 1,
                   .expiring_records = entry.expires_ms != 0 ? 1U : 0U,
                   .bytes = entry.sort_key.size() + entry.value.size()};
  if (role == RecordRole::head) {
    out.heads = 1;
    out.expiring_heads = out.expiring_records;
    out.bytes += key_weight_bytes - roles.hidden_head_bytes;
  } else if (role == RecordRole::element) {
    out.bytes += element_weight_bytes;
  } else {
    ByteReader reader(key);
    (void)reader.raw(key_overhead_bytes - sizeof(std::uint16_t));
    out.bytes += key_weight_bytes + reader.u16_sorted();
  }
  return out;
}

bool has_living_value(const Record& record) {
  const auto& all = record.siblings;
  if (!std::ranges::all_of(all, &Sibling::is_delete)) return true;
  // The parts of counters have `is_delete`, too. Unlike a delete, they have a value.
  if (std::ranges::all_of(all, [](const Sibling& each) { return each.value.empty(); }))
    return false;
  const auto is_share = [](const Sibling& each) { return each.timestamp != Timestamp{}; };
  return std::ranges::all_of(all, is_share) || merging::Draft(record).type().has_value();
}

/// Adds the leaves of a register that has never stored a page, and whose links have no counts.
void add_held_leaves(const RecordRoles& roles, const Register& root, BytesView key,
                     RecordCounts& counts) {
  const auto is_held = [&root](const PageLink& link) {
    return std::ranges::find(root.held, link.page, &HeldPage::page) != root.held.end();
  };
  if (root.is_counted || root.height != 1 || !std::ranges::all_of(root.links, is_held)) return;
  for (const HeldPage& held : root.held) {
    (void)skim_register(
        held.record, [&](const RegisterEntry& entry) { counts += counts_of(roles, entry, key); });
  }
}

/// Completes `out`, which is the weight of the register's entries.
Weight weigh_register(const RecordRoles& roles, BytesView key, const Register& value, Weight out,
                      bool has_elements) {
  const auto parts = decode_key(key);
  if (!parts || (is_page(value) && value.is_counted)) return {};
  if (is_page(value)) {
    out.counts.records = 0;  // the root knows this number
    if (has_elements || out.counts.heads != 0) out.flushes = 0;
    // The root may hold a newer version of this page, or have dropped it.
    out.estimates = out.counts.heads != 0 ? 1 : 0;
    return out;
  }
  for (const PageLink& link : value.links) out.counts += link.counts;
  if (value.height > 0) {
    out.first_expiry_ms = first_expiry_ms(value);
    out.estimates = out.counts.records != records_in(value) ? 1 : 0;
    add_held_leaves(roles, value, key, out.counts);
    out.counts.records = records_in(value);
  }
  out.locks = value.marks.lock ? 1 : 0;
  if (parts->partition_key == roles.exempt_partition_key) {
    out.counts.heads = out.counts.expiring_heads = out.estimates = 0;
  }
  if (out.counts.heads == 0 && out.estimates == 0) return out;
  out.flushes = value.flushes;
  if (parts->partition_key == roles.estimated_partition_key) out.estimates = 1;
  return out;
}

}  // namespace

RecordCounts counts_of(const RecordRoles& roles, const RegisterEntry& entry, BytesView key) {
  return counts_as(roles.role_of(entry.sort_key, entry.value), roles, entry, key);
}

void RegisterWeigher::operator()(const RegisterEntry& entry) {
  const RecordRole role = roles_.role_of(entry.sort_key, entry.value);
  entries_.counts += counts_as(role, roles_, entry, key_);
  entries_.first_expiry_ms = earlier_expiry(entries_.first_expiry_ms, entry.expires_ms);
  has_elements_ = has_elements_ || role == RecordRole::element;
}

Weight RegisterWeigher::weight(const Register& skimmed, std::uint64_t leaf) const {
  Weight out = weigh_register(roles_, key_, skimmed, entries_, has_elements_);
  if (out.is_empty()) return {};
  out.hash = leaf;
  return out;
}

Weight weigh_decoded(BytesView key, const Record& record, std::uint64_t leaf) {
  Weight out;
  const auto parts = decode_key(key);
  if (!parts || !has_living_value(record)) return out;
  out.counts.bytes = key_weight_bytes + parts->partition_key.size() + parts->sort_key.size();
  for (const Sibling& sibling : record.siblings) {
    out.counts.bytes += sibling.value.size();
    out.first_expiry_ms = earlier_expiry(out.first_expiry_ms, sibling.expires_ms);
  }
  out.counts.records = 1;
  out.counts.expiring_records = out.first_expiry_ms != 0 ? 1 : 0;
  out.counts.heads = parts->sort_key.empty() ? 1 : 0;
  out.counts.expiring_heads = out.counts.heads * out.counts.expiring_records;
  out.hash = leaf;
  return out;
}

Weight weigh(const RecordRoles& roles, BytesView key, BytesView record) {
  if (!is_register(record)) {
    const auto decoded = decode_checked_record(record);
    if (!decoded) return {};
    return weigh_decoded(key, *decoded, leaf_hash(key, digest_of_encoded(record)));
  }
  RegisterWeigher weigher(roles, key);
  const auto value = skim_register(record, std::ref(weigher));
  return value ? weigher.weight(*value, leaf_hash(key, digest_of_encoded(record))) : Weight();
}

}  // namespace coterie
