# The Docker Engine API, with its real clients. The tests run real containers and need root.
skiff_script_tests(docker SKIP_RETURN_CODE 77)
