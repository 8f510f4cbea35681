// Runs the programs of the systems that Headrace is compared with. Headrace links none of their
// libraries. Instead, a small C program, the driver, is compiled for each measurement.
//
// All functions block. Call them from a process that has no threads (see Crew).
#pragma once

#include <cstddef>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "tools/bench/lan/machines.h"
#include "tools/bench/process.h"
#include "tools/bench/scratch.h"
#include "transport/system/tcp.h"

namespace headrace::bench {

// A system that consists of a server and a C library for its clients.
struct PeerServer {
  const char* server;    // The server's program.
  const char* driver;    // The source of the driver.
  const char* library;   // The linker's flag for the library.
  const char* packages;  // The Debian packages that provide all this.
};

struct PeerDriver {
  std::string program;         // The path of the compiled driver.
  std::string server_version;  // The first line of the server's answer to --version.
};

// Compiles the driver into `scratch`. An error names the packages to install.
Result<PeerDriver> build_driver(const PeerServer& peer, const Scratch& scratch);

// A port on loopback for a server that sets SO_REUSEADDR, as Redis and NATS do. While this object
// exists, the kernel gives the port to no other connection or server.
struct ServerPort {
  transport::Descriptor socket;
  std::string number;
};
Result<std::vector<ServerPort>> reserve_loopback_ports(std::size_t count);

// Starts a program whose output and errors go to the file `log`. If the program fails, the crew's
// error includes the last line of that file.
Result<void> start_logged(Crew& crew, std::vector<std::string> words, const std::string& log);
// Runs a program, and returns the first line of its output. An error includes that line.
Result<std::string> first_line_of_run(std::vector<std::string> words, const std::string& log);

// Starts one server and runs the driver, with the server's port and then `arguments`. Returns the
// number that the driver prints. The temporary files are in `directory`. The server is on
// machine 0, and the driver starts on machine 1.
using ServerFlags =
    std::function<std::vector<std::string>(const std::string& port, const Scratch& scratch)>;
Result<double> measure_with_server(const PeerServer& peer, const std::filesystem::path& directory,
                                   const ServerFlags& flags, std::vector<std::string> arguments,
                                   const Machines& machines = {});

}  // namespace headrace::bench
