# utils: what the other modules share.

set positional-arguments

# Recipes of a module start in the module's folder; relative paths here mean the root.
root := quote(justfile_directory())

[private]
default:
    @{{ quote(just_executable()) }} --justfile {{ quote(justfile()) }} --list utils | ./overview utils

# build the programs: rel (release), in .build/rel, which all recipes run; or dev (debug), in .build/debug
[no-exit-message]
build mode='rel' *rest:
    @cd {{ root }} && exec tools/build "$@"

# remove the build directories (never data)
[no-exit-message]
clean:
    @cd {{ root }} && exec tools/build --clean

# print how to drive a client with the real YCSB; its workloads A to F are built into MadKV anyway
[no-exit-message]
ycsb:
    @cd {{ root }} && exec tools/ycsb --get
