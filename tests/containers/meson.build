foreach name : ['image', 'chart']
  process_tests += [[name, files(name + '_test.py'), {'sanitize': false}]]
endforeach
process_tests += [['entry_point', files('entry_point_test.py'), {}]]
