# Network options and cluster DNS, through the real program.
skiff_script_tests(dns SKIP_RETURN_CODE 77)
