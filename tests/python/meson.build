# Tests of the Python package.
foreach name : ['calls', 'connections', 'faults', 'guides', 'install', 'limits', 'proxies', 'queries',
                'rewrite', 'scripted', 'sessions']
  process_tests += [['python ' + name, files(name + '_test.py'), {'sanitize': false}]]
endforeach
