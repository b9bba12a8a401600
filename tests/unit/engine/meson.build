unit_engine = executable('unit-engine',
  files('output_test.c', 'pairs_test.c', 'role_test.c', 'store.c', 'streams_test.c', 'vacancy_test.c', 'world.c'),
  include_directories: root_inc, dependencies: [engine_dep, server_dep, check_dep])
test('unit-engine', unit_engine, timeout: 300)
