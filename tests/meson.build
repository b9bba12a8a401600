# Cases of unit tests run once, and compile in half the time without optimization. The product's libraries keep theirs.
check_dep = declare_dependency(dependencies: check_dep, compile_args: '-O0')
# ThreadSanitizer finds nothing in a program without threads, so its build has none of those tests.
only_threads = get_option('b_sanitize') == 'thread'
# Exhaustive searches and tests of scripts find the same in every build, so only this one runs them.
is_plain_release = (get_option('buildtype') == 'release' and get_option('b_sanitize') == 'none' and
                    not meson.is_cross_build())

subdir('unit')
subdir('shim')
if not only_threads
  subdir('sim')
  subdir('fuzz')
endif
