# Servers and workers with simulated pods, on loopback addresses. Needs no root.
skiff_script_tests(workers)
