# Secrets encrypted in the embedded store. Needs no root.
skiff_script_tests(encryption)
