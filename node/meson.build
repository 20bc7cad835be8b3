subdir('replica')
subdir('registers')
subdir('coordinator')
subdir('transfer')
subdir('index')

tomlplusplus = dependency('tomlplusplus', include_type: 'system')
nlohmann_json = dependency('nlohmann_json', include_type: 'system')
cli11 = dependency('CLI11', include_type: 'system')
node_dependencies = [base, wire, env, ring, redis_formats, gossip, storage, coordinator, replica, transfer, indexes]
node_lib = static_library('coterie_node',
  'common/cluster_name.cc', 'common/identity.cc', 'common/ring_view.cc',
  'common/copy_health.cc', 'common/features.cc', 'common/shared_settings.cc',
  'common/account_modes.cc', 'common/at_rest.cc', 'common/background_budget.cc',
  'common/cgroup.cc', 'common/memory_brake.cc', 'common/memory_plan.cc',
  'feed/changed_records.cc', 'feed/key_journal.cc', 'feed/note_format.cc', 'feed/note_logs.cc',
  'ports/native/client_epochs.cc', 'ports/native/native_protocol.cc', 'ports/native/range_removals.cc',
  'peers/bundles.cc', 'peers/relays.cc', 'shard/relay_requests.cc', 'shard/unconfirmed_changes.cc',
  'peers/paces.cc', 'peers/shard_calls.cc', 'shard/missed_changes.cc',
  'peers/connections.cc', 'peers/packing_transport.cc', 'peers/peer_calls.cc', 'peers/peer_links.cc',
  'service/forwards.cc', 'service/large_changes.cc', 'service/owned_messages.cc', 'service/parked_frames.cc',
  'service/placements.cc', 'service/quorum_watch.cc', 'service/retry_rules.cc', 'service/router.cc',
  'service/admission.cc', 'service/range_removal.cc', 'service/record_writes.cc',
  'service/retrying_client.cc', 'service/service.cc',
  'service/activity/process_use.cc', 'service/activity/report.cc',
  'service/activity/request_meter.cc', 'service/activity/top_lists.cc',
  'service/tenants/fair_shares.cc', 'service/tenants/rate_grants.cc', 'service/tenants/rate_limits.cc',
  'service/tenants/share_ledger.cc',
  'shard/disk_probe.cc',
  'shard/coordinator_port.cc', 'shard/drain.cc', 'shard/inspections.cc', 'shard/peer_requests.cc',
  'shard/shard.cc', 'shard/shard_lifecycle.cc', 'shard/shutdown_marker.cc',
  'shard/note_requests.cc', 'shard/packing_rules.cc', 'shard/waiting_requests.cc',
  'shard/copies/copy_answers.cc', 'shard/copies/copy_doubt.cc', 'shard/copies/copy_fences.cc',
  'shard/copies/dead_stretches.cc', 'shard/copies/living_page.cc', 'shard/copies/purge_schedule.cc',
  'shard/copies/copy_purges.cc', 'shard/copies/copy_tender.cc', 'shard/copies/durable_gate.cc',
  'shard/copies/fallback_copies.cc', 'shard/copies/held_copies.cc', 'shard/copies/key_bucket.cc',
  'shard/copies/left_copies.cc', 'shard/copies/local_copies.cc', 'shard/copies/local_replicas.cc',
  'shard/copies/purge_states.cc', 'shard/copies/record_writer.cc',
  'shard/copies/bucket_slices.cc', 'shard/copies/slice_book.cc', 'shard/restore_requests.cc',
  'shard/copies/register_copies.cc', 'shard/copies/vote_pauses.cc',
  'shard/upkeep/bucket_sweep.cc', 'shard/upkeep/handoff_performer.cc',
  'shard/upkeep/purge_performer.cc', 'shard/upkeep/shard_repair.cc',
  'shard/upkeep/shard_streams.cc', 'shard/upkeep/upkeep.cc',
  'shard/quorum_reads/quorum_reads.cc', 'shard/quorum_reads/own_votes.cc', 'shard/quorum_reads/questions.cc',
  'shard/sizes/bucket_sizes.cc', 'shard/sizes/survey_sheet.cc', 'shard/sizes/surveys.cc',
  'shard/snapshots/kept.cc', 'shard/snapshots/quorum.cc', 'shard/snapshots/reads.cc', 'shard/snapshots/register_read.cc',
  'shard/snapshots/requests.cc',
  include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [node_dependencies, nlohmann_json, threads, packing])
queries_lib = static_library('coterie_queries',
  'shard/queries/eraser.cc', 'shard/queries/gatherer.cc', 'shard/queries/plain_entries.cc',
  'shard/queries/queries.cc', 'shard/queries/shard_indexes.cc',
  include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: node_dependencies)
# No request of a client passes through this library.
control_lib = static_library('coterie_control',
  'config/address_checks.cc', 'config/cluster_settings.cc', 'config/config.cc',
  'config/host_rules.cc', 'config/overrides.cc', 'config/statements.cc',
  'config/setting_rows.cc', 'config/settings.cc', 'config/redis_rows.cc',
  'config/first_start_rows.cc',
  'control/control.cc', 'control/control_requests.cc',
  'control/autopilot/absences.cc', 'control/autopilot/autopilot.cc',
  'control/autopilot/comeback.cc', 'control/autopilot/lost_members.cc',
  'control/autopilot/request_rates.cc',
  'control/epochs/birth.cc', 'control/epochs/change_driver.cc', 'control/epochs/epoch_decisions.cc',
  'control/epochs/epoch_fetcher.cc', 'control/epochs/epoch_log.cc', 'control/epochs/founding.cc',
  'control/epochs/epoch_pushes.cc', 'control/epochs/running_changes.cc',
  'control/epochs/vote_messages.cc', 'control/epochs/voting.cc',
  'control/members/address_claims.cc', 'control/recovery/fence_requests.cc',
  'control/members/address_correction.cc', 'control/members/calls.cc',
  'control/members/clock_watch.cc', 'control/members/cluster_clock.cc',
  'control/members/duplicate_ids.cc', 'control/members/gossip_driver.cc',
  'control/members/gossip_keys.cc', 'control/members/gossip_news.cc',
  'control/members/known_names.cc',
  'control/members/membership.cc', 'control/members/membership_status.cc',
  'control/members/silence.cc', 'control/members/silent_nodes.cc', 'control/members/tcp_probes.cc',
  'control/members/unheard_nodes.cc', 'control/members/view_publisher.cc',
  'control/orders/epoch_queue.cc', 'control/orders/flush_orders.cc',
  'control/orders/forced_lineage.cc', 'control/orders/key_orders.cc',
  'control/orders/kept_writes.cc', 'control/orders/node_facts.cc',
  'control/orders/node_survey.cc', 'control/orders/orders.cc', 'control/orders/planner.cc',
  'control/orders/settings_survey.cc',
  'control/orders/stage_orders.cc', 'control/orders/staging.cc',
  'control/recovery/life_marks.cc', 'control/recovery/own_mark.cc', 'control/recovery/recovery.cc',
  'control/recovery/restore_check.cc', 'control/recovery/mark_keeper.cc',
  'process/activity_survey.cc', 'process/descriptor_watch.cc',
  'process/lifecycle.cc', 'process/listeners.cc', 'process/log_file.cc', 'process/node.cc',
  'process/disk_watch.cc', 'process/node_memory.cc',
  'process/node_sizes.cc', 'process/node_tls.cc', 'process/recover_as.cc',
  'process/drives.cc', 'process/recover_command.cc', 'process/service_user.cc',
  'process/shard_thread.cc', 'process/shard_threads.cc', 'process/signals.cc',
  'process/private_files.cc', 'common/secret_files.cc', 'common/file_jobs.cc',
  'process/free_space.cc', 'process/loop_check.cc', 'process/measurements.cc',
  include_directories: root, implicit_include_directories: false,
  override_options: one_unit + (get_option('b_sanitize') == 'none' ? background : []),
  dependencies: [node_dependencies, tomlplusplus, nlohmann_json, spdlog, threads, packing, version])
node = declare_dependency(link_with: [node_lib, queries_lib, control_lib], include_directories: root, dependencies: node_dependencies)
subdir('accounts')
subdir('ports/redis')
subdir('eviction')
subdir('ports/http')
subdir('ports/rest')
subdir('ports/s3')
subdir('ports/admin')
