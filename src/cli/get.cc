// `skiff get`: tables, names, JSON and YAML.
#include <algorithm>
#include <iostream>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "base/status.h"
#include "cli/commands.h"
#include "cli/targets.h"

namespace skiff::cli {
namespace {

using api::JsonValue;
using TableLines = std::vector<std::vector<std::string>>;

// Plain JSON is for the aggregated APIs that have no tables.
constexpr char kAcceptTable[] = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json";

struct Fetched {
  const Target* target;
  JsonValue value;  // An object, a list or a table.

  std::vector<JsonValue> Objects() const {
    return target->name.empty() ? MemberOf(value, "items").items() : std::vector<JsonValue>{value};
  }
};

std::string CellText(const JsonValue& cell) {
  return cell.is_string() ? cell.text() : cell.is_null() ? "<none>" : cell.ToString();
}

std::string LabelsCell(const JsonValue& meta) {
  std::vector<std::string> labels;
  for (const auto& [key, value] : MemberOf(meta, "labels").entries()) {
    labels.push_back(absl::StrCat(key, "=", value.text()));
  }
  return labels.empty() ? "<none>" : absl::StrJoin(labels, ",");
}

// Adds the rows of a metav1.Table, and its header if `lines` is empty.
void AddTableRows(const Fetched& fetched, const GetOptions& options, bool with_kind,
                  TableLines* lines) {
  const bool with_namespace = options.selection.all_namespaces && fetched.target->type.namespaced;
  const auto add = [&](std::vector<std::string> cells, const std::string& name_space,
                       const std::string& labels) {
    if (with_namespace) cells.insert(cells.begin(), name_space);
    if (options.show_labels) cells.push_back(labels);
    lines->push_back(std::move(cells));
  };
  const auto name_cell = [&](const std::string& name) {
    return with_kind ? fetched.target->type.Label(name) : name;
  };
  if (fetched.value.TextOf("kind") != "Table") {
    if (lines->empty()) add({"NAME"}, "NAMESPACE", "LABELS");
    for (const JsonValue& object : fetched.Objects()) {
      const JsonValue& meta = MemberOf(object, "metadata");
      add({name_cell(meta.TextOf("name"))}, meta.TextOf("namespace"), LabelsCell(meta));
    }
    return;
  }
  const std::vector<JsonValue>& columns = MemberOf(fetched.value, "columnDefinitions").items();
  std::vector<size_t> shown;
  std::vector<std::string> header;
  for (size_t i = 0; i < columns.size(); ++i) {
    if (options.output != "wide" && columns[i].TextOf("priority") != "0") continue;
    shown.push_back(i);
    header.push_back(absl::AsciiStrToUpper(columns[i].TextOf("name")));
  }
  if (lines->empty()) add(header, "NAMESPACE", "LABELS");
  for (const JsonValue& row : MemberOf(fetched.value, "rows").items()) {
    const std::vector<JsonValue>& all = MemberOf(row, "cells").items();
    std::vector<std::string> cells;
    for (const size_t i : shown) {
      const std::string text = i < all.size() ? CellText(all[i]) : "";
      cells.push_back(columns[i].TextOf("format") == "name" ? name_cell(text) : text);
    }
    const JsonValue& meta = MemberOf(MemberOf(row, "object"), "metadata");
    add(std::move(cells), meta.TextOf("namespace"), LabelsCell(meta));
  }
}

void PrintColumns(const TableLines& lines) {
  std::vector<size_t> widths;
  for (const auto& line : lines) {
    widths.resize(std::max(widths.size(), line.size()));
    for (size_t i = 0; i < line.size(); ++i) widths[i] = std::max(widths[i], line[i].size());
  }
  for (const auto& line : lines) {
    for (size_t i = 0; i < line.size(); ++i) {
      std::cout << line[i];
      if (i + 1 < line.size()) std::cout << std::string(widths[i] - line[i].size() + 3, ' ');
    }
    std::cout << "\n";
  }
}

// Prints one table for each run of objects of one type. Returns whether there was any row.
bool PrintTables(const std::vector<Fetched>& all, const GetOptions& options) {
  const auto type_of = [](const Fetched& fetched) { return fetched.target->type.Path(""); };
  const bool with_kind =
      absl::c_any_of(all, [&](const Fetched& one) { return type_of(one) != type_of(all[0]); });
  bool printed = false;
  TableLines lines;
  for (size_t i = 0; i < all.size(); ++i) {
    AddTableRows(all[i], options, with_kind, &lines);
    if (i + 1 < all.size() && type_of(all[i + 1]) == type_of(all[i])) continue;
    if (lines.size() > 1) {
      if (options.no_headers) lines.erase(lines.begin());
      if (printed && !options.no_headers) std::cout << "\n";
      PrintColumns(lines);
      printed = true;
    }
    lines.clear();
  }
  return printed;
}

void PrintNames(const std::vector<Fetched>& all) {
  for (const Fetched& fetched : all) {
    const ResourceType& type = fetched.target->type;
    for (const JsonValue& object : fetched.Objects()) {
      const std::string& name = MemberOf(object, "metadata").TextOf("name");
      std::cout << (type.schema == nullptr ? type.Label(name) : type.singular + "/" + name) << "\n";
    }
  }
}

// Several responses become one List, so that the output is one document.
absl::Status PrintYaml(const std::vector<Fetched>& all) {
  if (all.empty()) return absl::OkStatus();
  JsonValue list = JsonValue::Object();
  list.Member("apiVersion") = JsonValue::String("v1");
  list.Member("kind") = JsonValue::String("List");
  JsonValue& items = list.Member("items") = JsonValue::Array();
  for (size_t i = 0; all.size() > 1 && i < all.size(); ++i) {
    for (JsonValue& object : all[i].Objects()) {
      object.Member("apiVersion") = JsonValue::String(all[i].target->type.ApiVersion());
      object.Member("kind") = JsonValue::String(all[i].target->type.kind);
      items.items().push_back(std::move(object));
    }
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string yaml,
                         api::JsonToYaml((all.size() > 1 ? list : all[0].value).ToString()));
  std::cout << yaml;
  return absl::OkStatus();
}

}  // namespace

absl::Status Get(const Common& common, const GetOptions& options) {
  const std::string& output = options.output;
  const bool table = output.empty() || output == "wide";
  if (!table && output != "json" && output != "yaml" && output != "name") {
    return absl::InvalidArgumentError(
        absl::StrCat("-o ", output, ": supported are wide, json, yaml and name"));
  }
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(common));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<Target> targets,
                         SelectTargets(session, options.selection));
  if (options.watch && targets.size() != 1) {
    return absl::InvalidArgumentError("--watch takes one kind or one object");
  }
  const std::string query = SelectorQuery(options.selection);
  std::vector<Fetched> all;
  std::vector<absl::Status> errors;
  for (const Target& target : targets) {
    auto value = session.client().GetJson(target.Path() + (query.empty() ? "" : "?" + query),
                                          table ? kAcceptTable : "application/json");
    if (value.ok()) {
      all.push_back({&target, *std::move(value)});
    } else if (!absl::IsNotFound(value.status()) || !options.ignore_not_found) {
      errors.push_back(value.status());
      if (absl::IsUnavailable(value.status())) break;
    }
  }
  if (output == "name") PrintNames(all);
  if (output == "yaml") SKIFF_RETURN_IF_ERROR(PrintYaml(all));
  if (output == "json") {
    for (const Fetched& fetched : all) std::cout << fetched.value.ToString() << "\n";
  }
  if (table && !PrintTables(all, options) && errors.empty() && !options.ignore_not_found) {
    const std::string& name_space = targets[0].name_space;
    std::cerr << "No resources found"
              << (name_space.empty() ? "" : " in " + name_space + " namespace.") << "\n";
  }
  if (!errors.empty() || !options.watch) return JoinErrors(errors);
  std::cout << std::flush;
  return session.client().Stream(
      absl::StrCat(targets[0].type.Path(targets[0].name_space), "?watch=true&",
                   SelectorQuery(options.selection, targets[0].name)),
      [](absl::string_view data) {
        return !(std::cout << std::string(data) << std::flush).fail();
      });
}

}  // namespace skiff::cli
