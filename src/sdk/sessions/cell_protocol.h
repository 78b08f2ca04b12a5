// The messages between a session's client and its driver (driver.py, driver.sh), which travel on
// the interpreter's standard streams.
//
// A request is two empty lines, "MARK CODE" and "MARK" again. MARK is random for each cell. The
// driver can therefore skip what a client that died has left of its request.
//
// A record is the byte 1, MARK, a letter, a payload and a newline, amid the cell's own output:
//
//   B      On both streams: the cell begins. What came before belongs to others.
//   V      Base64, as all up to P, and possibly in several records: the value.
//   N M T  The error's name, message and traceback.
//   F P G  A figure begins; its PNG file; it is complete.
//   E      On both streams: the cell has ended. On stdout with "EXIT_CODE WAS_INTERRUPTED".
//
// The code of a cell can forge records, so they are bounded and never trusted.
//
// Threads: one at a time for each object.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "skiff/sandbox.h"

namespace skiff::sdk {

// kInvalidArgument: a shell cannot take a zero byte.
absl::StatusOr<std::string> EncodeCellRequest(SessionOptions::Language language,
                                              const std::string& mark, absl::string_view code);

// Separates one cell's records from its output, and collects its result.
class CellDecoder {
 public:
  CellDecoder(const std::string& mark, size_t max_bytes);

  // Takes the next bytes of a stream, and returns those that are now known to be output.
  std::string Feed(bool is_stderr, absl::string_view bytes);

  bool has_begun() const { return streams_[0].begun || streams_[1].begun; }
  bool has_ended() const { return streams_[0].ended && streams_[1].ended; }
  bool was_interrupted() const { return interrupted_; }
  CellResult& result() { return result_; }
  const CellResult& result() const { return result_; }

 private:
  struct Stream {
    std::string pending;  // May be the beginning of a record.
    bool begun = false;
    bool ended = false;
  };

  void OnRecord(Stream& stream, absl::string_view record);
  void Append(absl::string_view base64, std::string* field);

  const std::string prefix_;
  const size_t max_bytes_;
  size_t record_bytes_left_;
  Stream streams_[2];
  std::string figure_;
  bool interrupted_ = false;
  CellResult result_;
};

}  // namespace skiff::sdk
