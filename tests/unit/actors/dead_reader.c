#include "tests/unit/actors/dead_reader.h"

#include <check.h>
#include <lmdb.h>
#include <sys/wait.h>
#include <unistd.h>


static bool look(const char *directory)
{
    MDB_env *env;
    MDB_txn *txn;
    return mdb_env_create(&env) == 0 && mdb_env_open(env, directory, MDB_RDONLY, 0) == 0 &&
           mdb_txn_begin(env, NULL, MDB_RDONLY, &txn) == 0;
}

void dead_reader_look(const char *directory)
{
    pid_t child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0)
        _exit(look(directory) ? 0 : 1);
    int status;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
}
