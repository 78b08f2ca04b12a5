# Tests of the documentation; README.md in this folder describes them.
foreach(name links terms generators messages)
  add_test(NAME docs/${name}_test
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/${name}_test.py)
  set_tests_properties(docs/${name}_test PROPERTIES TIMEOUT 120)
endforeach()

# The samples are built without sanitizers, so they cannot load a library that needs one.
if(NOT SKIFF_SANITIZE)
  set(docs_environment SKIFF_BINARY=$<TARGET_FILE:skiff> SKIFF_LIBRARY=$<TARGET_FILE:libskiff>
    CC=${CMAKE_C_COMPILER} CXX=${CMAKE_CXX_COMPILER})
  foreach(language c cpp python sh)
    add_test(NAME docs/samples_${language}
      COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/samples_test.py ${language})
    set_tests_properties(docs/samples_${language} PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77
      ENVIRONMENT "${docs_environment}")
  endforeach()
  foreach(name options tutorial)
    add_test(NAME docs/${name}_test
      COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/${name}_test.py)
    set_tests_properties(docs/${name}_test PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77
      ENVIRONMENT "${docs_environment}")
  endforeach()
endif()
