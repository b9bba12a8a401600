# What the modules have in common. Each recipe brings the release build up to date where it needs
# one, under a lock, then becomes the program, in its caller's process group.

set positional-arguments

# Recipes of a module start in the module's folder; relative paths here mean the root.
root := quote(justfile_directory())

# install what is missing to build (silent if nothing is)
[no-exit-message]
deps:
    @cd {{ root }} && exec tools/deps build

# build the programs, in .build/rel
[no-exit-message]
build:
    @cd {{ root }} && exec tools/build programs

# remove the build directories (never data)
[no-exit-message]
clean:
    @cd {{ root }} && exec tools/build --clean

# SIGKILL every process of MadKV on this machine, stopped ones too, and nothing else
[no-exit-message]
kill:
    @cd {{ root }} && exec tools/course/kill

# write the report (report/proj<n>.md and .pdf) from the logs of its runs; if runs are missing, name them and offer to make them
[no-exit-message]
report *args:
    @cd {{ root }} && tools/build programs && exec tools/report/report {{ project }} "$@"

# make the runs that are missing, or `again` all of them, each on a fresh service; then write the report
[no-exit-message]
report-all which='all' *args:
    @cd {{ root }} && tools/build programs && { tools/deps report || true; } && exec tools/report/report {{ project }} "$@"
