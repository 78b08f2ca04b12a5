#include "cli/option_flags.h"

#include <CLI/CLI.hpp>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/read_file.h"
#include "base/status.h"
#include "options/command_settings.h"
#include "options/description.h"
#include "options/values.h"

namespace skiff::cli {
namespace {

// Holds what CLI11 parses for one command.
class OptionFlags {
 public:
  OptionFlags(CLI::App* command, options::Roles role) : command_(command), role_(role) {}

  void AddConfig() {
    config_flag_ = command_->add_option(
        "--config", config_, "A YAML file whose keys are these flags; a flag replaces its value");
    config_flag_->type_name("FILE");
  }

  // With no `names`, adds every flag of the role.
  void Add(const std::set<std::string>& names) {
    for (const options::Section& section : options::Sections()) {
      for (const options::Option& option : section.options) {
        if ((option.roles & role_) == 0 || options::FlagOf(option).empty()) continue;
        if (!names.empty() && !names.contains(option.name)) continue;
        AddFlag(option, /*runs_role=*/names.empty())->group(options::PlainText(section.title));
      }
    }
  }

  absl::StatusOr<options::Settings> Read() const {
    options::GivenValues config;
    if (config_flag_ != nullptr && config_flag_->count() > 0) {
      const absl::StatusOr<std::string> text = ReadFileContents(config_);
      SKIFF_RETURN_IF_ERROR(Annotate(text.status(), "--config"));
      SKIFF_ASSIGN_OR_RETURN(config, options::ParseConfig(*text, config_, role_));
    }
    options::GivenValues given;
    for (const Flag& flag : flags_) {
      if (flag.parsed->count() == 0) continue;
      std::vector<std::string> items = flag.items;
      if (options::IsSwitch(*flag.option)) {
        items = {flag.on ? "true" : "false"};
      } else if (items.empty()) {
        items = {flag.text};
      }
      given[flag.option] = {absl::StrCat("--", options::FlagOf(*flag.option)), std::move(items)};
    }
    return options::CommandSettings(role_, std::move(config), std::move(given));
  }

 private:
  struct Flag {
    const options::Option* option = nullptr;
    CLI::Option* parsed = nullptr;
    // The option's type decides which of these CLI11 fills.
    bool on = false;
    std::string text;
    std::vector<std::string> items;
  };

  // A command that does not run the role has other defaults than the rows describe, and has
  // positional arguments, which a list must not take.
  CLI::Option* AddFlag(const options::Option& option, bool runs_role) {
    Flag& flag = flags_.emplace_back();
    flag.option = &option;
    const std::string usage = option.usage;
    const std::string names = usage.substr(0, usage.find(' '));
    std::string help = options::PlainText(option.help);
    if (options::IsSwitch(option)) return flag.parsed = command_->add_flag(names, flag.on, help);
    flag.text = options::ValueOf(option, defaults_);  // The help shows it as the default.
    if (runs_role && flag.text.empty() && option.default_text != nullptr) {
      const std::string words = options::PlainText(option.default_text);
      absl::StrAppend(&help, ". Default: ", words.substr(0, words.find("; library")));
    }
    const options::Type type = options::TypeOf(option);
    if (type == options::Type::kList || type == options::Type::kMap) {
      flag.parsed = command_->add_option(names, flag.items, help);
      flag.parsed->delimiter(',')->allow_extra_args(runs_role);
    } else {
      flag.parsed = command_->add_option(names, flag.text, help);
    }
    return flag.parsed->type_name(std::string(options::ValueWordOf(option)));
  }

  CLI::App* const command_;
  const options::Roles role_;
  const options::Settings defaults_ = options::CommandDefaults(role_);
  CLI::Option* config_flag_ = nullptr;
  std::string config_;
  std::deque<Flag> flags_;  // CLI11 keeps their addresses.
};

}  // namespace

ReadSettings AddOptionFlags(CLI::App* command, options::Roles role) {
  const auto flags = std::make_shared<OptionFlags>(command, role);
  flags->AddConfig();
  flags->Add({});
  return [flags] { return flags->Read(); };
}

ReadSettings AddServerFlags(CLI::App* command, const std::set<std::string>& names) {
  const auto flags = std::make_shared<OptionFlags>(command, options::kServer);
  flags->Add(names);
  return [flags] { return flags->Read(); };
}

}  // namespace skiff::cli
