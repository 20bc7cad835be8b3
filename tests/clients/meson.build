# Tests of the Redis protocol against other people's programs.
hiredis_client = executable('hiredis_client', 'hiredis_client.cc', dependencies: hiredis)
process_tests += [
  ['redis clients', files('real_clients_test.py'), {'needs': hiredis_client}],
  ['failover', files('failover_test.py'), {'sanitize': false}],
  ['sentinel', files('sentinel_test.py'), {}],
  ['redis comparison', files('comparison_test.py'), {'timeout': 1800}],
  ['redis through a cut', files('cut_test.py'), {'sanitize': false}],
  ['redis programs', files('programs_test.py'), {'sanitize': false}],
]
