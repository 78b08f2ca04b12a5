set(SKIFF_TEST_DEPS skiff_sdk)
