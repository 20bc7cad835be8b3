#include "node/ports/admin/routes.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/env/posix/system.h"
#include "base/text/text.h"
#include "base/utf8.h"
#include "node/common/copy_health.h"
#include "node/config/cluster_settings.h"
#include "node/ports/admin/api/activity_admin.h"
#include "node/ports/admin/api/autopilot_admin.h"
#include "node/ports/admin/api/change_documents.h"
#include "node/ports/admin/api/changes_admin.h"
#include "node/ports/admin/api/documents.h"
#include "node/ports/admin/api/explain.h"
#include "node/ports/admin/api/keys_admin.h"
#include "node/ports/admin/api/records_admin.h"
#include "node/ports/admin/api/upkeep_admin.h"
#include "node/ports/admin/console.h"
#include "node/ports/admin/file_urls.h"
#include "node/ports/admin/health/bucket_reports.h"
#include "node/ports/admin/health/facts.h"
#include "node/ports/admin/health/readiness.h"
#include "node/ports/admin/health/verdict.h"
#include "node/ports/admin/indexes/index_orders.h"
#include "node/ports/admin/indexes/index_reports.h"
#include "node/ports/admin/metrics/metrics.h"

namespace coterie::admin {
namespace {

WallTime wall_now() {
  return SystemClock().wall_now();
}

int status_for(ErrorCode code) {
  switch (code) {
    case ErrorCode::invalid_argument:
    case ErrorCode::too_large:
      return 400;
    case ErrorCode::unauthenticated:
      return 401;
    case ErrorCode::forbidden:
      return 403;
    case ErrorCode::not_found:
    case ErrorCode::unknown_bucket:
      return 404;
    case ErrorCode::refused:
      return 409;
    case ErrorCode::unavailable:
    case ErrorCode::overloaded:
      return 503;
    default:
      return 500;
  }
}

Error forming(const NodeStatus& status) {
  return {.code = ErrorCode::unavailable,
          .message = status.blockers.empty()
                         ? std::string("the cluster is forming; try again in a moment")
                         : status.blockers.front()};
}

/// Returns why the node cannot serve, or nullopt if it can.
std::optional<Error> not_ready(const NodeStatus& status) {
  if (status.view == nullptr) return forming(status);
  if (!status.blockers.empty() || status.view->epoch->member(status.node) == nullptr) {
    return Error{.code = ErrorCode::unavailable,
                 .message = status.blockers.empty()
                                ? std::string("this node is not a member of a cluster")
                                : status.blockers.front()};
  }
  if (const PeerView* self = status.view->peer(status.node);
      self != nullptr && self->meta.disks.stuck != 0) {
    return Error{.code = ErrorCode::unavailable,
                 .message = "a disk of this node hangs, and " +
                            stuck_words(self->meta.disks.stuck) + "; see: cluster-admin status"};
  }
  if (status.shards.size() < status.shards_total) {
    return Error{.code = ErrorCode::unavailable,
                 .message = std::to_string(status.shards_total - status.shards.size()) + " of " +
                            std::to_string(status.shards_total) +
                            " shards do not answer, because they still start or are overloaded"};
  }
  for (const auto& shard : status.shards) {
    if (shard.store.state != StoreState::stopped) continue;
    return Error{.code = ErrorCode::unavailable,
                 .message = "shard " + std::to_string(shard.shard.value) +
                            " has stopped: " + shard.store.reason};
  }
  return std::nullopt;
}

HttpAnswer answer_of(Result<std::string> document) {
  if (!document) return refusal(document.error());
  return {.body = *std::move(document)};
}

HttpAnswer answer_of(HttpAnswer answer) {
  return answer;
}

/// Refuses a request until the node has an epoch. `Serve` returns an answer or a JSON document.
template <auto Serve>
HttpAnswer with_ring(const NodeStatus& status, const HttpRequest& request, const Source& source) {
  if (status.view == nullptr) return refusal(forming(status));
  return answer_of(Serve(status, request, source));
}

HttpAnswer health(const NodeStatus& status, const HttpRequest&, const Source&) {
  if (const auto error = not_ready(status)) return refusal(*error);
  return {.body = health_document(status)};
}

/// The control loop has answered. A restart would mend nothing else that is wrong.
HttpAnswer liveness(const NodeStatus& status, const HttpRequest&, const Source&) {
  return {.body = liveness_document(status)};
}

HttpAnswer readiness(const NodeStatus& status, const HttpRequest&, const Source&) {
  if (const auto error = not_ready(status)) return refusal(*error);
  if (const auto why = why_unready(status))
    return refusal({.code = ErrorCode::unavailable, .message = std::string(*why)});
  return {.body = health_document(status)};
}

HttpAnswer metrics(const NodeStatus& status, const HttpRequest&, const Source& source) {
  const auto feeds = report_feeds(status, source, wall_now());
  return {
      .content_type = "text/plain; version=0.0.4; charset=utf-8",
      .body = metrics_text(status, judge(facts_of(status)), feeds,
                           report_buckets(status, source).value_or(std::vector<BucketReport>()))};
}

HttpAnswer status(const NodeStatus& status, const HttpRequest&, const Source& source) {
  const auto feeds = report_feeds(status, source, wall_now());
  return {.body = status_document(status, judge(facts_of(status)), wall_now(), feeds)};
}

HttpAnswer members(const NodeStatus& status, const HttpRequest&, const Source&) {
  return {.body = members_document(status)};
}

HttpAnswer ring(const NodeStatus& status, const HttpRequest& request, const Source&) {
  const auto asked = request.parameters.find("partition");
  if (asked == request.parameters.end()) return {.body = ring_document(status, std::nullopt)};
  const std::uint32_t partitions = status.view->epoch->partitions();
  const auto number = whole_number<std::uint32_t>(asked->second);
  if (!number || *number >= partitions) {
    return refusal(
        {.code = ErrorCode::invalid_argument,
         .message = "partition should be a number from 0 to " + std::to_string(partitions - 1)});
  }
  return {.body = ring_document(status, PartitionId{*number})};
}

HttpAnswer bucket_sizes(const NodeStatus& status, const HttpRequest&, const Source& source) {
  const auto reports = report_buckets(status, source);
  if (!reports) return refusal(reports.error());
  return {.body = buckets_document(*reports)};
}

HttpAnswer all_indexes(const NodeStatus& status, const HttpRequest& request, const Source& source) {
  const auto reports = source.activity();
  if (!reports) return refusal(reports.error());
  const Epoch& epoch = *status.view->epoch;
  const auto holders = std::ranges::count(epoch.members(), false, &Member::is_witness);
  if (std::ssize(survey_indexes(epoch, *reports).silent) == holders) {
    return refusal({.code = ErrorCode::unavailable,
                    .message = "no member reports its indexes now; see `cluster-admin status`"});
  }
  return {.body = indexes_document(epoch, *reports, request.may_read)};
}

HttpAnswer config(const NodeStatus& status, const HttpRequest&, const Source&) {
  if (status.view == nullptr) return {.body = config_document(status.config)};
  return {.body = config_document(with_cluster(status.config, *status.view->epoch))};
}

HttpAnswer explain(const NodeStatus& status, const HttpRequest& request, const Source& source) {
  return answer_of(explain_key(status, request, source, wall_now()));
}

HttpAnswer all_activity(const NodeStatus& status, const HttpRequest& request,
                        const Source& source) {
  const auto asked = request.parameters.find("keys");
  const std::string keys = asked == request.parameters.end() ? "true" : asked->second;
  if (keys != "true" && keys != "false") {
    return refusal(
        {.code = ErrorCode::invalid_argument, .message = "keys should be true or false"});
  }
  const auto reports = source.activity();
  if (!reports) return refusal(reports.error());
  const auto may_read = [&](std::string_view bucket, BytesView key) {
    return keys == "true" && request.may_read(bucket, key);
  };
  return {.body = activity_document(status, *reports, may_read, wall_now())};
}

HttpAnswer handoff(const NodeStatus& status, const HttpRequest&, const Source&) {
  return {.body = handoff_document(status, wall_now())};
}

HttpAnswer records(const NodeStatus& status, const HttpRequest& request, const Source& source) {
  HttpAnswer out = answer_of(records_document(*status.view->epoch, request, source));
  // A browser sends no Origin when another site's page loads this path as a script or an image.
  // These headers make the browser keep the records from that page, and out of its cache.
  out.headers = {{"Cross-Origin-Resource-Policy", "same-origin"},
                 {"X-Content-Type-Options", "nosniff"},
                 {"Cache-Control", "no-store"}};
  return out;
}

HttpAnswer order_handoff(const NodeStatus&, const HttpRequest& request, const Source& source) {
  return answer_of(act_on_handoff(request, source));
}

HttpAnswer repair(const NodeStatus& status, const HttpRequest& request, const Source&) {
  return {.body = repair_document(status, wall_now(), request.may_read)};
}

HttpAnswer scrub(const NodeStatus& status, const HttpRequest&, const Source&) {
  return {.body = scrub_document(status, wall_now())};
}

HttpAnswer order_scrub(const NodeStatus&, const HttpRequest& request, const Source& source) {
  return answer_of(act_on_scrub(request, source));
}

HttpAnswer compact(const NodeStatus& status, const HttpRequest&, const Source&) {
  return {.body = compact_document(status)};
}

HttpAnswer order_compact(const NodeStatus&, const HttpRequest& request, const Source& source) {
  return answer_of(act_on_compact(request, source));
}

HttpAnswer gossip_keys(const NodeStatus&, const HttpRequest& request, const Source& source) {
  return answer_of(answer_keys(request, source));
}

HttpAnswer transfers(const NodeStatus& status, const HttpRequest&, const Source&) {
  return {.body = transfers_document(status)};
}

HttpAnswer changes(const NodeStatus& status, const HttpRequest&, const Source& source) {
  return answer_of(look_at_changes(status, source));
}

HttpAnswer advice(const NodeStatus& status, const HttpRequest& request, const Source& source) {
  return answer_of(look_at_autopilot(status, request, source, wall_now()));
}

HttpAnswer order_autopilot(const NodeStatus& status, const HttpRequest& request,
                           const Source& source) {
  return answer_of(set_autopilot(status, request, source, wall_now()));
}

HttpAnswer accepts_only(const std::string& path, const char* method) {
  const Error error{.code = ErrorCode::invalid_argument,
                    .message = path + " accepts only " + method};
  return {.status = 405, .body = error_document(error)};
}

HttpAnswer no_get(const NodeStatus&, const HttpRequest& request, const Source&) {
  return accepts_only(request.path, "POST");
}

HttpAnswer files(const NodeStatus& status, const HttpRequest& request, const Source&) {
  return answer_of(files_document(status.config, request));
}

HttpAnswer order_signature(const NodeStatus& status, const HttpRequest& request, const Source&) {
  return answer_of(sign_for_console(status, request, wall_now()));
}

HttpAnswer order_link(const NodeStatus& status, const HttpRequest& request, const Source&) {
  return answer_of(link_to_file(status, request, wall_now()));
}

struct Route {
  std::string_view path;
  std::string_view meaning;
  HttpAnswer (*answer)(const NodeStatus&, const HttpRequest&, const Source&);
  /// Answers a POST to this path. It is nullptr if the path accepts only GET.
  HttpAnswer (*act)(const NodeStatus&, const HttpRequest&, const Source&) = nullptr;
};

constexpr Route all_routes[] = {
    {"/healthz", "status 200 if this node serves requests, otherwise 503 and the reason", health},
    {"/livez", "status 200 while this process works, also if it cannot serve", liveness},
    {"/readyz", "status 200 if this node has a quorum, and its copies count and vote", readiness},
    {"/metrics", "metrics in the text format of Prometheus", metrics},
    {"/v1/status", "the state of the cluster as this node sees it", status},
    {"/v1/activity", "load, latencies, hot keys and slow requests of all nodes; ?keys=false",
     all_activity},
    {"/v1/members", "the nodes", members},
    {"/v1/ring", "the owners of each partition; ?partition=NUMBER for one partition",
     with_ring<ring>},
    {"/v1/buckets", "the keys, bytes and size limit of each bucket in the whole cluster",
     with_ring<bucket_sizes>},
    {"/v1/indexes", "the state and size of each index in the whole cluster; POST: create, drop",
     with_ring<all_indexes>, with_ring<act_on_indexes>},
    {"/v1/explain",
     "the owners and copies of a record; ?key=TEXT or key_base64=, bucket=, sort_key=",
     with_ring<explain>},
    {"/v1/records", "the last records of a key; ?bucket=NAME, key=TEXT, from=SORT_KEY",
     with_ring<records>},
    {"/v1/files", "the URL of the S3 port, and the prefixes of the user's grants", files},
    {"/v1/files/sign", "POST: signs a request to the S3 port", no_get, with_ring<order_signature>},
    {"/v1/files/link", "POST: makes an expiring link to a file", no_get, with_ring<order_link>},
    {"/v1/handoff", "hints for owners that missed writes; POST: pause, resume, cancel", handoff,
     order_handoff},
    {"/v1/repair", "comparison and repair of copies; POST: repair, verify, cancel, pause, resume",
     repair, with_ring<act_on_repair>},
    {"/v1/scrub", "the check of all records on disk; POST: scrub, cancel", scrub, order_scrub},
    {"/v1/compact", "the size of the tables on disk; POST: compact, cancel", compact,
     order_compact},
    {"/v1/changes",
     "staged changes, their plan, and changes under way; POST: stage, unstage, clear, commit, "
     "abort, pause, resume, create_bucket, set_bucket, empty_bucket, delete_bucket, force_lineage",
     with_ring<changes>, with_ring<act_on_changes>},
    {"/v1/autopilot", "its actions, its next step, and what holds it back; POST: sets its policy",
     with_ring<advice>, with_ring<order_autopilot>},
    {"/v1/keys", "the ids of the keys that encrypt gossip; POST: add, use, retire", gossip_keys,
     gossip_keys},
    {"/v1/drain", "POST: stops this node cleanly", no_get, with_ring<drain>},
    {"/v1/transfers", "changes of owners under way, and the partitions that this node receives",
     transfers},
    {"/v1/config", "this node's settings", config},
};

HttpAnswer not_found(const std::string& path) {
  std::string there;
  for (const auto& route : all_routes) {
    there += (there.empty() ? "" : "; ") + std::string(route.path) + " (" +
             std::string(route.meaning) + ")";
  }
  return refusal(
      {.code = ErrorCode::not_found, .message = path + " does not exist; the paths are: " + there});
}

/// Returns an error if a parameter is not valid UTF-8. Only record keys may contain arbitrary
/// bytes.
std::optional<Error> bad_parameter(const HttpRequest& request) {
  for (const auto& [name, value] : request.parameters) {
    const bool is_key = name == "key" || name == "sort_key" || name == "from";
    if (is_key || (is_utf8(name) && is_utf8(value))) continue;
    return Error{.code = ErrorCode::invalid_argument,
                 .message = "the parameter \"" + name + "\" is not UTF-8"};
  }
  return std::nullopt;
}

/// Lets only a role without a prefix see the keys of a bucket that the epoch marks for Redis,
/// because one register holds Redis keys with any prefix.
HttpRequest guarding_redis_keys(HttpRequest request, const NodeStatus& status) {
  request.may_read = [may_read = std::move(request.may_read), view = status.view](
                         std::string_view name, BytesView key) {
    const Bucket* bucket = view == nullptr ? nullptr : view->epoch->bucket(name);
    const bool is_redis =
        bucket != nullptr && bucket->is_linearizable() && bucket->has_database_settings();
    return may_read(name, is_redis ? "" : key);
  };
  return request;
}

HttpAnswer respond(const Source& source, const HttpRequest& request) {
  for (const auto& route : all_routes) {
    if (route.path != request.path) continue;
    if (request.is_post && route.act == nullptr) return accepts_only(request.path, "GET");
    if (const auto wrong = bad_post(request); request.is_post && wrong) return refusal(*wrong);
    if (const auto wrong = bad_parameter(request)) return refusal(*wrong);
    const auto known = source.status();
    if (!known) return refusal(known.error());
    const auto serve = request.is_post ? route.act : route.answer;
    return serve(*known, guarding_redis_keys(request, *known), source);
  }
  auto file = console_file(request, files_origin(source.config, request));
  return file ? *std::move(file) : not_found(request.path);
}

}  // namespace

HttpAnswer refusal(const Error& error) {
  return {.status = status_for(error.code), .body = error_document(error)};
}

std::optional<Error> bad_post(const HttpRequest& request) {
  if (request.content_type.starts_with("application/json")) return std::nullopt;
  return Error{.code = ErrorCode::invalid_argument,
               .message = "the body of a POST should be JSON, with Content-Type: application/json"};
}

HttpServer::Handler routes(Source source) {
  return [source = std::move(source)](const HttpRequest& request) -> HttpAnswer {
    try {
      return respond(source, request);
    } catch (const std::exception& error) {
      return refusal({.code = ErrorCode::internal, .message = error.what()});
    }
  };
}

}  // namespace coterie::admin
