/* Makes names durable. A file's own flush covers only its bytes: its creation, rename or removal
 * survives a power cut only after a flush of its directory. Both functions return 0 or an errno. */
#ifndef MADKV_WIRE_CLI_FLUSH_H
#define MADKV_WIRE_CLI_FLUSH_H

/* Flushes the names in that directory. */
int wire_flush_directory(const char *path);
/* Flushes the name of that file or directory, and those of the directories above it on its file
 * system: `mkdir -p` flushes none, and neither did a process that died after its mkdir. If this user may
 * not read the parent directory, it flushes the whole file system. It skips a higher directory that
 * this user may not read, and any that the file system cannot flush. */
int wire_flush_path(const char *path);

#endif
