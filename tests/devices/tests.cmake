# Extended resources with device files, in real containers. Needs root.
skiff_script_tests(devices SKIP_RETURN_CODE 77)
