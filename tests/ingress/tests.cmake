# The Ingress proxy of the real binary, in network namespaces. Needs root.
skiff_script_tests(ingress SKIP_RETURN_CODE 77)
