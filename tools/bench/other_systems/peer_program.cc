#include "tools/bench/other_systems/peer_program.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <sstream>
#include <system_error>
#include <utility>

#include "tools/bench/meeting.h"
#include "transport/system/programs.h"

namespace headrace::bench {
namespace {

// The calling process becomes the program. Returns only if that fails.
Result<void> become_logged(std::vector<std::string>& words, const std::string& log) {
  const int fd = ::creat(log.c_str(), 0600);
  ::dup2(fd, STDOUT_FILENO);
  ::dup2(fd, STDERR_FILENO);
  const auto argv = transport::to_argv(words);
  ::execvp(argv[0], argv.data());
  // Debian puts servers there, outside the $PATH of an ordinary user.
  ::execv(("/usr/sbin/" + words.front()).c_str(), argv.data());
  return fail(Code::kNotFound, "cannot start it: " + std::generic_category().message(errno));
}

}  // namespace

Result<PeerDriver> build_driver(const PeerServer& peer, const Scratch& scratch) {
  const std::string log = scratch.file("log");
  const std::string program = scratch.file("driver");
  std::ofstream(program + ".c") << peer.driver;
  const auto version = first_line_of_run({peer.server, "--version"}, log);
  const auto built = version.and_then([&](const std::string&) {
    return first_line_of_run({"cc", "-O2", "-o", program, program + ".c", peer.library}, log);
  });
  if (built) return PeerDriver{program, *version};
  return fail(built.error().code,
              built.error().message + "; install the packages " + peer.packages);
}

Result<std::vector<ServerPort>> reserve_loopback_ports(std::size_t count) {
  std::vector<ServerPort> ports;
  while (ports.size() < count) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* generic = static_cast<sockaddr*>(static_cast<void*>(&address));
    transport::Descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int on = 1;
    if (::bind(socket.get(), generic, size) != 0 ||
        ::getsockname(socket.get(), generic, &size) != 0 ||
        ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0)
      return fail(Code::kInUse, "cannot find free ports on loopback");
    ports.push_back({std::move(socket), std::to_string(ntohs(address.sin_port))});
  }
  return ports;
}

Result<void> start_logged(Crew& crew, std::vector<std::string> words, const std::string& log) {
  const auto last_line = [log] {
    std::ostringstream output;
    output << std::ifstream(log).rdbuf();
    return last_line_of(output.str());
  };
  return crew.start(
      words.front(), {}, [&] { return become_logged(words, log); }, last_line);
}

Result<std::string> first_line_of_run(std::vector<std::string> words, const std::string& log) {
  const auto first_line = [&] {
    std::string line;
    std::getline(std::ifstream(log), line);
    return line;
  };
  Crew crew;
  const auto started = crew.start(
      words.front(), {}, [&] { return become_logged(words, log); }, first_line);
  return started.and_then([&] { return crew.wait(kCase); }).map(first_line);
}

Result<double> measure_with_server(const PeerServer& peer, const std::filesystem::path& directory,
                                   const ServerFlags& flags, std::vector<std::string> arguments,
                                   const Machines& machines) {
  const auto made = Scratch::make(directory);
  if (!made) return fail(made.error());
  const Scratch& scratch = **made;
  const auto driver = build_driver(peer, scratch);
  if (!driver) return fail(driver.error());
  machines.enter(0);
  const auto ports = reserve_loopback_ports(1);
  if (!ports) return fail(ports.error());
  const std::string& port = ports->front().number;

  Crew server;
  auto command = flags(port, scratch);
  command.insert(command.begin(), peer.server);
  const auto started = start_logged(server, std::move(command), scratch.file("server.log"));
  if (!started) return fail(started.error());
  machines.enter(1);
  arguments.insert(arguments.begin(), {driver->program, port});
  const auto line = first_line_of_run(std::move(arguments), scratch.file("log"));
  if (const auto running = server.running(); !running) return fail(running.error());
  if (!line) return fail(line.error());
  double figure = 0;
  if (std::istringstream(*line) >> figure) return figure;
  return fail(Code::kInternal, "cannot read the driver's figure: " + *line);
}

}  // namespace headrace::bench
