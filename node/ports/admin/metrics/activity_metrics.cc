#include "node/ports/admin/metrics/activity_metrics.h"

#include <chrono>
#include <string>

#include "node/ports/admin/api/activity_admin.h"

namespace coterie::admin {
namespace {

void write_process(Page& page, const NodeStatus& status) {
  const activity::ProcessUse& use = status.process;
  page.process("cpu_seconds_total", "CPU time of the process, in user and system mode, in seconds.",
               use.cpu_seconds);
  page.process(
      "resident_memory_bytes",
      "Memory of the process that is in RAM, in bytes. It includes cached pages of the tables.",
      status.resident_bytes);
  page.process("virtual_memory_bytes", "Address space that the process has mapped, in bytes.",
               use.virtual_bytes);
  page.process("virtual_memory_max_bytes", "Address space that the process may map, in bytes.",
               use.virtual_limit_bytes);
  page.process("start_time_seconds", "Start of the process, in seconds since 1970.",
               std::chrono::duration<double>(status.started.time_since_epoch()).count());
  page.process("threads", "Number of threads of the process.", use.threads);
  page.gauge("cpu_cores", "Number of cores that the process may use.", use.cores);
  page.gauge(
      "anonymous_memory_bytes",
      "Memory of the process without cached pages of files, in bytes. The system cannot drop it.",
      use.anonymous_bytes);
  page.gauge("memory_limit_bytes",
             "The lowest of limits.memory_bytes, the cgroup's limit and the machine's memory.",
             use.memory_limit_bytes);
  page.counter("major_page_faults_total",
               "Times that a thread waited until a page was read from disk.", use.major_faults);
  page.gauge("disk_size_bytes", "Size of the disk that holds the data directory, in bytes.",
             status.disk_total_bytes);
  page.counter("disk_read_bytes_total", "Data that the process read from disks, in bytes.",
               use.disk_read_bytes);
  page.counter("disk_written_bytes_total", "Data that the process wrote to disks, in bytes.",
               use.disk_written_bytes);
}

void write_bucket_latencies(Page& page, const Epoch& epoch, const activity::Report& requests) {
  const std::string metric = "client_request_duration_seconds";
  const auto& bounds = activity::Latencies::bounds_us;
  page.head(metric, "histogram",
            "Time from the arrival of a client request to its answer, in seconds. A request counts "
            "only at the node that the client asked.");
  for (const auto& series : requests.series) {
    const Bucket* bucket = epoch.bucket(series.bucket);
    if (bucket == nullptr) continue;
    const std::string which = fmt::format("{},{},{}", label("bucket", bucket->name),
                                          label("operation", activity::name(series.operation)),
                                          label("protocol", series.protocol));
    std::uint64_t count = 0;
    for (std::size_t i = 0; i <= bounds.size(); ++i) {
      count += series.latencies.counts[i];
      const std::string bound =
          i == bounds.size() ? "+Inf" : fmt::format("{}", static_cast<double>(bounds[i]) / 1e6);
      page.line(metric + "_bucket", fmt::format("{},{}", which, label("le", bound)), count);
    }
    page.line(metric + "_sum", which, static_cast<double>(series.latencies.sum_us) / 1e6);
    page.line(metric + "_count", which, count);
  }
}

}  // namespace

void write_activity(Page& page, const NodeStatus& status) {
  write_process(page, status);
  counters(page, status, "requests_slow_total",
           "Client requests that took longer than log.slow_ms.",
           [](const ShardStatus& s) { return s.requests.slow_total; });
  gauges(page, status, "siblings_most",
         "Greatest number of concurrent values of a key that was used in the last five minutes, or "
         "0 if no key had several.",
         [](const ShardStatus& s) {
           return s.requests.sibling_keys.empty() ? 0 : s.requests.sibling_keys.front().siblings;
         });
  // The counters below are sums over all shards. If a shard's status were missing, the sums would
  // drop, and Prometheus would mistake that for a restart.
  if (status.view == nullptr || status.shards.size() < status.shards_total) return;
  const Traffic traffic = traffic_of(status);
  page.counter("network_received_bytes_total",
               "Data received from clients and other nodes, in bytes.", traffic.received_bytes);
  page.counter("network_sent_bytes_total", "Data sent to clients and other nodes, in bytes.",
               traffic.sent_bytes);
  write_bucket_latencies(page, *status.view->epoch, requests_of(status));
}

}  // namespace coterie::admin
