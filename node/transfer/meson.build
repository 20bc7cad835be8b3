transfer_lib = static_library('coterie_transfer',
  'anti_entropy/anti_entropy.cc', 'anti_entropy/anti_entropy_command.cc', 'anti_entropy/comparison.cc', 'anti_entropy/comparison_answers.cc',
  'anti_entropy/damaged_records.cc', 'hinted_handoff/handoff.cc', 'hinted_handoff/handoff_records.cc', 'hinted_handoff/handoff_replay.cc', 'hinted_handoff/handoff_stream.cc',
  'hinted_handoff/hint_book.cc', 'hinted_handoff/hint_counts.cc', 'hinted_handoff/hint_format.cc', 'purge/purge.cc', 'purge/purge_round.cc', 'anti_entropy/range_contents.cc',
  'hinted_handoff/record_hints.cc', 'anti_entropy/record_repair.cc', 'hinted_handoff/repair_marks.cc', 'anti_entropy/repair_round.cc', 'scrub/scrub.cc',
  'scrub/scrub_state.cc', 'stream/stream.cc', 'stream/stream_pace.cc', 'stream/stream_source.cc', 'stream/stream_state.cc',
  'stream/stream_status.cc', 'throttle.cc', 'anti_entropy/verified.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, env, ring, storage, replica])
transfer = declare_dependency(link_with: transfer_lib, include_directories: root,
  dependencies: [base, wire, env, ring, storage, replica])
