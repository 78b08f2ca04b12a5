# LoadBalancer Services on hosts that are network namespaces. Needs root.
skiff_script_tests(balancer SKIP_RETURN_CODE 77)
