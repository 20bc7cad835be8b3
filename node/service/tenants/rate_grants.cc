#include "node/service/tenants/rate_grants.h"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "node/service/tenants/fair_level.h"

namespace coterie::tenants {
namespace {

constexpr double rate_unit = 1000;
constexpr double encoded_rate_most = 1e15;

double part_for(double demand, std::vector<double> all, double limit) {
  const double spare = limit - std::accumulate(all.begin(), all.end(), 0.0);
  if (spare >= 0) return demand + spare / static_cast<double>(all.size());
  return std::min(demand, fair_level(std::move(all), limit));
}

}  // namespace

Rate max_rate_of(const Bucket& bucket) {
  return {static_cast<double>(bucket.max_requests_per_second),
          static_cast<double>(bucket.max_bytes_per_second)};
}

Bytes encode_rates(const Rates& rates) {
  Bytes out;
  ByteWriter writer(out);
  for (const auto& [bucket, rate] : rates) {
    writer.u32(bucket.value);
    for (const double each : rate) {
      writer.u64(static_cast<std::uint64_t>(std::min(each, encoded_rate_most) * rate_unit));
    }
  }
  return out;
}

std::optional<Rates> decode_rates(BytesView bytes) {
  Rates out;
  ByteReader reader(bytes);
  while (reader.ok() && reader.left() > 0) {
    for (double& each : out[BucketId{reader.u32()}]) {
      each = static_cast<double>(reader.u64()) / rate_unit;
    }
  }
  return reader.ok() ? std::optional(out) : std::nullopt;
}

Rates RateGrants::grant(BytesView from, Report report, const Epoch& epoch, Instant now) {
  std::erase_if(reports_, [now](const auto& each) { return each.second.valid_until < now; });
  const Report& own = reports_[Bytes(from)] = std::move(report);
  Rates out;
  for (const auto& [id, demand] : own.demands) {
    const Bucket* bucket = epoch.bucket(id);
    if (bucket == nullptr || !bucket->has_max_rate()) continue;
    for (std::size_t kind = 0; kind < demand.size(); ++kind) {
      std::vector<double> all;
      for (const auto& [shard, other] : reports_) {
        const auto found = other.demands.find(id);
        if (found != other.demands.end()) all.push_back(found->second.at(kind));
      }
      out[id].at(kind) = part_for(demand.at(kind), std::move(all), max_rate_of(*bucket).at(kind));
    }
  }
  return out;
}

}  // namespace coterie::tenants
