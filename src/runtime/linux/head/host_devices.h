/* The script steps that give a container the host's /dev. */
#ifndef SKIFF_HEAD_HOST_DEVICES_H
#define SKIFF_HEAD_HOST_DEVICES_H

/* own-dev: a private copy of the host's /dev. `layer` is NULL.
 * overlay-dev LAYER: the same as a read-only overlay with the directory LAYER on top, where the
 * kernel allows that. Device nodes and links then need no copy.
 * Returns 0, or the result of fail_step. */
int copy_host_devices(const char* layer);

#endif
