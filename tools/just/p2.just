# p2: the store in durable partitions behind one manager, without replicas.

import 'common.just'

project := 'p2'

[private]
default:
    @{{ quote(just_executable()) }} --justfile {{ quote(justfile()) }} --list p2 | ./overview p2

# run the manager in the foreground; it keeps nothing on disk
[no-exit-message]
manager man_port='3666' servers='127.0.0.1:3777,127.0.0.1:3778,127.0.0.1:3779' *args:
    @cd {{ root }} && exec tools/course/launch p2::manager "$@"

# run one partition's server in the foreground
[no-exit-message]
server id='0' manager='127.0.0.1:3666' api_port='3777' backer_path=('./backer.s' + id) *args:
    @cd {{ root }} && exec tools/course/launch p2::server "$@"

# run a client: calls on stdin, answers on stdout
[no-exit-message]
client manager='127.0.0.1:3666' *args:
    @cd {{ root }} && exec tools/course/launch p2::client "$@"

# run the component named by `node` (m, s0, s1, ...) with storage under <backer_prefix>.<node>/
[no-exit-message]
service node='s0' manager='127.0.0.1:3666' servers='127.0.0.1:3777,127.0.0.1:3778,127.0.0.1:3779' backer_prefix='./backer' *args:
    @cd {{ root }} && exec tools/course/launch p2::service "$@"

# fuzz the running service: 5 clients, 5,000 calls each, the same 5 keys; exits 0 on PASSED only
[no-exit-message]
fuzz nservers='1' crashing='no' manager='127.0.0.1:3666' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/fuzz p2 "$@"

# benchmark the running service with YCSB: 1,000 records, then 10,000 calls a client, workload a to f
[no-exit-message]
bench nclis='' wload='' nservers='3' manager='127.0.0.1:3666' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/benchmark p2 "$@"

# start three servers and kill one: the others answer, and it comes back with the latest values
[no-exit-message]
testcase num='1' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/testcases p2 "$@"
