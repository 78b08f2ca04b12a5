// Tells systemd about the state of a unit with Type=notify (sd_notify(3)). Without NOTIFY_SOCKET in
// the environment it does nothing.
//
// Threads: construct it before any thread starts, because it changes the environment. Then any.
#pragma once

#include <string>

namespace skiff::cli {

class ServiceNotifier {
 public:
  // Takes NOTIFY_SOCKET out of the environment, so that no child process inherits it.
  ServiceNotifier();

  // `status` is the line that `systemctl status` shows.
  void Ready(const std::string& status) const { Send("READY=1\nSTATUS=" + status); }
  void Stopping() const { Send("STOPPING=1"); }

 private:
  void Send(const std::string& message) const;

  std::string socket_path_;  // A leading "@" means the abstract namespace.
};

}  // namespace skiff::cli
