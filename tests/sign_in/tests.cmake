# OIDC for the API, and the rotation of the client CA.
skiff_script_tests(sign_in SKIP_RETURN_CODE 77)
