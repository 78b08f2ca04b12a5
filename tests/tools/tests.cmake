# The scripts of tools/ and tests/run.sh.
skiff_script_tests(tools SKIP_RETURN_CODE 77)
