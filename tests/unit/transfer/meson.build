test('unit transfer', executable('unit_transfer',
  'anti_entropy/anti_entropy_schedule_test.cc', 'anti_entropy/anti_entropy_test.cc', 'hinted_handoff/handoff_records_test.cc',
  'hinted_handoff/handoff_test.cc', 'hinted_handoff/hint_book_test.cc', 'hinted_handoff/hint_format_test.cc', 'purge/purge_round_test.cc',
  'hinted_handoff/record_hints_test.cc', 'anti_entropy/refill_test.cc', 'anti_entropy/repair_world.cc', 'scrub/scrub_state_test.cc',
  'scrub/scrub_test.cc', 'anti_entropy/short_hashes_test.cc', 'stream/stream_test.cc', 'throttle_test.cc',
  implicit_include_directories: false, override_options: unit_options, dependencies: [unit_main, node]), suite: 'unit')
