# The audit log. Needs no root.
skiff_script_tests(audit)
