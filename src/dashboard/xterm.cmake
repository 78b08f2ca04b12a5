# Sets xterm_script and xterm_style to the files of xterm.js that the dashboard embeds.
#
# They come from node-xterm, because the bundle in Debian 12's libjs-xterm lacks all modules but its
# entry point. Debian 12 has version 3.8 as many CommonJS modules, and Debian 13 has 5.3 as one.
# Both become one ES module that maps paths to functions, which web/lib/xterm.js calls.
find_path(SKIFF_XTERM_DIR lib/xterm.js PATHS /usr/share/nodejs/xterm NO_DEFAULT_PATH)
if(NOT SKIFF_XTERM_DIR)
  message(FATAL_ERROR "The dashboard embeds xterm.js: install node-xterm, or set SKIFF_XTERM_DIR "
    "to the directory of the npm package xterm")
endif()

set(xterm_style ${SKIFF_XTERM_DIR}/css/xterm.css)
if(NOT EXISTS ${xterm_style})
  set(xterm_style ${SKIFF_XTERM_DIR}/lib/xterm.css)
endif()

file(GLOB_RECURSE modules RELATIVE ${SKIFF_XTERM_DIR}/lib ${SKIFF_XTERM_DIR}/lib/*.js)
list(FILTER modules EXCLUDE REGEX "^addons/|\\.test\\.js$|\\.integration\\.js$")
set(xterm_script ${CMAKE_CURRENT_BINARY_DIR}/xterm.js)
file(WRITE ${xterm_script}.new "export default {\n")
foreach(module IN LISTS modules)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${SKIFF_XTERM_DIR}/lib/${module})
  file(READ ${SKIFF_XTERM_DIR}/lib/${module} text)
  file(APPEND ${xterm_script}.new
    "'/${module}'(module, exports, require, document) {\n${text}\n},\n")
endforeach()
file(APPEND ${xterm_script}.new "};\n")
configure_file(${xterm_script}.new ${xterm_script} COPYONLY)
