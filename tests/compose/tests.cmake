# `skiff compose`. projects_test runs real containers and needs root.
skiff_script_tests(compose SKIP_RETURN_CODE 77)
