# Table tests of the order in which a queue admits Jobs.
set(SKIFF_TEST_DEPS skiff_client)
