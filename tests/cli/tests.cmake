# What the program prints, alone and at a cluster of simulated pods.
skiff_script_tests(cli)
