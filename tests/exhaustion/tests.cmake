# Hosts that run out of disk, PIDs or descriptors, or that lose power. Needs root.
skiff_script_tests(exhaustion SKIP_RETURN_CODE 77 TIMEOUT 1800)
