process_tests += [['console', files('console_test.py'), {}],
                  ['console files', files('files_test.py'), {}],
                  ['console records', files('records_test.py'), {}]]
