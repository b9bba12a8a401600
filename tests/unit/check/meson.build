# Tests of the linearizability checker in tools/check.

check_test_exe = executable(
  'check_test',
  'build.c',
  'explain_test.c',
  'file_test.c',
  'generate.c',
  'memo_test.c',
  'naive.c',
  'random_test.c',
  'scan_test.c',
  'verdict_test.c',
  include_directories: root_inc,
  dependencies: [madkv_check_dep, check_dep],
)

test('check', check_test_exe, timeout: 300)
test('check_program', find_program('program_test.sh'), args: [madkv_check_exe])
