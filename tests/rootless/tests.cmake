# Skiff as an ordinary user. Needs root to prepare the hosts on which that user runs.
if(NOT SKIFF_SANITIZE)
  skiff_script_tests(rootless SKIP_RETURN_CODE 77 TIMEOUT 400)
endif()
