# MadKV: every command of the project, by module. `just` lists, `just tree` shows modules too.
#
# A recipe only names its parameters; what it does is in tools/, so that it can be read, checked
# and tested without just. Parameters reach the scripts as "$@" (positional-arguments), never by
# pasting them into a shell line.

set positional-arguments

# project 1 of the course: one server in memory
mod p1 'tools/just/p1.just'
# project 2 of the course: durable partitions behind one manager
mod p2 'tools/just/p2.just'
# project 3 of the course: replicated partitions and managers
mod p3 'tools/just/p3.just'
# a cluster on several machines, over ssh
mod cluster 'tools/just/cluster.just'
# what the course's scripts call beside the projects
mod utils 'tools/just/utils.just'

[private]
default:
    @{{ quote(just_executable()) }} --justfile {{ quote(justfile()) }} --list

# list the recipes of all modules
tree:
    @{{ quote(just_executable()) }} --justfile {{ quote(justfile()) }} --list --list-submodules

# install what is missing to build and test (silent if nothing is)
[no-exit-message]
deps:
    @exec tools/deps test

# build what has changed, in .build/: rel (release), debug, asan, tsan or clang
[no-exit-message]
build kind='rel' *rest:
    @exec tools/build "$@"

# run all tests
[no-exit-message]
test *args:
    @exec tests/run "$@"

# simulate a thousand runs of a cluster with random faults, or one by its SEED [--protocol P] [--fault KIND], with a transcript
[no-exit-message]
sim *args:
    @tools/build rel
    @exec tests/sim/run "$@"

# simulate 50,000 runs of a cluster with random faults, on all cores
[no-exit-message]
sim-nightly:
    @tools/build rel
    @exec tests/sim/run --nightly

# put one fault at a time into the protocol's code: a test must notice each
[no-exit-message]
mutants *args:
    @exec tests/mutants/run "$@"

# show how much of the code the unit tests and the simulator run, and each line of smr/ that they do not
[no-exit-message]
coverage *args:
    @exec tools/coverage "$@"

# kill a leader under load, and check every write
[no-exit-message]
demo *args:
    @tools/build rel
    @exec tools/demo "$@"

# break a cluster under load by a plan: leader, followers, rolling, pause, partition, oneway, managers, unmanaged, storm, or all
[no-exit-message]
chaos plan='' rf='3' *rest:
    @tools/build rel
    @exec tools/chaos "$@"

# measure 1, 10 and 100 clients at replication factors (rf) 1 and 3 in about a minute, beside the machine's own limits
[no-exit-message]
bench-quick *args:
    @tools/build rel
    @exec tools/measure quick "$@"

# measure rf 1, 3 and 5, workloads A, C and W, 1 to 100 clients, as a markdown table
[no-exit-message]
bench-table seconds='5' runs='3' *rest:
    @tools/build rel
    @exec tools/measure table "$@"

# measure MultiPaxos, chains and Raft in turn, as markdown: writes, reads, latencies, bytes sent, more replicas
[no-exit-message]
bench-protocols seconds='5' runs='3' *rest:
    @tools/build rel
    @exec tools/measure protocols "$@"

# measure transfers between two accounts, over two partitions and within one, beside plain writes
[no-exit-message]
bench-transfers seconds='1' runs='3' *rest:
    @tools/build rel
    @exec tools/measure transfers "$@"

# measure MadKV beside etcd, ZooKeeper, NATS, Redis and a server over Debian's Raft library, as markdown (installs them)
[no-exit-message]
bench-rivals seconds='2' runs='1' stores='' *rest:
    @exec tools/rivals/run "$@"

# compare two builds side by side: git revisions (built first) or build directories
[no-exit-message]
bench-regress a='' b='' rounds='5' seconds='2' *rest:
    @tools/build rel
    @exec tools/measure regress "$@"

# show where the time goes: perf's report, folded stacks, time per stage; in .build/profile/
[no-exit-message]
profile wload='a' nclis='10' rf='3' *rest:
    @tools/build rel
    @exec tools/measure profile "$@"

# kill, stop, restart and wipe nodes at random under load, then check all answers; --seed N repeats a run
[no-exit-message]
torment seconds='600' rf='3' *args:
    @tools/build rel
    @exec tools/torment "$@"

# run ten minutes of torment, and kill all nodes at once 300 times, at rf 3 and at rf 5
[no-exit-message]
torment-nightly *args:
    @tools/build rel
    @exec tools/torment nightly "$@"

# measure restarts, catching up, how much a checkpoint slows writes, and disk use
[no-exit-message]
bench-recovery records='10000,1000000' *args:
    @tools/build rel
    @exec tools/recovery "$@"

# measure how long clients wait when a leader is killed, stopped or cut off, and whether leaders that live are replaced
[no-exit-message]
bench-failover lives='30' case='' protocol='' rf='' *rest:
    @tools/build rel
    @exec tools/failover "$@"

# measure what 10,000 idle watchers cost, and what watchers of a hot key or of all keys cost other clients
[no-exit-message]
bench-watchers seconds='2' runs='5' *rest:
    @tools/build rel
    @exec tools/watchers "$@"

# measure how long it takes to grow from two partitions to four under load, and what that costs the clients
[no-exit-message]
bench-resize records='1000000' rf='3' rate_mb='0' *rest:
    @tools/build rel
    @exec tools/resize "$@"

# remove the build directories (never data)
[no-exit-message]
clean:
    @exec tools/build --clean

# start a local cluster in the background, or those of its nodes that do not run (by default 3 managers and 2 partitions of 3 replicas)
[no-exit-message]
up managers='' partitions='' rf='' *rest:
    @tools/build rel
    @exec tools/cluster up "$@"

# call the local cluster: a shell on a terminal, calls on stdin in a pipe, or one call (`just client get k`)
[no-exit-message]
client *args:
    @exec tools/cluster client "$@"

# kill a node of the local cluster (s0.1), or the leader of a group (s0), by SIGKILL; `just up` starts it again
[no-exit-message]
crash node='' *rest:
    @exec tools/cluster crash "$@"

# show the local cluster's state; exits 0 healthy, 5 not
[no-exit-message]
status:
    @exec tools/cluster status

# watch the local cluster on a full screen; `?` there explains the keys (flags of madkv-monitor: --stat, --events, ...)
[no-exit-message]
monitor *args:
    @exec tools/cluster monitor "$@"

# back up, restore or repair the local cluster (commands of madkv-admin: backup DIR, restore DIR, ...; `just admin --help`)
[no-exit-message]
admin *args:
    @exec tools/cluster admin "$@"

# show what the directory of a stopped server or manager holds, and check every checksum in it
[no-exit-message]
inspect dir *args:
    @tools/build rel
    @exec .build/rel/tools/inspect/madkv-inspect "$@"

# stop the local cluster and keep its data (`just down --wipe`: remove it too)
[no-exit-message]
down *args:
    @exec tools/cluster down "$@"

# stop the local cluster and remove its data and ports
[no-exit-message]
wipe:
    @exec tools/cluster down --wipe
