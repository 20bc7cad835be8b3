# Programs with planted bugs share the object files of this library.
change_tests = static_library('coterie_change_tests', 'change_test.cc', 'cluster.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, base, wire, ring, storage, coordinator, replica])
unit_coordinator = executable('unit_coordinator',
  'admission_test.cc', 'apply_test.cc', 'get_test.cc', 'parts_test.cc', 'purge_test.cc', 'put_test.cc',
  'random_test.cc', 'retry_test.cc', 'scan_test.cc', 'stand_in_test.cc',
  objects: change_tests.extract_all_objects(recursive: false),
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, base, wire, ring, storage, coordinator, replica])
test('unit coordinator', unit_coordinator)

# Planted bugs in requests while owners change. The file with the bug is linked before the library,
# so it replaces the library's version.
foreach plant : [
  ['w plus pending', '../../../node/coordinator/writes/puts.cc'],
  ['carried votes', '../../../node/coordinator/writes/puts.cc'],
]
  name = plant[0].underscorify()
  test('unit coordinator sees ' + plant[0], executable('unit_coordinator_' + name,
    files(plant[1]), link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(),
    objects: change_tests.extract_all_objects(recursive: false),
    implicit_include_directories: false, override_options: unit_options,
    dependencies: [unit_main, base, wire, ring, storage, coordinator, replica]),
    suite: 'planted', should_fail: true)
endforeach
