#include "cli/reference.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"

namespace skiff::cli {
namespace {

struct CommandPath {
  std::string path;  // "skiff image load"
  const CLI::App* command;
};

void Collect(const std::string& path, const CLI::App* command, std::vector<CommandPath>* out) {
  out->push_back({path, command});
  for (const CLI::App* child : command->get_subcommands({})) {
    Collect(absl::StrCat(path, " ", child->get_name()), child, out);
  }
}

std::vector<CommandPath> AllCommands(const CLI::App& app) {
  std::vector<CommandPath> out;
  Collect(app.get_name(), &app, &out);
  return out;
}

// Returns {"-n", "--namespace"}; nothing for a positional argument.
std::vector<std::string> Spellings(const CLI::Option& option) {
  std::vector<std::string> out;
  for (const std::string& name : option.get_snames()) out.push_back("-" + name);
  for (const std::string& name : option.get_lnames()) out.push_back("--" + name);
  return out;
}

bool TakesValue(const CLI::Option& option) { return option.get_items_expected_max() > 0; }

// Escapes text for roff(7). The leading \& keeps a dot from starting a request.
std::string Roff(absl::string_view text) {
  return "\\&" + absl::StrReplaceAll(text, {{"\\", "\\e"},
                                            {"-", "\\-"},
                                            {"\n", " "},
                                            {"\"", "\\(dq"},
                                            {"`", "\\(ga"},
                                            {"~", "\\(ti"},
                                            {"…", "..."}});
}

std::string ManualEntry(const CLI::Option& option) {
  std::string name = absl::StrJoin(Spellings(option), ", ");
  if (name.empty()) {
    name = absl::AsciiStrToUpper(option.get_name());
  } else if (TakesValue(option)) {
    name += " VALUE";
  }
  std::string text = option.get_description();
  if (option.get_required()) text += " (required)";
  if (TakesValue(option) && !option.get_default_str().empty()) {
    absl::StrAppend(&text, " (default: ", option.get_default_str(), ")");
  }
  return absl::StrCat(".TP\n.B ", Roff(name), "\n", Roff(text), "\n");
}

std::string Manual(const CLI::App& app) {
  std::string out = ".TH SKIFF 1 \"\" \"skiff " SKIFF_VERSION "\"\n";
  absl::StrAppend(&out, ".SH NAME\nskiff \\- run and use a Kubernetes cluster\n",
                  ".SH SYNOPSIS\n.B skiff\nCOMMAND [OPTION...] [ARGUMENT...]\n.SH COMMANDS\n");
  for (const auto& [path, command] : AllCommands(app)) {
    if (command == &app) continue;
    absl::StrAppend(&out, ".SS ", Roff(path), "\n", Roff(command->get_description()), "\n");
    for (const CLI::Option* option : command->get_options()) {
      if (option != command->get_help_ptr()) out += ManualEntry(*option);
    }
  }
  return out + ".SH SEE ALSO\n.BR kubectl (1)\n";
}

// Returns a shell function, valid in bash and zsh. For a command's path it sets `commands` and
// `options`, and `valued` to the options that take a value. It fails for any other path.
std::string DescribeFunction(const CLI::App& app) {
  std::string out = "_skiff_describe() {\n  case $1 in\n";
  for (const auto& [path, command] : AllCommands(app)) {
    std::string commands;
    std::string options;
    std::string valued;
    for (const CLI::App* child : command->get_subcommands({})) commands += child->get_name() + " ";
    for (const CLI::Option* option : command->get_options()) {
      for (const std::string& spelling : Spellings(*option)) {
        options += spelling + " ";
        if (TakesValue(*option)) valued += spelling + " ";
      }
    }
    absl::StrAppend(&out, "    '", path, "') commands='", commands, "' options='", options,
                    "' valued=' ", valued, "' ;;\n");
  }
  return out + "    *) return 1 ;;\n  esac\n}\n";
}

// Sets `choices` for the last of its arguments, which are the words after `skiff`. Without
// choices the shell completes file names.
constexpr char kChoicesFunction[] = R"sh(
_skiff_choices() {
  local at=skiff previous='' commands options valued
  _skiff_describe "$at"
  while [ $# -gt 1 ]; do
    if [ "$1" != help ] && _skiff_describe "$at $1"; then at="$at $1"; fi
    previous=$1
    shift
  done
  case $1 in -*) choices=$options ;; *) choices=$commands ;; esac
  case $valued in *" $previous "*) choices='' ;; esac
}
)sh";

constexpr char kBashCompletion[] = R"sh(
_skiff() {
  local choices
  _skiff_choices "${COMP_WORDS[@]:1:COMP_CWORD}"
  mapfile -t COMPREPLY < <(compgen -W "$choices" -- "${COMP_WORDS[COMP_CWORD]}")
}
complete -o default -F _skiff skiff
)sh";

// The file works both when zsh autoloads it as _skiff and when it is sourced.
constexpr char kZshCompletion[] = R"sh(
_skiff() {
  local choices
  _skiff_choices "${(@)words[2,CURRENT]}"
  if [[ -n $choices ]]; then compadd -- ${=choices}; else _files; fi
}
if [[ $funcstack[1] == _skiff ]]; then _skiff "$@"; else compdef _skiff skiff; fi
)sh";

}  // namespace

void AddReference(CLI::App& app) {
  app.add_subcommand("manual", "Print the man page")->callback([&app] {
    std::cout << Manual(app);
  });
  CLI::App* completion = app.add_subcommand("completion", "Print a shell completion script");
  completion->require_subcommand(1);
  completion->add_subcommand("bash", "For bash: source <(skiff completion bash)")->callback([&app] {
    std::cout << DescribeFunction(app) << kChoicesFunction << kBashCompletion;
  });
  completion->add_subcommand("zsh", "For zsh: source <(skiff completion zsh)")->callback([&app] {
    std::cout << "#compdef skiff\n" << DescribeFunction(app) << kChoicesFunction << kZshCompletion;
  });
}

}  // namespace skiff::cli
