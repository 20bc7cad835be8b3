unit_node = executable('unit_node',
  'common/cluster_name_test.cc', 'common/identity_test.cc', 'common/ring_view_test.cc', 'common/small_files_test.cc',
  'common/file_jobs_test.cc', 'common/copy_health_test.cc', 'common/features_test.cc', 'common/memory_test.cc',
  'common/background_budget_test.cc', 'shard/copies/slice_book_test.cc',
  '../storage/forgetful_disk.cc', '../storage/rig.cc',
  'config/cluster_settings_test.cc', 'config/config_test.cc', 'config/overrides_test.cc',
  'control/control_test.cc',
  'control/autopilot/absences_test.cc', 'control/autopilot/lost_members_test.cc',
  'control/autopilot/request_rates_test.cc', '../gossip/world.cc',
  'control/epochs/birth_test.cc', 'control/epochs/change_driver_test.cc',
  'control/epochs/epoch_fetcher_test.cc', 'control/epochs/epoch_log_test.cc', 'control/epochs/voting_test.cc',
  'control/epochs/founding_test.cc', 'control/recovery/fence_requests_test.cc',
  'control/members/cluster_clock_test.cc', 'control/members/gossip_keys_test.cc',
  'control/members/known_names_test.cc',
  'control/members/moved_test.cc', 'control/members/unheard_nodes_test.cc',
  'control/orders/deletion_support_test.cc', 'control/orders/joining_test.cc',
  'control/orders/linearizable_support_test.cc', 'control/orders/node_facts_test.cc',
  'control/orders/orders_test.cc', 'control/orders/staging_test.cc',
  'control/orders/redis_support_test.cc',
  'control/recovery/life_marks_test.cc', 'control/recovery/restored_test.cc',
  'feed/changed_records_test.cc', 'feed/note_logs_test.cc',
  'native/native_protocol_test.cc', 'rest/queries_test.cc',
  'peers/paces_test.cc', 'peers/shard_calls_test.cc',
  'peers/packing_transport_test.cc', 'peers/peer_links_test.cc', 'peers/site_link_test.cc',
  'process/descriptor_watch_test.cc', 'process/recover_as_test.cc', 'process/signals_test.cc',
  'process/disk_watch_test.cc', 'process/node_sizes_test.cc',
  'service/activity_test.cc', 'service/forwards_test.cc', 'service/local_client_test.cc',
  'service/quorum_map_test.cc', 'service/range_removal_test.cc', 'service/register_removal_test.cc', 'service/admission_test.cc',
  'service/session_step_test.cc',
  'shard/shard_changes_test.cc', 'shard/shard_handoff_test.cc', 'shard/shard_lifecycle_test.cc',
  'shard/shard_parking_test.cc', 'shard/shard_test.cc', 'shard/shutdown_marker_test.cc',
  'shard/quorum_reads_test.cc', 'shard/shard_eviction_test.cc', 'shard/sizes_test.cc',
  'shard/shard_sites_test.cc', 'shard/snapshots_test.cc', 'shard/waiting_requests_test.cc',
  'shard/copies/purge_schedule_test.cc', 'shard/missed_changes_test.cc',
  'shard/copies/copy_change_test.cc', 'shard/copies/copy_purges_test.cc', 'shard/copies/durable_gate_test.cc',
  'shard/copies/fallback_copies_test.cc', 'shard/copies/held_copies_test.cc',
  'shard/copies/local_copies_test.cc', 'shard/copies/merging_copies_test.cc',
  'shard/copies/vote_pauses_test.cc', 'shard/copies/living_page_test.cc', 'shard/shard_ranges_test.cc',
  'shard/shard_bounds_test.cc', 'shard/shard_queries_test.cc', 'shard/erased_stretches_test.cc',
  'shard/shard_shares_test.cc', 'service/fair_shares_test.cc', 'service/rate_limits_test.cc',
  'service/retry_rules_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, node, packing, rest_formats, sim_env, storage_fakes])
test('unit node', unit_node, suite: 'unit')

# This test has threads, for the thread sanitizer.
test('unit node threads', executable('unit_node_threads', 'process/shard_thread_test.cc', 'process/log_file_test.cc',
  'process/loop_check_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, node, sim_env, storage_fakes]), suite: ['unit', 'tsan'])

foreach bug : ['early fence', 'kept actor', 'unfenced replica', 'early delete']
  plants += [['unit node', bug, unit_node, '--source-file=*/copy_change_test.cc']]
endforeach
foreach bug : ['index weak get', 'index one owner', 'index unsure copy', 'index old release',
               'index without greeting', 'index copy without votes']
  plants += [['unit node', bug, unit_node, '--source-file=*/shard_queries_test.cc']]
endforeach
foreach bug : ['half deletes stay', 'dead records ignored', 'dead records agree', 'empty read ends delete']
  plants += [['unit node', bug, unit_node, '--source-file=*/shard_ranges_test.cc']]
endforeach
foreach bug : ['slices without replay', 'outdated slices', 'refill before checkpoint']
  plants += [['unit node', bug, unit_node, '--source-file=*/slice_book_test.cc,*/held_copies_test.cc']]
endforeach
plants += [['unit node', 'snapshot trusts page versions', unit_node, '--source-file=*/snapshots_test.cc']]
foreach bug, file : {'autopilot follows bursts': 'request_rates', 'goodbyes are forgotten': 'absences'}
  plants += [['unit node', bug, unit_node, '--source-file=*/' + file + '_test.cc']]
endforeach
