# What several unit tests and the fuzzer share.
support_sources = files('capture.c', 'decoders.c', 'moves.c', 'plans.c', 'random.c', 'seeds.c', 'shapes.c')
support_lib = static_library('support', support_sources, include_directories: root_inc,
                             dependencies: [smr_dep, redis_dep])
support_dep = declare_dependency(link_with: support_lib, dependencies: [smr_dep, redis_dep])
