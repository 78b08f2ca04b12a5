# Servers and workers whose data directory is on a small file system that fills up. Needs root.
skiff_script_tests(full_disk SKIP_RETURN_CODE 77)
