#include "node/shard/copies/bucket_slices.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace coterie {
namespace {

// Most words have few bits or all. The first byte says how many are set. Their numbers follow, or
// the word itself.
constexpr int listed_bits_most = 7;

void write_word(ByteWriter& writer, std::uint64_t word) {
  const int bits = std::popcount(word);
  writer.u8(static_cast<std::uint8_t>(bits));
  if (bits == 64) return;
  if (bits > listed_bits_most) return writer.u64(word);
  for (; word != 0; word &= word - 1) writer.u8(static_cast<std::uint8_t>(std::countr_zero(word)));
}

std::uint64_t read_word(ByteReader& reader) {
  int bits = reader.u8();
  if (bits > listed_bits_most) return bits == 64 ? UINT64_MAX : reader.u64();
  std::uint64_t word = 0;
  for (; bits > 0; --bits) word |= std::uint64_t{1} << reader.u8() % 64;
  return word;
}

}  // namespace

void BucketSlices::begin(std::uint32_t partitions, bool is_empty) {
  slices_ = RingSlices(partitions);
  partitions_.assign(partitions, {.is_known = is_empty});
}

void BucketSlices::note_write(BytesView key) {
  if (partitions_.empty()) return;
  const auto [partition, slice] = slices_.place_of(key);
  const BucketId bucket = bucket_of_key(key);
  std::vector<Row>& rows = partitions_[partition.value].rows;
  auto row = std::ranges::lower_bound(rows, bucket, {}, &Row::bucket);
  if (row == rows.end() || row->bucket != bucket) row = rows.insert(row, {.bucket = bucket});
  row->slices[slice / 64] |= std::uint64_t{1} << slice % 64;
}

bool BucketSlices::note_read(PartitionId partition, const KeyRange& read) {
  Partition& own = partitions_[partition.value];
  if (own.is_known) return true;
  if (read.from > std::max(own.read_to, slices_.start_of(partition, 0))) return false;
  own.is_known = read.to == slices_.start_of(partition, slices_.count());
  own.read_to = own.is_known ? Bytes() : std::max(own.read_to, read.to);
  return true;
}

std::vector<BucketSlices::Stretch> BucketSlices::stretches(PartitionId partition,
                                                           const KeyRange& range,
                                                           const Chosen& chosen) const {
  if (!is_known(partition) || range.from < slices_.start_of(partition, 0)) return {{range}};
  Bits bits{};
  for (const Row& row : partitions_[partition.value].rows) {
    if (chosen(row.bucket)) std::ranges::transform(bits, row.slices, bits.begin(), std::bit_or());
  }
  const auto is_set = [&bits](std::size_t at) { return (bits[at / 64] >> at % 64 & 1) != 0; };
  std::vector<Stretch> out;
  for (std::size_t at = slices_.slice_of(partition, range.from); at < slices_.count(); ++at) {
    if (!is_set(at)) continue;
    const std::size_t first = at;
    while (at < slices_.count() && is_set(at)) ++at;
    KeyRange keys{std::max(slices_.start_of(partition, first), range.from),
                  slices_.start_of(partition, at)};
    if (!range.to.empty() && keys.from >= range.to) break;
    if (!range.to.empty() && (keys.to.empty() || range.to < keys.to)) keys.to = range.to;
    out.push_back(
        {std::move(keys), static_cast<double>(at - first) / static_cast<double>(slices_.count())});
  }
  return out;
}

void BucketSlices::forget(const Chosen& chosen) {
  for (Partition& own : partitions_) {
    std::erase_if(own.rows, [&chosen](const Row& row) { return chosen(row.bucket); });
  }
}

void BucketSlices::write(PartitionId partition, ByteWriter& writer) const {
  const Partition& own = partitions_[partition.value];
  writer.u8(own.is_known ? 1 : 0);
  if (!own.is_known) return;
  writer.varint(own.rows.size());
  for (const Row& row : own.rows) {
    writer.varint(row.bucket.value);
    for (const std::uint64_t word : row.slices) write_word(writer, word);
  }
}

void BucketSlices::read(PartitionId partition, ByteReader& reader) {
  Partition own{.is_known = reader.u8() == 1};
  for (auto left = own.is_known ? reader.varint() : 0; reader.ok() && left > 0; --left) {
    Row& row = own.rows.emplace_back(BucketId{static_cast<std::uint32_t>(reader.varint())});
    for (std::uint64_t& word : row.slices) word = read_word(reader);
  }
  if (reader.ok()) partitions_[partition.value] = std::move(own);
}

}  // namespace coterie
