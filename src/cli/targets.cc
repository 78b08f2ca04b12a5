#include "cli/targets.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/manifest.h"
#include "base/read_file.h"
#include "base/status.h"
#include "http/client.h"

namespace skiff::cli {
namespace {

using api::JsonValue;
namespace fs = std::filesystem;

constexpr int kMaxRedirects = 10;

bool IsUrl(absl::string_view source) {
  return absl::StartsWith(source, "http://") || absl::StartsWith(source, "https://");
}

absl::StatusOr<std::string> Download(std::string url) {
  http::ClientOptions options;
  options.proxy_from_environment = true;
  http::Client client(options);
  for (int redirects = 0;; ++redirects) {
    http::ClientRequest request;
    request.url = url;
    request.stall_timeout = absl::Minutes(1);
    SKIFF_ASSIGN_OR_RETURN(http::ClientResponse response, client.Do(std::move(request)));
    if (response.status == 200) return std::move(response.body);
    const std::string location = response.Header("Location");
    if (response.status / 100 != 3 || location.empty() || redirects == kMaxRedirects) {
      return absl::UnavailableError(absl::StrCat("the server answered ", response.status));
    }
    SKIFF_ASSIGN_OR_RETURN(url, http::ResolveUrl(url, location));
  }
}

// Adds the manifests of a directory in lexical order.
absl::Status ListManifestFiles(const fs::path& directory, bool recursive,
                               std::vector<std::string>* out) {
  std::error_code error;
  std::vector<fs::directory_entry> entries(fs::directory_iterator(directory, error),
                                           fs::directory_iterator{});
  if (error) return ErrnoStatus(error.value(), directory.string());
  std::sort(entries.begin(), entries.end());
  for (const fs::directory_entry& entry : entries) {
    const fs::path extension = entry.path().extension();
    if (entry.is_directory(error)) {
      if (!recursive || entry.is_symlink(error)) continue;
      SKIFF_RETURN_IF_ERROR(ListManifestFiles(entry.path(), recursive, out));
    } else if (extension == ".json" || extension == ".yaml" || extension == ".yml") {
      out->push_back(entry.path().string());
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> ManifestSources(const Selection& selection) {
  std::vector<std::string> out;
  std::error_code error;
  for (const std::string& argument : selection.files) {
    std::vector<std::string> names = {argument};
    if (!IsUrl(argument) && !fs::exists(argument, error)) names = absl::StrSplit(argument, ',');
    for (const std::string& name : names) {
      if (name == "-" || !fs::is_directory(name, error)) {
        out.push_back(name);
        continue;
      }
      const size_t before = out.size();
      SKIFF_RETURN_IF_ERROR(ListManifestFiles(name, selection.recursive, &out));
      if (out.size() == before) {
        return absl::InvalidArgumentError(
            absl::StrCat("directory ", name, " has no file that ends in .json, .yaml or .yml",
                         selection.recursive ? "" : "; -R also reads its subdirectories"));
      }
    }
  }
  return out;
}

// A name is one segment of a URL's path, and an empty one would address the collection.
absl::Status CheckObjectName(const std::string& name) {
  if (!name.empty() && name != "." && name != ".." && !absl::StrContains(name, '/')) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "\"", name, "\" is not the name of an object; write KIND NAME… or KIND/NAME…, not both"));
}

absl::StatusOr<std::vector<Target>> TargetsOfWords(Session& session, const Selection& selection) {
  const std::vector<std::string>& words = selection.what;
  std::vector<std::pair<std::string, std::vector<std::string>>> groups;  // A kind and its names.
  if (absl::StrContains(words[0], '/')) {
    for (const std::string& word : words) {
      const size_t slash = word.find('/');
      if (slash == std::string::npos) {
        return absl::InvalidArgumentError(
            absl::StrCat("\"", word, "\" must have the form KIND/NAME, like the other arguments"));
      }
      groups.push_back({word.substr(0, slash), {word.substr(slash + 1)}});
    }
  } else {
    for (const absl::string_view kind : absl::StrSplit(words[0], ',')) {
      groups.emplace_back(std::string(kind),
                          std::vector<std::string>(words.begin() + 1, words.end()));
    }
  }
  std::vector<Target> out;
  for (const auto& [kind, names] : groups) {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<ResourceType> types, session.Resolve(kind));
    for (const ResourceType& type : types) {
      const bool everywhere = !type.namespaced || selection.all_namespaces;
      const std::string name_space = everywhere ? "" : session.name_space();
      if (names.empty()) out.push_back({type, name_space, ""});
      for (const std::string& name : names) {
        SKIFF_RETURN_IF_ERROR(CheckObjectName(name));
        if (type.namespaced && selection.all_namespaces) {
          return absl::InvalidArgumentError(
              "an object cannot be named across all namespaces; use -n instead of -A");
        }
        out.push_back({type, name_space, name});
      }
    }
  }
  return out;
}

}  // namespace

absl::StatusOr<std::vector<Manifest>> ReadManifests(const Selection& selection) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> sources, ManifestSources(selection));
  std::vector<Manifest> out;
  for (const std::string& source : sources) {
    const std::string shown = source == "-" ? "standard input" : source;
    const absl::StatusOr<std::string> text = source == "-"   ? ReadDescriptorContents(0, shown)
                                             : IsUrl(source) ? Download(source)
                                                             : ReadFileContents(source);
    if (!text.ok()) {
      return Annotate(text.status(), absl::StrCat("manifest ", shown, " cannot be read"));
    }
    const auto documents = api::ManifestObjects(*text);
    if (!documents.ok()) return Annotate(documents.status(), shown);
    for (const std::string& document : *documents) {
      SKIFF_ASSIGN_OR_RETURN(JsonValue object, JsonValue::Parse(document));
      out.push_back({shown, std::move(object)});
    }
  }
  if (out.empty()) {
    return absl::InvalidArgumentError(absl::StrCat("no objects in ", absl::StrJoin(sources, ", ")));
  }
  return out;
}

absl::StatusOr<Target> TargetOf(Session& session, const Manifest& manifest) {
  const auto invalid = [&](const std::string& why) {
    return absl::InvalidArgumentError(absl::StrCat(manifest.source, ": ", why));
  };
  const std::string& kind = manifest.object.TextOf("kind");
  const std::string& version = manifest.object.TextOf("apiVersion");
  if (kind.empty() || version.empty()) return invalid("an object needs both kind and apiVersion");
  if (kind == "Kustomization" && absl::StartsWith(version, "kustomize.config.k8s.io/")) {
    return invalid("Kustomize is not supported; use `kubectl kustomize DIR | skiff apply -f -`");
  }
  absl::StatusOr<ResourceType> type = session.ResolveKind(version, kind);
  if (!type.ok()) return Annotate(type.status(), manifest.source);
  const JsonValue& meta = MemberOf(manifest.object, "metadata");
  for (const char* field : {"name", "namespace"}) {
    const JsonValue& value = MemberOf(meta, field);
    if (value.is_null() || value.is_string()) continue;
    return invalid(absl::StrCat(kind, ": metadata.", field, " must be a string; put it in quotes"));
  }
  const std::string& name = meta.TextOf("name");
  if (name.empty()) return invalid(absl::StrCat(kind, ": metadata.name is required"));
  if (!CheckObjectName(name).ok()) {
    return invalid(absl::StrCat(kind, ": \"", name, "\" is not a valid metadata.name"));
  }
  if (!type->namespaced) return Target{*std::move(type), "", name};
  const std::string& own = meta.TextOf("namespace");
  if (!own.empty() && session.namespace_is_explicit() && own != session.name_space()) {
    // kubectl refuses this, but version 0.1 took the manifest's namespace and scripts rely on that.
    std::cerr << "warning: the namespace \"" << own << "\" of " << type->Label(name)
              << " does not match --namespace " << session.name_space() << "; using \"" << own
              << "\"\n";
  }
  return Target{*std::move(type), own.empty() ? session.name_space() : own, name};
}

absl::StatusOr<std::vector<Target>> SelectTargets(Session& session, const Selection& selection,
                                                  std::vector<absl::Status>* unknown_kinds) {
  if (selection.what.empty() == selection.files.empty()) {
    return absl::InvalidArgumentError(
        "name what to act on in one way: KIND, KIND NAME, KIND/NAME, or -f FILE");
  }
  const bool named = !selection.files.empty() || selection.what.size() > 1 ||
                     absl::StrContains(selection.what[0], '/');
  if (named && (selection.all || !SelectorQuery(selection).empty())) {
    return absl::InvalidArgumentError("names and -f cannot be combined with a selector or --all");
  }
  if (selection.files.empty()) return TargetsOfWords(session, selection);
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Manifest> manifests, ReadManifests(selection));
  std::vector<Target> out;
  for (const Manifest& manifest : manifests) {
    absl::StatusOr<Target> target = TargetOf(session, manifest);
    if (target.ok()) {
      out.push_back(*std::move(target));
    } else if (absl::IsNotFound(target.status()) && unknown_kinds != nullptr) {
      unknown_kinds->push_back(target.status());
    } else {
      return target.status();
    }
  }
  return out;
}

absl::StatusOr<std::vector<Target>> SelectObjects(Session& session, const Selection& selection,
                                                  absl::string_view verb,
                                                  std::vector<absl::Status>* unknown_kinds) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Target> targets,
                         SelectTargets(session, selection, unknown_kinds));
  const std::string query = SelectorQuery(selection);
  std::vector<Target> out;
  for (const Target& target : targets) {
    if (!target.name.empty()) {
      out.push_back(target);
      continue;
    }
    if (query.empty() && !selection.all) {
      return absl::InvalidArgumentError(absl::StrCat("name which of the ", target.type.plural,
                                                     " to ", verb, ", or use -l or --all"));
    }
    SKIFF_ASSIGN_OR_RETURN(const JsonValue list,
                           session.client().GetJson(absl::StrCat(target.Path(), "?", query)));
    for (const JsonValue& item : MemberOf(list, "items").items()) {
      const JsonValue& meta = MemberOf(item, "metadata");
      SKIFF_RETURN_IF_ERROR(CheckObjectName(meta.TextOf("name")));
      out.push_back({target.type, meta.TextOf("namespace"), meta.TextOf("name")});
    }
  }
  return out;
}

std::string SelectorText(const JsonValue& selector) {
  std::vector<std::string> terms;
  for (const JsonValue* labels : {&selector, &MemberOf(selector, "matchLabels")}) {
    for (const auto& [key, value] : labels->entries()) {
      if (value.is_string()) terms.push_back(absl::StrCat(key, "=", value.text()));
    }
  }
  for (const JsonValue& term : MemberOf(selector, "matchExpressions").items()) {
    const std::string& relation = term.TextOf("operator");
    std::vector<std::string> values;
    for (const JsonValue& value : MemberOf(term, "values").items()) values.push_back(value.text());
    terms.push_back(values.empty()
                        ? absl::StrCat(relation == "Exists" ? "" : "!", term.TextOf("key"))
                        : absl::StrCat(term.TextOf("key"), relation == "In" ? " in (" : " notin (",
                                       absl::StrJoin(values, ","), ")"));
  }
  return absl::StrJoin(terms, ",");
}

std::string SelectorQuery(const Selection& selection, const std::string& name) {
  std::vector<std::string> parts;
  if (!selection.selector.empty()) parts.push_back("labelSelector=" + Escape(selection.selector));
  std::string fields = selection.field_selector;
  if (!name.empty()) {
    absl::StrAppend(&fields, fields.empty() ? "" : ",", "metadata.name=");
    for (const char c : name) {
      if (absl::StrContains("\\,=", c)) fields.push_back('\\');
      fields.push_back(c);
    }
  }
  if (!fields.empty()) parts.push_back("fieldSelector=" + Escape(fields));
  return absl::StrJoin(parts, "&");
}

absl::Status JoinErrors(const std::vector<absl::Status>& errors) {
  if (errors.empty()) return absl::OkStatus();
  return {errors.front().code(),
          absl::StrJoin(errors, "\nerror: ", [](std::string* out, const absl::Status& error) {
            absl::StrAppend(out, error.message());
          })};
}

}  // namespace skiff::cli
