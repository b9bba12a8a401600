unit_redis = executable('unit-redis', files('batch_test.c', 'gather_test.c', 'glob_test.c', 'holds_test.c', 'key_lines_test.c',
  'news_test.c', 'limits_test.c', 'refusals_test.c', 'resp_test.c', 'stage.c', 'execution_test.c'),
  dependencies: [redis_dep, server_dep, actors_dep, support_dep, check_dep])
test('unit-redis', unit_redis, timeout: 120)
