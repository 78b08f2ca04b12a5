# Services, egress and the overlay, with real pods in network namespaces. Needs root.
skiff_script_tests(services SKIP_RETURN_CODE 77)
