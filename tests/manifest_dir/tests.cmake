# The directory of manifests and images. Needs no root.
skiff_script_tests(manifest_dir)
