unit_coordinator = executable('unit_coordinator',
  'apply_test.cc', 'change_test.cc', 'cluster.cc', 'get_test.cc', 'merging_test.cc', 'parts_test.cc',
  'precheck_test.cc', 'purge_test.cc', 'put_test.cc', 'random_test.cc', 'retry_test.cc', 'scan_test.cc',
  'session_test.cc', 'stand_in_test.cc', 'session_get_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, base, wire, ring, redis_formats, storage, coordinator, replica])
test('unit coordinator', unit_coordinator)

foreach bug : ['w plus pending', 'carried votes']
  plants += [['unit coordinator', bug, unit_coordinator, '--source-file=*/change_test.cc']]
endforeach
foreach bug : ['change reads one', 'retry runs again']
  plants += [['unit coordinator', bug, unit_coordinator, '--source-file=*/merging_test.cc']]
endforeach
foreach bug : ['write ignores floor', 'page stays on a minority']
  plants += [['unit coordinator', bug, unit_coordinator, '--source-file=*/session_test.cc']]
endforeach
