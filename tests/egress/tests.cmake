# Egress rules with real pods in network namespaces. Needs root.
skiff_script_tests(egress SKIP_RETURN_CODE 77 TIMEOUT 300)
