// The files that a pip_install step takes from its caller: requirements files, the files that they
// include, and the archives that they name. The step's pod has them in kPipFilesDir, so the paths
// in requirements files are rewritten. All else in those files is left to pip.
//
// Threads: any. CollectPipFiles blocks on disk.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "runtime/image/file_list_packer.h"

namespace skiff::sdk {

// Below /dev, so that not even the mount point becomes part of the image.
inline constexpr char kPipFilesDir[] = "/dev/.skiff-pip";
// The requirements file in that directory that names all others.
inline constexpr char kPipTopFile[] = "requirements.txt";

// The result does not depend on where the files are. kNotFound names a file that is missing, and
// the line that includes it. kInvalidArgument: files include each other.
absl::StatusOr<std::vector<runtime::ListedFile>> CollectPipFiles(
    const std::vector<std::string>& requirements, const std::vector<std::string>& wheels);

// Returns HOST[:PORT] of an http:// URL, which pip ignores unless it is trusted; otherwise "".
std::string PlainHttpHostOf(absl::string_view url);

}  // namespace skiff::sdk
