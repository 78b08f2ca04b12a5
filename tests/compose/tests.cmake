# `skiff compose`.
# Except for convert_test and loading_test, they run real containers and need root.
skiff_script_tests(compose SKIP_RETURN_CODE 77)
