# p3: the replicated, partitioned store.

import 'common.just'

project := 'p3'

[private]
default:
    @{{ quote(just_executable()) }} --justfile {{ quote(justfile()) }} --list p3 | ./overview p3

# run one manager replica in the foreground
[no-exit-message]
manager rep_id='0' man_port='3666' p2p_port='3606' peers='127.0.0.1:3607,127.0.0.1:3608' server_rf='3' servers='127.0.0.1:3777,127.0.0.1:3778,127.0.0.1:3779,127.0.0.1:3780,127.0.0.1:3781,127.0.0.1:3782' backer_path=('./backer.m.' + rep_id) *args:
    @cd {{ root }} && exec tools/course/launch p3::manager "$@"

# run one server replica in the foreground
[no-exit-message]
server part_id='0' rep_id='0' managers='127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668' api_port='3777' p2p_port='3707' peers='127.0.0.1:3708,127.0.0.1:3709' backer_path=('./backer.s' + part_id + '.' + rep_id) *args:
    @cd {{ root }} && exec tools/course/launch p3::server "$@"

# run a client: calls on stdin, answers on stdout
[no-exit-message]
client managers='127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668' *args:
    @cd {{ root }} && exec tools/course/launch p3::client "$@"

# run the component named by `node` (m.1, s0.2, ...) with storage under <backer_prefix>.<node>/
[no-exit-message]
service node='s0.0' managers='127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668' manager_p2ps='127.0.0.1:3606,127.0.0.1:3607,127.0.0.1:3608' server_rf='3' servers='127.0.0.1:3777,127.0.0.1:3778,127.0.0.1:3779,127.0.0.1:3780,127.0.0.1:3781,127.0.0.1:3782' server_p2ps='127.0.0.1:3707,127.0.0.1:3708,127.0.0.1:3709,127.0.0.1:3710,127.0.0.1:3711,127.0.0.1:3712' backer_prefix='./backer' *args:
    @cd {{ root }} && exec tools/course/launch p3::service "$@"

# fuzz the running service: 5 clients, 5,000 calls each, the same 5 keys; exits 0 on PASSED only
[no-exit-message]
fuzz server_rf='5' crashing='no' managers='127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/fuzz p3 "$@"

# benchmark the running service with YCSB: 1,000 records, then 10,000 calls a client, workload a to f
[no-exit-message]
bench nclis='' wload='' server_rf='3' managers='127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/benchmark p3 "$@"

# demonstration 1: a follower dies in each of two partitions, and no client notices
[no-exit-message]
demo1 *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/demos 1 "$@"

# demonstration 2: a partition's leader dies under load; a follower takes over
[no-exit-message]
demo2 *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/demos 2 "$@"

# demonstration 3: the leading manager dies while new clients join
[no-exit-message]
demo3 *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/demos 3 "$@"

# demonstration 4: more replicas die than a partition can lose: calls wait, and get right answers once the replicas are back
[no-exit-message]
demo4 *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/demos 4 "$@"

alias test1 := demo1
alias test2 := demo2
alias test3 := demo3
alias test4 := demo4

# run a demonstration by its number
[no-exit-message]
testcase num='' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/demos "$@"
