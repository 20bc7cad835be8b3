process_tests += [['manual', files('manual_test.py'), {'sanitize': false}]]
