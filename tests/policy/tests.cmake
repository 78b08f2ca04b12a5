# NetworkPolicy with real pods in network namespaces. Needs root.
skiff_script_tests(policy SKIP_RETURN_CODE 77)
