# The directory of manifests and images. Only the test of a full disk needs root.
skiff_script_tests(manifest_dir SKIP_RETURN_CODE 77)
