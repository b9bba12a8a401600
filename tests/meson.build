# Cases of unit tests run once, and compile in half the time with less optimization. The product's libraries keep theirs.
if get_option('optimization') in ['2', '3']
  check_dep = declare_dependency(dependencies: check_dep, compile_args: '-O1')
endif
# ThreadSanitizer finds nothing in a program without threads, so its build has none of those tests.
only_threads = get_option('b_sanitize') == 'thread'

subdir('unit')
subdir('shim')
if not only_threads
  subdir('sim')
  subdir('fuzz')
endif
