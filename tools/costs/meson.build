# tools/costs/run preloads this into the processes that it counts. See madkv_flushes for the other conditions.
if dependency('valgrind', required: false).found() and get_option('b_sanitize') == 'none' and cc.sizeof('long') == 8
  shared_module('madkv_slow_clock', 'slow_clock.c')
endif
