unit_transfer = executable('unit_transfer',
  'throttle_test.cc',
  'anti_entropy/anti_entropy_schedule_test.cc', 'anti_entropy/anti_entropy_test.cc',
  'anti_entropy/refill_test.cc', 'anti_entropy/repair_world.cc',
  'anti_entropy/catch_up_test.cc', 'anti_entropy/short_hashes_test.cc',
  'anti_entropy/unchecked_copies_test.cc',
  'hinted_handoff/handoff_records_test.cc', 'hinted_handoff/handoff_test.cc',
  'hinted_handoff/hint_book_test.cc', 'hinted_handoff/hint_format_test.cc',
  'hinted_handoff/record_hints_test.cc',
  'purge/purge_round_test.cc', 'purge/purge_test.cc',
  'scrub/scrub_state_test.cc', 'scrub/scrub_test.cc',
  'stream/further_sources_test.cc', 'stream/stream_test.cc',
  implicit_include_directories: false, override_options: unit_options, dependencies: [unit_main, node, storage_fakes])
test('unit transfer', unit_transfer, suite: 'unit')
plants += [['unit transfer', 'skip filled leaves', unit_transfer,
            ['--abort-after=1', '--source-file=*/further_sources_test.cc']]]
