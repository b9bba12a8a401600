# MadKV: every command of the project, by module. `just` lists the common ones, `just tree` all.
#
# A recipe only names its parameters; what it does is in tools/, so that it can be read, checked
# and tested without just. Parameters reach the scripts as "$@" (positional-arguments), never by
# pasting them into a shell line.

set positional-arguments

# project 1 of the course: one server in memory
[group('7 modules')]
mod p1 'tools/just/p1.just'
# project 2 of the course: durable partitions behind one manager
[group('7 modules')]
mod p2 'tools/just/p2.just'
# project 3 of the course: replicated partitions and managers
[group('7 modules')]
mod p3 'tools/just/p3.just'
# a cluster on several machines, over ssh
[group('7 modules')]
mod cluster 'tools/just/cluster.just'
# what the course's scripts call beside the projects
[group('7 modules')]
mod utils 'tools/just/utils.just'

[private]
default:
    @{{ quote(just_executable()) }} --justfile {{ quote(justfile()) }} --list --unsorted | tools/just/overview

# kill a leader under load, and check every write
[group('1 first steps'), no-exit-message]
demo *args:
    @tools/build programs
    @exec tools/faults/demo "$@"

# start a local cluster, or its stopped nodes; `just up 3 2 3` gives the numbers of managers, partitions and replicas, and resizes it; `--engine NAME` adds an engine for Redis
[group('1 first steps'), no-exit-message]
up managers='' partitions='' rf='' *rest:
    @tools/build programs
    @exec tools/cluster up "$@"

# print the local cluster's addresses for your programs: eval "$(just env)"
[group('1 first steps'), no-exit-message]
env:
    @exec tools/cluster env

# call the local cluster: `just client get k`, calls in a pipe, or alone a shell
[group('1 first steps'), no-exit-message]
client *args:
    @exec tools/cluster client "$@"

# show the local cluster's state; exits 0 healthy, 5 not
[group('1 first steps'), no-exit-message]
status:
    @exec tools/cluster status

# watch the local cluster on a full screen; it takes the flags of madkv-monitor
[group('1 first steps'), no-exit-message]
monitor *args:
    @exec tools/cluster monitor "$@"

# kill a node (`just crash s0.1`) or a group's leader (s0); `just up` starts it again
[group('1 first steps'), no-exit-message]
crash node='' *rest:
    @exec tools/cluster crash "$@"

# back up, restore or repair the local cluster; `just admin --help` lists the commands
[group('1 first steps'), no-exit-message]
admin *args:
    @exec tools/cluster admin "$@"

# show what a stopped node's directory holds, and check every checksum in it
[group('1 first steps'), no-exit-message]
inspect dir *args:
    @tools/build programs
    @exec .build/rel/tools/inspect/madkv-inspect "$@"

# stop the local cluster and keep its data (`just down --wipe`: remove it too)
[group('1 first steps'), no-exit-message]
down *args:
    @exec tools/cluster down "$@"

# stop the local cluster and remove its data; the next one gets the same addresses
[group('1 first steps'), no-exit-message]
wipe:
    @exec tools/cluster down --wipe

# install what is missing to build and test (silent if nothing is)
[group('2 build'), no-exit-message]
deps:
    @exec tools/deps test

# build what has changed, in .build/: rel (release), programs (rel without the tests), debug, asan, tsan or clang
[group('2 build'), no-exit-message]
build kind='rel' *rest:
    @exec tools/build "$@"

# remove the build directories (never data)
[group('2 build'), no-exit-message]
clean:
    @exec tools/build --clean

# list all recipes, also those of the modules
[group('2 build')]
tree:
    @{{ quote(just_executable()) }} --justfile {{ quote(justfile()) }} --list --list-submodules

# check a change in three minutes: style, linters, unit tests, seeds, a few clusters
[group('3 test'), no-exit-message]
check *args:
    @exec tests/check "$@"

# build and run the unit tests whose name, suite, case, file or program holds NAME
[group('3 test'), no-exit-message]
unit name='' *rest:
    @exec tests/unit/run "$@"

# run the tests that CI runs, or those that pytest's arguments select (`-k expiry`)
[group('3 test'), no-exit-message]
test *args:
    @exec tests/run "$@"

# simulate 1,200 runs with random faults; `just sim SEED` prints one, or with --html FILE draws it
[group('3 test'), no-exit-message]
sim *args:
    @tools/build rel
    @exec tests/sim/run "$@"

# break a cluster under load by a plan: leader, followers, rolling, pause, partition, oneway, managers, unmanaged, storm, or all
[group('3 test'), no-exit-message]
chaos plan='' rf='3' *rest:
    @tools/build rel
    @exec tools/faults/chaos "$@"

# kill, wipe, resize and restore at random under load, then check all answers
[group('3 test'), no-exit-message]
torment seconds='600' rf='3' *args:
    @tools/build rel
    @exec tools/torment "$@"

# run all three tiers of tests, with mutants, older releases and full sizes; `--part NAME` (tests/budget.txt) or `--only STAGE` runs a part
[group('4 test for longer'), no-exit-message]
test-nightly *args:
    @exec tests/run --nightly "$@"

# simulate runs of a cluster from a fresh seed on, on all cores: a number of them (50,000), or for minutes (`30m`)
[group('4 test for longer'), no-exit-message]
sim-nightly *args:
    @tools/build rel
    @exec tests/sim/run --nightly "$@"

# shrink a failing SEED of the simulator to the fewest faults and features that still fail the same check
[group('4 test for longer'), no-exit-message]
sim-shrink *args:
    @tools/build rel
    @exec tests/sim/shrink "$@"

# run ten minutes of torment, and kill all nodes at once 300 times, at rf 3 and at rf 5
[group('4 test for longer'), no-exit-message]
torment-nightly *args:
    @tools/build rel
    @exec tools/torment nightly "$@"

# change clusters on hosts in network namespaces by `cluster::apply`, under load: resize, replace, upgrade, kill it at each step (needs root)
[group('4 test for longer'), no-exit-message]
test-apply *args:
    @tools/build rel
    @exec tests/cluster/run --long "$@"

# follow the Compose steps of tools/docs/containers.md under this machine's Docker, each so many times; skipped without a Docker
[group('4 test for longer'), no-exit-message]
test-compose times="2":
    @exec tests/cluster/containers/under-docker "$@"

# put one fault at a time into the protocol's code: a test must notice each
[group('4 test for longer'), no-exit-message]
mutants *args:
    @exec tests/mutants/run "$@"

# show how much of the code the unit tests and the simulator run, and each line of smr/ that they do not
[group('4 test for longer'), no-exit-message]
coverage *args:
    @exec tests/coverage "$@"

# measure 1, 10 and 100 clients at replication factors (rf) 1 and 3 in about a minute, beside the machine's own limits
[group('5 measure'), no-exit-message]
bench-quick *args:
    @tools/build rel
    @exec tools/bench/publish --print quick "$@"

# measure rf 1, 3 and 5, workloads A, C and W, 1 to 100 clients, as markdown: rates, flushes, processor time
[group('5 measure'), no-exit-message]
bench-table seconds='5' runs='3' *rest:
    @tools/build rel
    @exec tools/bench/publish --print table "$@"

# measure the four protocols in turn, as markdown: writes, reads, latencies, bytes sent, more replicas
[group('5 measure'), no-exit-message]
bench-protocols seconds='5' runs='3' *rest:
    @tools/build rel
    @exec tools/bench/publish --print protocols "$@"

# measure transfers between two accounts, over two partitions and within one, beside plain writes
[group('5 measure'), no-exit-message]
bench-transfers seconds='1' runs='3' *rest:
    @tools/build rel
    @exec tools/bench/publish --print transfers "$@"

# measure calls while a link between two machines is cut or full, with each protocol
[group('5 measure'), no-exit-message]
bench-links *rest:
    @tools/build rel
    @exec tools/bench/measure links "$@"

# measure MadKV beside etcd, ZooKeeper, NATS, Redis and a server over Debian's Raft library, as markdown (installs them)
[group('5 measure'), no-exit-message]
bench-rivals seconds='2' runs='1' stores='' *rest:
    @exec tools/rivals/run "$@"

# compare two builds side by side: git revisions (built first) or build directories
[group('5 measure'), no-exit-message]
bench-regress a='' b='' rounds='5' seconds='2' *rest:
    @tools/build rel
    @exec tools/bench/measure regress "$@"

# count what applications cost on two builds [A] [B], by default the last release and this tree; --only NAME, --large
[group('5 measure'), no-exit-message]
costs *args:
    @tools/deps costs
    @tools/build programs
    @exec tools/costs/run "$@"

# measure restarts, catching up, how much a checkpoint slows writes, and disk use
[group('5 measure'), no-exit-message]
bench-recovery records='10000,1000000' *args:
    @tools/build rel
    @exec tools/bench/recovery "$@"

# measure how long clients wait when a leader is killed, stopped, cut off or slow, and whether healthy leaders are replaced
[group('5 measure'), no-exit-message]
bench-failover lives='30' case='' protocol='' rf='' *rest:
    @tools/build rel
    @exec tools/bench/failover "$@"

# measure what 10,000 idle watchers cost, and what watchers of a hot key or of all keys cost other clients
[group('5 measure'), no-exit-message]
bench-watchers seconds='2' runs='5' *rest:
    @tools/build rel
    @exec tools/bench/watchers "$@"

# measure what a backup that follows the cluster costs writers, and how fast a restore replays its log
[group('5 measure'), no-exit-message]
bench-moments seconds='6' runs='5' *rest:
    @tools/build rel
    @exec tools/bench/moments "$@"

# plot useful work against crowds of clients, beside etcd, into the manual (20 minutes; --trial: a short run into .build)
[group('5 measure'), no-exit-message]
bench-overload *args:
    @tools/build rel
    @exec tools/bench/publish "$@" overload

# measure the servers' own memory under the legal calls that cost most
[group('5 measure'), no-exit-message]
bench-memory values='256' scene='all' *rest:
    @tools/build rel
    @exec tools/bench/memory "$@"

# measure gets, scans, puts and a backup of a server whose data are four times its memory; `large`: time the long operations of 20 GB
[group('5 measure'), no-exit-message]
bench-cold records='1600000' *rest:
    @tools/build rel
    @exec tools/bench/cold "$@"

# measure how long it takes to grow from two partitions to four under load, and what that costs the clients
[group('5 measure'), no-exit-message]
bench-resize records='1000000' rf='3' rate_mb='0' *rest:
    @tools/build rel
    @exec tools/bench/resize "$@"

# show where the time goes: perf's report, folded stacks, time per stage; in .build/profile/
[group('5 measure'), no-exit-message]
profile wload='a' nclis='10' rf='3' *rest:
    @tools/build rel
    @exec tools/bench/measure profile "$@"

# write a short lesson in the browser for each protocol, and an index page, into FOLDER
[group('6 pages'), no-exit-message]
sim-scenes folder='.build/scenes':
    @tools/build rel
    @exec tests/sim/viewer/scenes "$@"

# write the reference of Python, C and all flags as HTML, and renew the manual's tables of metrics and limits
[group('6 pages'), no-exit-message]
reference *args:
    @tools/deps reference
    @tools/build rel
    @exec tools/docs/reference "$@"

# take the picture of the simulator's page that smr/README.md shows
[group('6 pages'), no-exit-message]
sim-picture:
    @tools/build rel
    @exec tests/sim/viewer/picture

# take the picture of the monitor's screen that README.md shows
[group('6 pages'), no-exit-message]
monitor-picture *args:
    @tools/build rel
    @exec tools/monitor/screenshot "$@"

# measure all rates of the pages, and write them into the pages and their plots (installs other stores; --print PART only prints)
[group('6 pages'), no-exit-message]
bench-pages *args:
    @tools/build rel
    @exec tools/bench/publish "$@"
