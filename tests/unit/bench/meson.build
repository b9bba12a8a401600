unit_bench = executable('unit-bench', files(
  'generator_test.c', 'keys_test.c', 'pipe_test.c', 'property_test.c', 'result_test.c',
  'workload_test.c',
), include_directories: root_inc, dependencies: [bench_dep, support_dep, check_dep])
test('unit-bench', unit_bench, timeout: 300)
