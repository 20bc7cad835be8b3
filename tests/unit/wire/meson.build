wire_samples_sources = files('golden.cc', 'reencode.cc', 'samples.cc')
test('unit wire', executable('unit_wire',
  'bounds_test.cc', 'change_bounds_test.cc', 'error_texts_test.cc', 'feed_cursor_test.cc', 'frame_test.cc', 'golden_test.cc',
  'hostile_test.cc', 'mistakes_test.cc', 'protocol_doc_test.cc',
  'round_trip_test.cc', 'frame_builder_test.cc', 'tree_bounds_test.cc', 'views_test.cc', wire_samples_sources,
  cpp_args: [
    '-DCOTERIE_WIRE_GOLDEN="' + meson.current_source_dir() / 'golden' + '"',
    '-DCOTERIE_PROTOCOL_DOCUMENT="' + meson.project_source_root() / 'docs/reference/protocol.md' + '"'],
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, wire, wire_schema]))

# Run this by hand after an intended change of the format.
executable('write_wire_samples', 'write_wire_samples.cc', wire_samples_sources,
  implicit_include_directories: false, build_by_default: false, dependencies: [wire, wire_schema])
