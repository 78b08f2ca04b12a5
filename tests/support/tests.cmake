# The shared code of the tests, and the check of skips.
skiff_script_tests(support SKIP_RETURN_CODE 77)
