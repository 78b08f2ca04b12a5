# The manual's recovery steps, `skiff reset` and stopping with grace periods. Needs root.
skiff_script_tests(recovery SKIP_RETURN_CODE 77 TIMEOUT 400)
