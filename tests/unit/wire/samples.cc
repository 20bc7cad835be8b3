#include "tests/unit/wire/samples.h"

#include <string_view>

#include "base/wire/codec.h"
#include "base/wire/messages_accounts.h"

namespace coterie::wire {

namespace {

using namespace std::string_view_literals;

constexpr Envelope envelope{.request_id = 0x0102030405060708, .deadline_ms = 5000};
constexpr NodeId node_a{.high = 0xa0a1a2a3a4a5a6a7, .low = 0xa8a9aaabacadaeaf};
constexpr NodeId node_b{.high = 0xb0b1b2b3b4b5b6b7, .low = 0xb8b9babbbcbdbebf};
constexpr ReplicaScope scope{.partition = PartitionId{1023},
                             .configuration = ConfigurationNumber{7},
                             .generation = Generation{3}};
constexpr auto stored_key = "\x11\x22\x33\x44\x55\x66\x77\x88\0\0\0\x05\0\x04userinbox"sv;

Key key() {
  return {.bucket = BucketId{5}, .partition_key = "user", .sort_key = "inbox"};
}

SiblingViews two_siblings() {
  return {
      {.value = "first value", .timestamp = Timestamp{0x018c000000010002}, .expires_ms = 0},
      {.value = "second", .timestamp = Timestamp{0x018c000000020000}, .expires_ms = 1700000000123}};
}

Evidence evidence() {
  return {.answered = {node_a, node_b}, .agreed = false, .repaired = 1, .hints = 2};
}

void add_session(std::vector<SampleFrame>& out) {
  out.push_back({"hello_peer", encode(Hello{.role = Role::peer,
                                            .cluster = {.high = 1, .low = 2},
                                            .node = node_a,
                                            .run = RunId{0x1122334455667788},
                                            .shard = ShardIndex{3},
                                            .shards = 8,
                                            .features = 1,
                                            .build = "coterie 0.1.0"})});
  out.push_back({"hello_client", encode(Hello{})});
  out.push_back({"error", encode(ErrorReply{.code = ErrorCode::overloaded,
                                            .retry_after_ms = 25,
                                            .message = "too many requests in flight"},
                                 envelope)});
  out.push_back({"go_away", encode(GoAway{.retry_after_ms = 1000})});
  out.push_back(
      {"packed", encode(Packed{.inner_kind = 30, .method = 2, .body = "compressed"}, envelope)});
  out.push_back({"bundle", encode(Bundle{.is_compressed = true, .frames = "frames"}, envelope)});
  const Relay relay{.recipients = {{.node = {.high = 1, .low = 2}, .request_id = 3}}, .write = "w"};
  out.push_back({"relay", encode(relay, Kind::relay, envelope)});
  out.push_back({"relay_later", encode(relay, Kind::relay_later, envelope)});
  out.push_back(
      {"relayed", encode(Relayed{.from = {.high = 1, .low = 2}, .is_hinted = true, .refusal = "no"},
                         envelope)});
}

void add_merging(std::vector<SampleFrame>& out) {
  out.push_back({"put_change", encode(Put{.id = {.high = 1, .low = 2},
                                          .key = key(),
                                          .value = "change",
                                          .is_change = true,
                                          .is_retry = true,
                                          .r = {2}},
                                      envelope)});
  out.push_back({"put_until", encode(Put{.id = {.high = 1, .low = 2},
                                         .key = key(),
                                         .value = "value",
                                         .time_to_live_ms = 1000,
                                         .expires_ms = 1700000000000},
                                     envelope)});
  out.push_back({"put_reply_outcomes", encode(PutReply{.outcomes = "outcomes"}, envelope)});
  out.push_back(
      {"get_reply_typed",
       encode(GetReply{.siblings = {{.value = "7", .type = ValueType::counter}}}, envelope)});
  out.push_back({"purge_apply_fold", encode(PurgeApply{.may_fold = true}, envelope)});
  out.push_back({"purge_apply_reply_fold",
                 encode(PurgeApplyReply{.foldable = {0, 2}, .actor = ActorId{9}}, envelope)});
}

void add_repetitions(std::vector<SampleFrame>& out) {
  out.push_back({"put_repeated", encode(Put{.id = {.high = 1, .low = 2},
                                            .key = key(),
                                            .not_after_ms = 2000,
                                            .repeats_after_ms = 1000},
                                        envelope)});
  out.push_back({"put_named", encode(Put{.id = {.high = 1, .low = 2},
                                         .key = key(),
                                         .repeats_after_ms = 1000,
                                         .stamp = 64,
                                         .lane = 7,
                                         .repetition = 1,
                                         .is_stamp_rough = true,
                                         .age_ms = 30},
                                     envelope)});
  out.push_back({"put_precheck", encode(Put{.id = {.high = 1, .low = 2},
                                            .key = key(),
                                            .value = "v",
                                            .precheck = Precheck::absent},
                                        envelope)});
  out.push_back({"put_reply_timestamp", encode(PutReply{.timestamp = 65}, envelope)});
}

void add_client(std::vector<SampleFrame>& out) {
  out.push_back(
      {"get", encode(Get{.key = key(), .r = Quorum{2}, .want_evidence = true, .forwarded = true},
                     envelope)});
  out.push_back(
      {"get_bare", encode(Get{.key = {.bucket = BucketId{}, .partition_key = "k"}}, Envelope{})});
  out.push_back({"get_strict", encode(Get{.key = key(), .sloppy = Sloppy::no}, envelope)});
  out.push_back({"get_reply_hinted", encode(GetReply{.context = "seen",
                                                     .siblings = two_siblings(),
                                                     .evidence = evidence(),
                                                     .stand_ins = 1},
                                            envelope)});
  out.push_back(
      {"put_sloppy",
       encode(Put{.id = {.high = 1, .low = 2}, .key = key(), .value = "v", .sloppy = Sloppy::yes},
              envelope)});
  out.push_back({"ring_reply_clock", encode(RingReply{.clock_ms = 1000}, envelope)});
  const RingMember slow{
      .node = {.high = 1, .low = 2}, .client_address = {}, .peer_address = {}, .is_slow = true};
  out.push_back({"ring_reply_slow", encode(RingReply{.members = {slow}}, envelope)});
  out.push_back({"put_reply_hinted",
                 encode(PutReply{.context = "seen", .siblings = 1, .stand_ins = 2}, envelope)});
  out.push_back(
      {"scan_strict",
       encode(Scan{.bucket = BucketId{5}, .partition = PartitionId{7}, .sloppy = Sloppy::no},
              envelope)});
  out.push_back(
      {"scan_reply_hinted", encode(ScanReply{.cursor = "next", .stand_ins = 1}, envelope)});
  out.push_back({"scan_backup", encode(Scan{.bucket = BucketId{5}, .backup = "scan"}, envelope)});
  out.push_back({"scan_reply_backup", encode(ScanReply{.backup = "page"}, envelope)});
  out.push_back({"get_reply", encode(GetReply{.context = "seen",
                                              .siblings = two_siblings(),
                                              .weak = true,
                                              .evidence = evidence()},
                                     envelope)});
  out.push_back({"get_reply_absent", encode(GetReply{}, envelope)});
  out.push_back({"put", encode(Put{.id = {.high = 9, .low = 10},
                                   .key = key(),
                                   .context = "seen",
                                   .value = "the value",
                                   .w = {Quorum::quorum},
                                   .durability = Durability::interval,
                                   .time_to_live_ms = 60000,
                                   .want_evidence = true,
                                   .forwarded = true},
                               envelope)});
  out.push_back({"put_delete", encode(Put{.id = {.high = 9, .low = 11},
                                          .key = key(),
                                          .context = "seen",
                                          .is_delete = true,
                                          .w = {Quorum::all}},
                                      envelope)});
  out.push_back(
      {"put_reply",
       encode(PutReply{.context = "now seen", .siblings = 2, .weak = true, .evidence = evidence()},
              envelope)});
}

void add_ring(std::vector<SampleFrame>& out) {
  out.push_back({"scan", encode(Scan{.bucket = BucketId{5},
                                     .partition = PartitionId{77},
                                     .partition_key = "user",
                                     .sort_key_from = "a",
                                     .sort_key_to = "n",
                                     .cursor = "page 2",
                                     .limit_records = 100,
                                     .r = Quorum{1},
                                     .forwarded = true},
                                envelope)});
  out.push_back({"scan_reply", encode(ScanReply{.entries = {{.partition_key = "user",
                                                             .sort_key = "inbox",
                                                             .context = "seen",
                                                             .siblings = two_siblings()},
                                                            {.partition_key = "user"}},
                                                .cursor = "page 3"},
                                      envelope)});
  out.push_back({"ring", encode(RingRequest{.have = {.lineage = 1, .number = 41}}, envelope)});
  out.push_back({"ring_reply", encode(RingReply{.number = {.lineage = 1, .number = 42},
                                                .epoch = "the epoch",
                                                .self = node_a,
                                                .members = {{.node = node_a,
                                                             .liveness = Liveness::alive,
                                                             .shards = 4,
                                                             .client_address = "127.0.0.1:7100",
                                                             .peer_address = "127.0.0.1:7101"},
                                                            {.node = node_b}}},
                                      envelope)});
  out.push_back({"ring_reply_redis",
                 encode(RingReply{.number = {.lineage = 1, .number = 42},
                                  .members = {{.node = node_a, .redis_address = "127.0.0.1:6379"}},
                                  .redis_databases = {{.bucket = BucketId{2}, .number = 3}}},
                        envelope)});
}

void add_registers(std::vector<SampleFrame>& out) {
  out.push_back({"apply", encode(Apply{.id = {.high = 1, .low = 2},
                                       .key = {.bucket = BucketId{3}, .partition_key = "user"},
                                       .function = "batch",
                                       .arguments = "the arguments",
                                       .answered_through = 1,
                                       .age_ms = 250,
                                       .until_revision = 7,
                                       .forwarded = true},
                                 envelope)});
  out.push_back(
      {"apply_window",
       encode(Apply{.key = {.partition_key = "user"}, .function = "batch", .not_after_ms = 2000},
              envelope)});
  out.push_back({"apply_reply", encode(ApplyReply{.revision = 9, .result = "done"}, envelope)});
  out.push_back({"register_prepare",
                 encode(RegisterPrepare{.scope = scope,
                                        .key = stored_key,
                                        .attempt = {.counter = 5, .coordinator = RunId{6}}},
                        envelope)});
  out.push_back(
      {"register_prepare_reply",
       encode(RegisterPrepareReply{.is_granted = true, .promised = 4, .record = "a register"},
              envelope)});
  const Glance glance{{{.scope = scope, .key = stored_key, .digest_only = true, .flush_step = 2}}};
  out.push_back({"glance", encode(glance, envelope)});
  const GlanceReply::Vote vote{
      .is_given = true, .digest = 3, .changed = 4, .generation = Generation{5}, .record = "ab"};
  out.push_back(
      {"glance_reply",
       encode(GlanceReply{.run = RunId{6}, .position = 7, .votes = {vote, {}}}, envelope)});
}

void add_ranges(std::vector<SampleFrame>& out) {
  const Scan newest{
      .bucket = BucketId{5}, .partition_key = "user", .descends = true, .shape = RangeShape::count};
  out.push_back({"scan_shaped", encode(newest, envelope)});
  out.push_back({"scan_reply_count", encode(ScanReply{.count = 9, .is_shaped = true}, envelope)});
  const ReplicaScan living{.scope = {.partition = PartitionId{7}},
                           .descends = true,
                           .dead_at_ms = 8,
                           .wants_outlines = true,
                           .takes_reach = true};
  out.push_back({"replica_scan_living", encode(living, envelope)});
  const ReplicaScanReply passed{
      .truncated = true, .reach = "far", .lacks_dead = true, .descends = true};
  out.push_back({"replica_scan_reply_passed", encode(passed, envelope)});
  out.push_back(
      {"scan_for_removal",
       encode(Scan{.bucket = BucketId{5}, .for_removal = true, .w = Quorum{3}}, envelope)});
  out.push_back({"replica_scan_hashing",
                 encode(ReplicaScan{.dead_at_ms = 8, .hashes_dead = true}, envelope)});
  out.push_back({"replica_scan_reply_hashed",
                 encode(ReplicaScanReply{.lacks_dead = true, .dead_hash = 9}, envelope)});
  const RemoveRange removal{.bucket = BucketId{5},
                            .partition_key = "user",
                            .sort_key_from = "a",
                            .sort_key_to = "n",
                            .r = Quorum{1},
                            .w = Quorum{3},
                            .durability = Durability::interval,
                            .sloppy = Sloppy::no,
                            .not_after_ms = 6};
  out.push_back({"remove_range", encode(removal, envelope)});
  const RemoveRangeReply progress{.removed = 4, .has_more = true, .next_sort_key = "e"};
  out.push_back({"remove_range_reply", encode(progress, envelope)});
  out.push_back({"remove_range_reply_weak", encode(RemoveRangeReply{.weak = true}, envelope)});
}

void add_indexes(std::vector<SampleFrame>& out) {
  const Find find{.bucket = BucketId{5},
                  .index = "by_customer",
                  .equal = {{TermType::number, "-1.5"}, {TermType::truth, "true"}},
                  .from = QueryValue{TermType::text, ""},
                  .to = QueryValue{TermType::word, "2028"},
                  .prefix = QueryValue{TermType::text, "20"},
                  .partition_key = "user",
                  .cursor = "a cursor",
                  .limit_records = 20,
                  .r = Quorum{2},
                  .descends = true,
                  .shape = RangeShape::keys};
  out.push_back({"find", encode(find, envelope)});
  const ScanEntry entry{
      .partition_key = "user", .sort_key = "inbox", .context = "seen", .siblings = two_siblings()};
  const FindReply page{.entries = {entry}, .cursor = "a cursor", .count = 3};
  out.push_back({"find_reply", encode(page, envelope)});
  const IndexScan scan{.bucket = BucketId{5},
                       .index = 6,
                       .epoch_hash = 7,
                       .ranges = {{.from = "ann", .to = "ano", .term_bytes = 3}},
                       .limit_records = 20,
                       .descends = true,
                       .has_token = true,
                       .token = 8};
  out.push_back({"index_scan", encode(scan, envelope)});
  const IndexScanReply found{.entries = {{.position = "ann1", .key = stored_key}},
                             .next = "ann2",
                             .configurations = {4, 0, 9}};
  out.push_back({"index_scan_reply", encode(found, envelope)});
}

void add_sessions(std::vector<SampleFrame>& out) {
  const BucketId bucket{3};
  const auto add = [&out](const char* name, const auto& message) {
    out.push_back({name, encode(message, envelope)});
  };
  add("get_in_session", Get{.key = {bucket, "key", {}}, .session = "floors", .at_least = "seen"});
  add("get_reply_in_session", GetReply{.receipt = "floor"});
  add("put_in_session", Put{.id = {1, 2}, .key = {bucket, "key", {}}, .session = "floors"});
  add("put_reply_in_session", PutReply{.receipt = "floor", .version = "named"});
  add("scan_in_session", Scan{.bucket = bucket, .session = "floors"});
  add("scan_reply_in_session", ScanReply{.receipt = "floor"});
  add("remove_range_in_session",
      RemoveRange{.bucket = bucket, .partition_key = "key", .session = "floors"});
  add("remove_range_reply_in_session", RemoveRangeReply{.receipt = "floor"});
  add("find_in_session", Find{.bucket = bucket, .index = "by_tag", .session = "floors"});
  add("find_reply_in_session", FindReply{.receipt = "floor"});
  add("scan_reply_weak", ScanReply{.weak = true});
  add("find_reply_weak", FindReply{.weak = true});
  add("find_null_through", Find{.bucket = bucket,
                                .index = "by_tag",
                                .equal = {{TermType::null}},
                                .to = QueryValue{TermType::word, "7"},
                                .includes_to = true});
  add("index_scan_for_null",
      IndexScan{.bucket = bucket, .asks_for_null = true, .now_ms = 9, .field = 1});
  add("index_scan_in_session", IndexScan{.bucket = bucket, .for_session = true});
  add("index_scan_reply_in_session", IndexScanReply{.horizon_ms = 9});
  add("tree_roots_reply_with_clock", TreeRootsReply{.states = {TreeState::equal}, .clock_ms = 9});
}

void add_log_ins(std::vector<SampleFrame>& out) {
  out.push_back({"log_in", encode(LogIn{.user = "shop", .password = "a sample"}, envelope)});
  out.push_back({"log_in_reply", encode(LogInReply{}, envelope)});
}

void add_feeds(std::vector<SampleFrame>& out) {
  const NotePlace place{.log = 7, .number = 8, .stamp = 9};
  out.push_back({"notes", encode(Notes{BucketId{3}, 4, place, true, 16, 32, 1000}, envelope)});
  const Note note{"key", "sort", 5, 6, Note::voids_key};
  out.push_back(
      {"notes_reply", encode(NotesReply{{note}, place, 10, true, true, true, {1, 2}}, envelope)});
  out.push_back(
      {"get_for_feed", encode(Get{.key = {BucketId{3}, "key", {}}, .for_feed = true}, envelope)});
  out.push_back({"get_reply_for_feed", encode(GetReply{.digest = 5}, envelope)});
  out.push_back({"scan_for_feed", encode(Scan{.bucket = BucketId{3}, .for_feed = true}, envelope)});
}

void add_snapshots(std::vector<SampleFrame>& out) {
  const PartitionId partition{5};
  Bytes copies;
  append_copy(copies, {.node = {1, 2}, .partition = partition});
  const BytesView key = "a stored key of a register";
  const SnapshotStep step{7, SnapshotAction::pause, {1, 2}, 80, {{BucketId{3}}}, copies};
  out.push_back({"snapshot_step", encode(step, envelope)});
  out.push_back({"snapshot_step_reply", encode(SnapshotStepReply{{1, 2}, copies, true}, envelope)});
  out.push_back({"snapshot_read", encode(SnapshotRead{7, partition, SnapshotPart::records, key,
                                                      "arguments", 8, "writes"},
                                         envelope)});
  out.push_back({"snapshot_read_reply",
                 encode(SnapshotReadReply{"result", 6, key, 8, "one lock"}, envelope)});
  out.push_back({"snapshot_scan", encode(SnapshotScan{7, partition, "a", "b", true, 9}, envelope)});
  const SnapshotScanReply page{{{key, "record"}}, true, Generation{4}, Generation{3}, true};
  out.push_back({"snapshot_scan_reply", encode(page, envelope)});
  const RestoreBatch batch{{1, 2}, {{BucketId{3}, "key", "sort", "siblings"}}};
  out.push_back({"restore_batch", encode(batch, envelope)});
  out.push_back({"restore_batch_reply", encode(RestoreBatchReply{1}, envelope)});
}

void add_broadcasts(std::vector<SampleFrame>& out) {
  out.push_back({"broadcast", encode(Broadcast{.words = {"news", "hello"}}, envelope)});
  out.push_back({"broadcast_reply",
                 encode(BroadcastReply{.counts = {{.name = "news", .count = 2}}}, envelope)});
}

void add_replica(std::vector<SampleFrame>& out) {
  out.push_back({"replica_write", encode(ReplicaWrite{.scope = scope,
                                                      .key = stored_key,
                                                      .record = "a record's bytes",
                                                      .durability = Durability::interval,
                                                      .is_repair = true},
                                         envelope)});
  out.push_back({"replica_write_hint", encode(ReplicaWrite{.scope = scope,
                                                           .key = stored_key,
                                                           .record = "a record's bytes",
                                                           .intended = node_b,
                                                           .owners = 2},
                                              envelope)});
  out.push_back(
      {"replica_read_hint",
       encode(ReplicaRead{.scope = scope, .key = stored_key, .stands_in = true}, envelope)});
  out.push_back(
      {"replica_scan_hint",
       encode(
           ReplicaScan{.scope = scope, .from = stored_key, .limit_records = 9, .stands_in = true},
           envelope)});
  out.push_back(
      {"replica_write_reply",
       encode(ReplicaWriteReply{.run = RunId{12}, .synced = 34567, .generation = Generation{3}},
              envelope)});
  out.push_back(
      {"replica_read",
       encode(ReplicaRead{.scope = scope, .key = stored_key, .digest_only = true}, envelope)});
  out.push_back({"replica_read_reply", encode(ReplicaReadReply{.digest = 0xd1d2d3d4d5d6d7d8,
                                                               .record = "a record",
                                                               .generation = Generation{3}},
                                              envelope)});
  out.push_back(
      {"replica_scan",
       encode(ReplicaScan{.scope = scope, .from = stored_key, .to = "\x12"sv, .limit_records = 50},
              envelope)});
  out.push_back(
      {"replica_scan_bucket",
       encode(ReplicaScan{.scope = scope, .from = stored_key, .bucket = BucketId{3}}, envelope)});
  out.push_back(
      {"replica_scan_known", encode(ReplicaScan{.scope = scope, .known_hash = 9}, envelope)});
  out.push_back({"replica_scan_reply_known", encode(ReplicaScanReply{.is_known = true}, envelope)});
  out.push_back({"replica_scan_reply",
                 encode(ReplicaScanReply{.entries = {{.key = stored_key, .record = "one"},
                                                     {.key = stored_key, .record = "two"}},
                                         .truncated = true,
                                         .generation = Generation{3}},
                        envelope)});
  out.push_back(
      {"replica_inspect", encode(ReplicaInspect{.scope = scope, .key = stored_key}, envelope)});
  out.push_back({"replica_inspect_reply", encode(ReplicaInspectReply{.record = "a record",
                                                                     .digest = 1,
                                                                     .leaf_hash = 2,
                                                                     .leaf_records = 3,
                                                                     .root_hash = 4,
                                                                     .partition_records = 5,
                                                                     .generation = Generation{6}},
                                                 envelope)});
}

void add_trees(std::vector<SampleFrame>& out) {
  out.push_back({"tree_roots", encode(TreeRoots{.scope = scope,
                                                .salt = 0x5a17,
                                                .roots = {{.partition = PartitionId{7},
                                                           .configuration = ConfigurationNumber{2},
                                                           .hash = 0xa1a2a3a4a5a6a7a8},
                                                          {.partition = PartitionId{9}}}},
                                      envelope)});
  out.push_back({"tree_roots_reply",
                 encode(TreeRootsReply{.states = {TreeState::equal, TreeState::differing,
                                                  TreeState::differing_unsure, TreeState::refused},
                                       .differing = {{.place = 1,
                                                      .depth = 2,
                                                      .cells = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10,
                                                                11, 12, 13, 14, 0xffffffff}},
                                                     {.place = 2}}},
                        envelope)});
  out.push_back({"tree_cells",
                 encode(TreeCells{.scope = scope, .salt = 0x5a17, .level = 1, .parents = {0, 15}},
                        envelope)});
  out.push_back(
      {"tree_cells_reply", encode(TreeCellsReply{.depth = 2, .cells = {1, 2, 3}}, envelope)});
  out.push_back({"range_digests", encode(RangeDigests{.scope = scope,
                                                      .salt = 0x5a17,
                                                      .from = "\x12"sv,
                                                      .to = "\x13"sv,
                                                      .hashes = {1, 0xfffffffe}},
                                         envelope)});
  out.push_back({"range_digests_short", encode(RangeDigests{.scope = scope,
                                                            .salt = 0x5a17,
                                                            .from = "\x12"sv,
                                                            .to = "\x13"sv,
                                                            .short_hashes = {1, 0xfffe}},
                                               envelope)});
  out.push_back(
      {"range_digests_reply_rest", encode(RangeDigestsReply{.unknown = {{.key = stored_key}},
                                                            .missing = {1},
                                                            .rest = 0xe1e2e3e4e5e6e7e8},
                                          envelope)});
  out.push_back({"range_digests_reply",
                 encode(RangeDigestsReply{.unknown = {{.key = stored_key, .digest = 0xd1},
                                                      {.key = stored_key}},
                                          .missing = {0, 1},
                                          .covered_to = "\x12\x13"sv},
                        envelope)});
  out.push_back({"range_pieces",
                 encode(RangePieces{.scope = scope, .from = "\x12"sv, .to = "\x13"sv}, envelope)});
  out.push_back(
      {"range_pieces_reply",
       encode(RangePiecesReply{.pieces = {{.first = stored_key, .hash = 1, .records = 256},
                                          {.first = stored_key}},
                               .covered_to = "\x12\x13"sv},
              envelope)});
  out.push_back(
      {"replica_records",
       encode(ReplicaRecords{.scope = scope,
                             .wanted = {{.key = stored_key, .digest = 0xd1}, {.key = stored_key}}},
              envelope)});
  out.push_back(
      {"replica_records_reply",
       encode(ReplicaRecordsReply{.answers = {{.state = RecordState::same},
                                              {.state = RecordState::differing, .record = "one"},
                                              {.state = RecordState::absent},
                                              {.state = RecordState::damaged}},
                                  .generation = Generation{3},
                                  .is_unsure = true},
              envelope)});
}

void add_purge(std::vector<SampleFrame>& out) {
  constexpr auto other_key = "\x11\x22\x33\x44\x55\x66\x77\x89\0\0\0\x05\0\x04userinbox"sv;
  const std::vector<PurgeEntry> entries = {
      {.key = stored_key, .digest = 0xd1d2d3d4d5d6d7d8, .what = Purging::erase},
      {.key = other_key, .digest = 5, .what = Purging::trim}};
  out.push_back({"purge_list", encode(PurgeList{.scope = scope, .from = stored_key}, envelope)});
  out.push_back({"purge_list_reply", encode(PurgeListReply{.entries = entries,
                                                           .reach = "\x12"sv,
                                                           .generation = Generation{3},
                                                           .actor = ActorId{0xa1a2a3a4a5a6a7a8}},
                                            envelope)});
  out.push_back({"purge_raise", encode(PurgeRaise{.scope = scope,
                                                  .purged = Generation{2},
                                                  .actor = ActorId{0xa1a2a3a4a5a6a7a8}},
                                       envelope)});
  out.push_back(
      {"purge_raise_reply", encode(PurgeRaiseReply{.generation = Generation{4}}, envelope)});
  out.push_back({"purge_apply", encode(PurgeApply{.scope = scope, .entries = entries}, envelope)});
  out.push_back(
      {"purge_apply_reply", encode(PurgeApplyReply{.purged = 7, .trimmed = 2}, envelope)});
}

void add_streams(std::vector<SampleFrame>& out) {
  out.push_back(
      {"stream_open",
       encode(StreamOpen{.scope = scope, .receiver = node_b, .session = 7, .from = stored_key},
              envelope)});
  out.push_back({"stream_open_reply", encode(StreamOpenReply{.generation = Generation{3},
                                                             .purged = Generation{2},
                                                             .records = 1000},
                                             envelope)});
  out.push_back({"stream_batch",
                 encode(StreamBatch{.scope = scope, .receiver = node_b, .session = 7}, envelope)});
  const StreamBatch with_leaves{scope, node_b, 7, "a", true, {5, 6}, 256, 3};
  out.push_back({"stream_batch_with_leaves", encode(with_leaves, envelope)});
  out.push_back({"stream_batch_reply",
                 encode(StreamBatchReply{.entries = {{.key = stored_key, .record = "one"}},
                                         .reach = "\x7f"sv,
                                         .generation = Generation{3},
                                         .purged = Generation{2}},
                        envelope)});
}

void add_changes(std::vector<SampleFrame>& out) {
  out.push_back({"change_evidence", encode(ChangeEvidence{.change = 42}, envelope)});
  out.push_back({"change_evidence_reply",
                 encode(ChangeEvidenceReply{.change = 42,
                                            .partitions = {{.partition = PartitionId{3},
                                                            .fenced = ConfigurationNumber{2},
                                                            .covered = {node_a, node_b},
                                                            .covered_at = ConfigurationNumber{2}},
                                                           {.partition = PartitionId{9},
                                                            .fenced = ConfigurationNumber{1},
                                                            .covered = {}}},
                                            .holds_nothing_for_others = true},
                        envelope)});
  out.push_back({"node_facts", encode(NodeFacts{.with_partitions = true}, envelope)});
  out.push_back({"node_facts_activity", encode(NodeFacts{.with_activity = true}, envelope)});
  out.push_back({"node_facts_names", encode(NodeFacts{.with_names = true}, envelope)});
  out.push_back({"node_facts_reply_names",
                 encode(NodeFactsReply{.node = node_b, .names = "0123456789abcdef\1a"}, envelope)});
  out.push_back({"node_facts_reply_activity",
                 encode(NodeFactsReply{.node = node_b, .activity = "{}"}, envelope)});
  out.push_back({"node_facts_reply_settings",
                 encode(NodeFactsReply{.node = node_b, .settings = "abc"}, envelope)});
  out.push_back({"node_facts_reply", encode(NodeFactsReply{.node = node_b,
                                                           .standing = NodeStanding::member,
                                                           .cluster_name = "coterie",
                                                           .cluster = {.high = 1, .low = 2},
                                                           .epoch = {.lineage = 1, .number = 7},
                                                           .gossip_address = "[::1]:7102",
                                                           .zone = "east",
                                                           .weight = 100,
                                                           .shards = 4,
                                                           .build = "0.1.0",
                                                           .free_bytes = 1ULL << 40,
                                                           .data_bytes = 3000,
                                                           .stream_bytes_a_second = 1U << 20,
                                                           .partitions = {3, 9},
                                                           .partition_bytes = {1000, 2000}},
                                            envelope)});
  const LifeMark mark{.node = node_b,
                      .life = 2,
                      .incarnation = 3U << 20,
                      .run = RunId{77},
                      .vote_slot = {.lineage = 1, .number = 8},
                      .promised = {.round = 5, .proposer = node_a},
                      .accepted = {.round = 4, .proposer = node_b},
                      .logs = {{.log_id = 9, .synced = 1000}, {.log_id = 10, .synced = 0}},
                      .is_recovering = true};
  out.push_back({"life_mark", encode(mark, envelope)});
  out.push_back({"life_mark_reply", encode(LifeMarkReply{.known = mark,
                                                         .epoch = {.lineage = 1, .number = 7},
                                                         .has_accepted = true,
                                                         .may_vote = true},
                                           envelope)});
}

void add_gossip(std::vector<SampleFrame>& out) {
  out.push_back({"push_pull", encode(PushPull{.state = "members"}, Kind::push_pull, envelope)});
  out.push_back(
      {"push_pull_reply", encode(PushPull{.state = "members"}, Kind::push_pull_reply, envelope)});
  out.push_back({"gossip_keys", encode(PushPull{.state = "members"}, Kind::gossip_keys, envelope)});
  out.push_back({"gossip_keys_reply",
                 encode(PushPull{.state = "members"}, Kind::gossip_keys_reply, envelope)});
  out.push_back({"birth_info", encode(BirthInfo{.configuration_hash = 0xc1}, envelope)});
  out.push_back({"birth_info_reply", encode(BirthInfoReply{.node = node_b,
                                                           .configuration_hash = 0xc1,
                                                           .is_empty = true,
                                                           .gossip_address = "[::1]:7102",
                                                           .zone = "east",
                                                           .weight = 100},
                                            envelope)});
  out.push_back({"birth_accept", encode(BirthAccept{.epoch = "the epoch"}, envelope)});
  out.push_back({"epoch_push", encode(EpochPush{.epoch = "an epoch"}, envelope)});
  out.push_back({"epoch_push_reply",
                 encode(EpochPushReply{.in_use = {.lineage = 1, .number = 9}}, envelope)});
  out.push_back({"epoch_fetch", encode(EpochFetch{.have = {.lineage = 1, .number = 1}}, envelope)});
  out.push_back({"epoch_reply", encode(EpochReply{.epoch = "the epoch"}, envelope)});
}

void add_epochs(std::vector<SampleFrame>& out) {
  const EpochBallot ballot{.round = 3, .proposer = node_a};
  const EpochNumber slot{.lineage = 1, .number = 42};
  out.push_back(
      {"epoch_prepare",
       encode(EpochPrepare{.slot = slot, .base_hash = 0xb1b2, .ballot = ballot}, envelope)});
  out.push_back(
      {"epoch_accept",
       encode(
           EpochAccept{.slot = slot, .base_hash = 0xb1b2, .ballot = ballot, .epoch = "the epoch"},
           envelope)});
  out.push_back({"epoch_vote", encode(EpochVote{.verdict = EpochVerdict::granted,
                                                .promised = ballot,
                                                .accepted = {.round = 2, .proposer = node_b},
                                                .epoch = "the epoch"},
                                      envelope)});
  out.push_back({"epoch_vote_outbid",
                 encode(EpochVote{.verdict = EpochVerdict::outbid, .promised = ballot}, envelope)});
}

void add_autopilot(std::vector<SampleFrame>& out) {
  out.push_back({"node_facts_lasting", encode(NodeFacts{.with_lasting_load = true}, envelope)});
  const NodeFactsReply for_autopilot{.node = node_b,
                                     .is_spare = true,
                                     .requests = {{PartitionId{3}, 600, 50}},
                                     .absences = {{node_a, 7, true, 90, true, 5}},
                                     .has_staged = true,
                                     .staged_nodes = {node_a}};
  out.push_back({"node_facts_reply_autopilot", encode(for_autopilot, envelope)});
  out.push_back({"node_facts_reply_kept_writes",
                 encode(NodeFactsReply{.node = node_b, .kept_writes = 56}, envelope)});
}

}  // namespace

std::vector<SampleFrame> sample_frames() {
  std::vector<SampleFrame> out;
  add_session(out);
  add_client(out);
  add_merging(out);
  add_repetitions(out);
  add_ring(out);
  add_registers(out);
  add_replica(out);
  add_log_ins(out);
  add_ranges(out);
  add_indexes(out);
  add_feeds(out);
  add_snapshots(out);
  add_broadcasts(out);
  add_trees(out);
  add_purge(out);
  add_streams(out);
  add_changes(out);
  add_autopilot(out);
  add_gossip(out);
  add_epochs(out);
  add_sessions(out);
  return out;
}

}  // namespace coterie::wire
