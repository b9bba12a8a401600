# p1: the store as a single server in memory, without managers.

import 'common.just'

project := 'p1'

[private]
default:
    @{{ quote(just_executable()) }} --justfile {{ quote(justfile()) }} --list p1 | ./overview p1

# run the server in the foreground
[no-exit-message]
server listen='0.0.0.0:3777' *args:
    @cd {{ root }} && exec tools/course/launch p1::server "$@"

# run a client: calls on stdin, answers on stdout
[no-exit-message]
client server='127.0.0.1:3777' *args:
    @cd {{ root }} && exec tools/course/launch p1::client "$@"

# run the whole service, which is the server
[no-exit-message]
service listen='0.0.0.0:3777' *args:
    @cd {{ root }} && exec tools/course/launch p1::service "$@"

# fuzz the running server: `nclis` clients, 5,000 calls each; exits 0 on PASSED only
[no-exit-message]
fuzz nclis='' conflict='no' server='127.0.0.1:3777' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/fuzz p1 "$@"

# benchmark the running server with YCSB: 1,000 records, then 10,000 calls a client, workload a to f
[no-exit-message]
bench nclis='' wload='' server='127.0.0.1:3777' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/benchmark p1 "$@"

# testcase 1: one client: Put, Swap, Get and Delete, on keys with and without a value
[no-exit-message]
test1 server='127.0.0.1:3777' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/testcases p1 1 "$@"

# testcase 2: one client: Scan, and a thousand calls of every kind, compared with a model of the store
[no-exit-message]
test2 server='127.0.0.1:3777' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/testcases p1 2 "$@"

# testcase 3: five clients on different keys: each is answered as if it were alone
[no-exit-message]
test3 server='127.0.0.1:3777' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/testcases p1 3 "$@"

# testcase 4: five clients on the same keys: one order of all calls explains all answers
[no-exit-message]
test4 server='127.0.0.1:3777' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/testcases p1 4 "$@"

# testcase 5: five clients on the same keys: no change is lost or applied twice
[no-exit-message]
test5 server='127.0.0.1:3777' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/testcases p1 5 "$@"

# run a testcase by its number against the running server
[no-exit-message]
testcase num='' server='127.0.0.1:3777' *rest:
    @cd {{ root }} && tools/build programs && exec tools/course/testcases p1 "$@"
