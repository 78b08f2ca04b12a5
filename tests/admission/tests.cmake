# Mutating policies, storage version migration and API Priority and Fairness. Needs no root.
skiff_script_tests(admission)
