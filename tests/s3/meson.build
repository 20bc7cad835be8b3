# Tests of the S3 port with real processes.
foreach name, suites : {
  'first_start': ['asan', 'tsan'],
  'public_certificate': 'asan',
  'memory': [], 'console_urls': 'asan',
  'access': 'asan', 'clients': [], 'disks': [], 'edges': [], 'guards': 'asan', 'operations': ['asan', 'tsan'], 'restore': [],
  'readiness': 'asan', 'policies': 'asan', 'versions': 'asan', 'web': 'asan',
}
  process_tests += [['s3 ' + name, files(name + '_test.py'), {'suites': suites, 'needs': [wrong_clock, bad_syncs]}]]
endforeach
