# What several unit tests and the fuzzer share.
support_sources = files('access.c', 'capture.c', 'decoders.c', 'moves.c', 'notes.c', 'plans.c', 'print.c', 'random.c', 'restores.c', 'seeds.c', 'shapes.c')
support_lib = static_library('support', support_sources, include_directories: root_inc,
                             dependencies: [smr_dep, redis_dep])
support_dep = declare_dependency(link_with: support_lib, dependencies: [smr_dep, redis_dep])

# Check, and the main() that runs the tests of a program (test.h).
test_main_lib = static_library('test-main', 'test.c', include_directories: root_inc, dependencies: check_dep)
check_dep = declare_dependency(link_with: test_main_lib, dependencies: check_dep)
