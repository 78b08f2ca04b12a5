# Hosts that change, or that lack something: docs/hosts.md. Needs root.
skiff_script_tests(hosts SKIP_RETURN_CODE 77 TIMEOUT 300)
