# cluster: the replicated store on several machines, from a file that says who runs what
# (tools/docs/deploying.md).

set positional-arguments

# Recipes of a module start in the module's folder; relative paths here mean the root.
root := quote(justfile_directory())

[private]
default:
    @{{ quote(just_executable()) }} --justfile {{ quote(justfile()) }} --list cluster | ./overview cluster

# make the cluster as the file says: show the plan, ask once, carry it out (--dry_run, --yes, --found)
[no-exit-message]
apply file='' *rest:
    @cd {{ root }} && tools/build programs && exec tools/hosts/remote apply "$@"

# print what to run on each host; with `form` systemd, the files of its units; with `form` firewall, rules for nftables
[no-exit-message]
plan file='' form='just' *rest:
    @cd {{ root }} && tools/build programs && exec tools/hosts/remote plan "$@"

# start the named nodes, or all that do not run; wait until they answer
[no-exit-message]
start file='' *rest:
    @cd {{ root }} && tools/build programs && exec tools/hosts/remote start "$@"

# copy the cluster's key and the list of clients to every host; running nodes follow the list within a second
[no-exit-message]
keys file='' *rest:
    @cd {{ root }} && tools/build programs && exec tools/hosts/remote keys "$@"

# restart the named nodes, or all, one replica of a group at a time; after the file, none, optional or required says whether they ask for keys from now on
[no-exit-message]
restart file='' *rest:
    @cd {{ root }} && tools/build programs && exec tools/hosts/remote restart "$@"

# stop the named nodes, or all; data stay
[no-exit-message]
stop file='' *rest:
    @cd {{ root }} && tools/build programs && exec tools/hosts/remote stop "$@"

# show each node's process and the state of the cluster; exits 0 healthy, 5 not
[no-exit-message]
status file='' *rest:
    @cd {{ root }} && tools/build programs && exec tools/hosts/remote status "$@"

# print the end of a node's log
[no-exit-message]
log file='' *rest:
    @cd {{ root }} && tools/build programs && exec tools/hosts/remote log "$@"

# fetch every node's log and the cluster's STATUS
[no-exit-message]
collect file='' directory='/tmp/madkv-p3/collect' *rest:
    @cd {{ root }} && tools/build programs && exec tools/hosts/remote collect "$@"
