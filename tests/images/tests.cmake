# Image files, layer stacks and registry pulls, through the real program. Needs root.
skiff_script_tests(images SKIP_RETURN_CODE 77 TIMEOUT 300)
