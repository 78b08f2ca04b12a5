#include "images/dockerfile/download.h"

#include <curl/curl.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "runtime/image/layer_fetch.h"

namespace skiff::images {
namespace {

constexpr int kMostDownloadRedirects = 10;
constexpr absl::Duration kDownloadStallTimeout = absl::Seconds(60);

// Returns "" if `location` is malformed.
std::string RedirectTarget(const std::string& url, const std::string& location) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> parsed(curl_url(), curl_url_cleanup);
  char* text = nullptr;
  if (curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK ||
      curl_url_set(parsed.get(), CURLUPART_URL, location.c_str(), 0) != CURLUE_OK ||
      curl_url_get(parsed.get(), CURLUPART_URL, &text, 0) != CURLUE_OK) {
    return "";
  }
  const std::unique_ptr<char, void (*)(void*)> owner(text, curl_free);
  return text;
}

}  // namespace

absl::StatusOr<sdk::SourceFile> Download(const BuildEnvironment& environment, std::string url,
                                         const std::string& path) {
  const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  http::Client client({.proxy_from_environment = true});
  absl::Status written;
  http::BodyStream stream;
  stream.on_data = [&](absl::string_view data) {
    written = runtime::CheckDiskReserve(path);
    if (written.ok()) written = runtime::WriteAllTo(fd.get(), data);
    return written.ok();
  };
  for (int redirects = 0;; ++redirects) {
    const auto response = client.Do({.url = url,
                                     .stall_timeout = kDownloadStallTimeout,
                                     .max_body_bytes = 1 << 20,
                                     .refuse_local_addresses = !environment.is_trusted},
                                    stream, environment.cancellation);
    SKIFF_RETURN_IF_ERROR(written);
    if (absl::IsCancelled(response.status())) return response.status();
    if (!response.ok()) return absl::FailedPreconditionError(response.status().message());
    const std::string location = response->Header("Location");
    if (response->status / 100 == 3 && !location.empty() && redirects < kMostDownloadRedirects) {
      url = RedirectTarget(url, location);
      continue;
    }
    if (response->status / 100 != 2) {
      return absl::FailedPreconditionError(
          absl::StrCat("the server responded with status ", response->status));
    }
    sdk::SourceFile out{"", path};
    if (fstat(fd.get(), &out.info) != 0) return ErrnoStatus(errno, path);
    out.info.st_mode = S_IFREG | 0600;
    out.info.st_uid = out.info.st_gid = 0;
    if (absl::Time time; absl::ParseTime("%a, %d %b %Y %H:%M:%S GMT",
                                         response->Header("Last-Modified"), &time, nullptr)) {
      out.info.st_mtim = absl::ToTimespec(time);
    }
    return out;
  }
}

}  // namespace skiff::images
