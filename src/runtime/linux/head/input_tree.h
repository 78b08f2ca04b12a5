/* Unpacks a directory among a container's inputs. blobs/archive.h describes the format. */
#ifndef SKIFF_HEAD_INPUT_TREE_H
#define SKIFF_HEAD_INPUT_TREE_H

#include <sys/types.h>

/* Writes the archive's directory "." to `path`, whose parent exists. Directories that exist keep
 * their owner and mode. The kubelet has verified the archive. Returns 0, or -1 with errno. */
int unpack_input_tree(int archive, const char* path, uid_t owner, gid_t group);

#endif
