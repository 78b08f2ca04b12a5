#include "docker/streams/process_formats.h"

#include <sys/sysmacros.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "docker/http/errors.h"

namespace skiff::docker {
namespace {

// The NAME and VALUE pairs of a report.
class ReportFields {
 public:
  ReportFields(absl::string_view text, char separator, char assignment) {
    for (const absl::string_view field : absl::StrSplit(text, separator, absl::SkipEmpty())) {
      values_.insert(absl::StrSplit(field, absl::MaxSplits(assignment, 1)));
    }
  }

  std::string Text(const std::string& name) const {
    const auto found = values_.find(name);
    return found == values_.end() ? "" : found->second;
  }
  int64_t Number(const std::string& name) const {
    int64_t value = 0;
    return absl::SimpleAtoi(Text(name), &value) ? value : 0;
  }
  // The rest of each name that starts with `prefix`.
  std::vector<std::string> Below(absl::string_view prefix) const {
    std::vector<std::string> out;
    for (const auto& entry : values_) {
      if (absl::StartsWith(entry.first, prefix)) out.push_back(entry.first.substr(prefix.size()));
    }
    return out;
  }

 private:
  std::map<std::string, std::string> values_;
};

struct PsColumn {
  absl::string_view name;
  absl::string_view title;
  absl::string_view field;  // Of the report, or a case of CellOf.
};
constexpr PsColumn kPsColumns[] = {{"pid", "PID", "pid"},
                                   {"ppid", "PPID", "ppid"},
                                   {"uid", "UID", "uid"},
                                   {"user", "USER", "user"},
                                   {"stat", "STAT", "state"},
                                   {"state", "S", "state"},
                                   {"s", "S", "state"},
                                   {"nlwp", "NLWP", "threads"},
                                   {"vsz", "VSZ", "virtual_kib"},
                                   {"rss", "RSS", "resident_kib"},
                                   {"comm", "COMMAND", "name"},
                                   {"args", "COMMAND", "args"},
                                   {"command", "COMMAND", "args"},
                                   {"cmd", "CMD", "args"},
                                   {"tty", "TT", "tty"},
                                   {"tname", "TTY", "tty"},
                                   {"c", "C", "c"},
                                   {"pcpu", "%CPU", "pcpu"},
                                   {"%cpu", "%CPU", "pcpu"},
                                   {"pmem", "%MEM", "pmem"},
                                   {"%mem", "%MEM", "pmem"},
                                   {"stime", "STIME", "start"},
                                   {"start_time", "START", "start"},
                                   {"time", "TIME", "time"},
                                   {"bsdtime", "TIME", "bsdtime"},
                                   {"etime", "ELAPSED", "etime"},
                                   {"etimes", "ELAPSED", "etimes"}};

std::string ClockText(int64_t millis) {
  const int64_t seconds = millis / 1000;
  return absl::StrFormat("%02d:%02d:%02d", seconds / 3600, seconds / 60 % 60, seconds % 60);
}

std::string CellOf(const ReportFields& process, absl::string_view field, absl::Time now) {
  constexpr unsigned kPseudoTerminalMajor = 136;
  const int64_t cpu_ms = process.Number("cpu_ms");
  const int64_t age_ms = std::max<int64_t>(process.Number("age_ms"), 1);
  const auto percent = [](int64_t part, int64_t whole) {
    return absl::StrFormat("%.1f", 100.0 * static_cast<double>(part) /
                                       static_cast<double>(std::max<int64_t>(whole, 1)));
  };
  if (field == "c") return absl::StrCat(std::min<int64_t>(100 * cpu_ms / age_ms, 99));
  if (field == "pcpu") return percent(cpu_ms, age_ms);
  if (field == "pmem")
    return percent(process.Number("resident_kib"), process.Number("machine_kib"));
  if (field == "time") return ClockText(cpu_ms);
  if (field == "bsdtime") return absl::StrFormat("%d:%02d", cpu_ms / 60000, cpu_ms / 1000 % 60);
  if (field == "etime") return std::string(absl::StripPrefix(ClockText(age_ms), "00:"));
  if (field == "etimes") return absl::StrCat(age_ms / 1000);
  if (field == "start") {
    const absl::Duration age = absl::Milliseconds(age_ms);
    return absl::FormatTime(age < absl::Hours(24) ? "%H:%M" : "%b%d", now - age,
                            absl::UTCTimeZone());
  }
  if (field == "tty") {
    const auto device = static_cast<dev_t>(process.Number("terminal"));
    return major(device) == kPseudoTerminalMajor ? absl::StrCat("pts/", minor(device)) : "?";
  }
  const std::string text = process.Text(std::string(field));
  return field == "args" && text.empty() ? absl::StrCat("[", process.Text("name"), "]") : text;
}

// Returns the columns as the argument of the option -o.
absl::StatusOr<std::string> ColumnsOfOptions(absl::string_view ps_args) {
  std::string format = "pid,tname,time,comm=CMD";
  std::string chosen;
  const std::vector<absl::string_view> words =
      absl::StrSplit(ps_args.empty() ? "-ef" : ps_args, ' ', absl::SkipEmpty());
  for (size_t i = 0; i < words.size(); ++i) {
    absl::string_view letters = absl::StripPrefix(words[i], "-");
    while (!letters.empty()) {
      const char letter = letters[0];
      letters.remove_prefix(1);
      if (letter == 'o') {
        if (letters.empty() && i + 1 < words.size()) letters = words[++i];
        absl::StrAppend(&chosen, chosen.empty() ? "" : ",", std::exchange(letters, ""));
      } else if (letter == 'f') {
        format = "user=UID,pid,ppid,c,stime,tname,time,cmd";
      } else if (letter == 'u') {
        format = "user,pid,pcpu,pmem,vsz,rss,tname,stat,start_time,bsdtime,command";
      } else if (!absl::StrContains("Aaewx", letter)) {  // These select processes, or widen.
        return Unsupported(absl::StrCat("ps_args ", words[i]), "use -e, -f, -o, a, u, w and x");
      }
    }
  }
  return chosen.empty() ? format : chosen;
}

Json CpuStats(const ReportFields& counters) {
  // cgroup v1 has the throttled time in nanoseconds.
  const int64_t throttled_ns = std::max(counters.Number("cpu.stat.throttled_time"),
                                        counters.Number("cpu.stat.throttled_usec") * 1000);
  return JsonObject({
      {"cpu_usage",
       JsonObject({{"total_usage", counters.Number("cpu.total_ns")},
                   {"usage_in_kernelmode", counters.Number("cpu.stat.system_usec") * 1000},
                   {"usage_in_usermode", counters.Number("cpu.stat.user_usec") * 1000}})},
      {"system_cpu_usage", counters.Number("machine.cpu_ns")},
      {"online_cpus", counters.Number("machine.cpus")},
      {"throttling_data",
       JsonObject({{"periods", counters.Number("cpu.stat.nr_periods")},
                   {"throttled_periods", counters.Number("cpu.stat.nr_throttled")},
                   {"throttled_time", throttled_ns}})},
  });
}

Json MemoryStats(const ReportFields& counters) {
  const int64_t machine = counters.Number("machine.memory");
  if (machine == 0) return Json::Object();
  const int64_t limit = counters.Number("memory.limit");
  Json details = Json::Object();
  for (const std::string& key : counters.Below("memory.stat.")) {
    details.Member(key) = ToJson(counters.Number("memory.stat." + key));
  }
  return JsonObject({{"usage", counters.Number("memory.usage")},
                     {"max_usage", counters.Number("memory.peak")},
                     {"stats", std::move(details)},
                     {"limit", limit > 0 ? std::min(limit, machine) : machine}});
}

Json NetworkStats(const ReportFields& counters) {
  constexpr std::pair<const char*, int> kDeviceColumns[] = {
      {"rx_bytes", 0}, {"rx_packets", 1}, {"rx_errors", 2},  {"rx_dropped", 3},
      {"tx_bytes", 8}, {"tx_packets", 9}, {"tx_errors", 10}, {"tx_dropped", 11}};
  Json out = Json::Object();
  for (const std::string& key : counters.Below("net.")) {
    absl::string_view name = key;
    if (!absl::ConsumeSuffix(&name, ".0")) continue;
    Json& device = out.Member(name) = Json::Object();
    for (const auto& [member, column] : kDeviceColumns) {
      device.Member(member) = ToJson(counters.Number(absl::StrCat("net.", name, ".", column)));
    }
  }
  return out;
}

}  // namespace

absl::StatusOr<Json> FormatProcesses(absl::string_view report, absl::string_view ps_args,
                                     absl::Time now) {
  SKIFF_ASSIGN_OR_RETURN(const std::string format, ColumnsOfOptions(ps_args));
  std::vector<std::string> titles;
  std::vector<absl::string_view> fields;
  for (const absl::string_view item : absl::StrSplit(format, ',')) {
    const std::pair<absl::string_view, absl::string_view> named =
        absl::StrSplit(item, absl::MaxSplits('=', 1));
    const auto* const column =
        std::find_if(std::begin(kPsColumns), std::end(kPsColumns),
                     [&](const PsColumn& each) { return each.name == named.first; });
    if (column == std::end(kPsColumns)) return Unsupported(absl::StrCat("ps_args -o ", item));
    titles.emplace_back(named.second.empty() ? column->title : named.second);
    fields.push_back(column->field);
  }
  std::vector<Json> rows;
  for (const absl::string_view line : absl::StrSplit(report, '\n', absl::SkipEmpty())) {
    const ReportFields process(line, '\t', '=');
    Json& row = rows.emplace_back(Json::Array());
    for (const auto field : fields) row.items().push_back(ToJson(CellOf(process, field, now)));
  }
  return JsonObject({{"Titles", titles}, {"Processes", std::move(rows)}});
}

Json FormatStats(absl::string_view report, absl::Time now, const Json& previous) {
  const ReportFields counters(report, '\n', ' ');
  const std::string never = FormatTimestamp(absl::InfinitePast());
  const Json* const previous_cpu = previous.Find("cpu_stats");
  Json pids = JsonObject({{"current", counters.Number("pids.current")}});
  if (const int64_t limit = counters.Number("pids.limit")) pids.Member("limit") = ToJson(limit);
  return JsonObject({
      {"read", report.empty() ? never : FormatTimestamp(now)},
      {"preread", previous.is_null() ? never : previous.TextOf("read")},
      {"pids_stats", std::move(pids)},
      {"blkio_stats", JsonObject({{"io_service_bytes_recursive", nullptr}})},
      {"num_procs", 0},
      {"storage_stats", Json::Object()},
      {"cpu_stats", CpuStats(counters)},
      {"precpu_stats", previous_cpu != nullptr ? *previous_cpu : CpuStats({"", '\n', ' '})},
      {"memory_stats", MemoryStats(counters)},
      {"networks", NetworkStats(counters)},
  });
}

}  // namespace skiff::docker
