# Tests of the HTTP port with real processes.
foreach name, options : {
  'api': {'suites': ['asan', 'tsan']},
  'access': {'suites': 'asan'},
  'conditions': {'suites': 'asan'},
  'faults': {'suites': 'asan'},
  'merging': {},
  'prechecks': {'suites': 'asan'},
  'queries': {},
  'typescript': {'sanitize': false},
  'upgrade': {},
  'value_limit': {},
}
  process_tests += [['http ' + name, files(name + '_test.py'), options]]
endforeach
