process_tests += [['console', files('console_test.py'), {}]]
