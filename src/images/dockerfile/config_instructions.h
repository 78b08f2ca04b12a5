// The instructions that change only an image's configuration. `config` is the member "config" of
// the image's document, with Env, Cmd and the rest.
//
// Threads: any; pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/json_value.h"
#include "images/dockerfile/expansion.h"
#include "images/dockerfile/parser.h"

namespace skiff::images {

// Applies CMD, ENTRYPOINT, ENV, EXPOSE, HEALTHCHECK, LABEL, ONBUILD, SHELL, STOPSIGNAL, USER,
// VOLUME or WORKDIR. `*has_own_command` says whether this stage has had a CMD; an ENTRYPOINT clears
// any other. kInvalidArgument: the instruction is malformed, or is another one.
absl::Status ApplyConfigInstruction(const Instruction& instruction, const Expander& expander,
                                    bool* has_own_command, api::JsonValue* config);

// Applies lines with such instructions, as `docker commit --change` does. CMD is never cleared.
absl::Status ApplyConfigChanges(const std::vector<std::string>& changes, api::JsonValue* config);

std::map<std::string, std::string> EnvironmentOf(const api::JsonValue& config);

// Keeps the position of a variable that is already set.
void SetConfigVariable(const std::string& name, const std::string& value, api::JsonValue* config);
void SetConfigLabel(const std::string& name, const std::string& value, api::JsonValue* config);

// Returns the words that run `script` with the image's SHELL.
std::vector<std::string> ShellCommand(const api::JsonValue& config, const std::string& script);

// Returns `path` as an absolute, normal one. A relative path starts at the working directory.
std::string PathInImage(const api::JsonValue& config, const std::string& path);

}  // namespace skiff::images
