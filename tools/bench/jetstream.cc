#include "tools/bench/jetstream.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "tools/bench/jetstream_queue_program.h"
#include "tools/bench/meeting.h"
#include "tools/bench/scratch.h"

namespace headrace::bench {
namespace {

constexpr std::size_t kNatsServers = 3;

// Different free ports on loopback, as "127.0.0.1:PORT".
Result<std::vector<std::string>> free_loopback_addresses(std::size_t count) {
  std::vector<int> sockets;
  std::vector<std::string> addresses;
  while (sockets.size() < count) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* generic = static_cast<sockaddr*>(static_cast<void*>(&address));
    const int fd = sockets.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    if (::bind(fd, generic, size) != 0 || ::getsockname(fd, generic, &size) != 0) continue;
    addresses.push_back("127.0.0.1:" + std::to_string(ntohs(address.sin_port)));
  }
  for (const int fd : sockets) ::close(fd);
  if (addresses.size() == count) return addresses;
  return fail(Code::kInUse, "cannot find free ports for the NATS servers");
}

// Starts a program whose output and errors go to the file `log`.
Result<void> start_logged(Crew& crew, std::vector<std::string> words, const std::string& log) {
  return crew.start(words.front(), {}, [&]() -> Result<void> {
    const int fd = ::creat(log.c_str(), 0600);
    ::dup2(fd, STDOUT_FILENO);
    ::dup2(fd, STDERR_FILENO);
    std::vector<char*> argv;
    argv.reserve(words.size() + 1);
    for (auto& word : words) argv.push_back(word.data());
    argv.push_back(nullptr);
    ::execvp(argv[0], argv.data());
    // Debian puts servers there, outside the $PATH of an ordinary user.
    ::execv(("/usr/sbin/" + words.front()).c_str(), argv.data());
    return fail(Code::kNotFound, "cannot start it: " + std::generic_category().message(errno));
  });
}

// Runs a program, and returns the first line of its output. An error includes that line.
Result<std::string> first_line_of_run(std::vector<std::string> words, const std::string& log) {
  Crew crew;
  const auto ended =
      start_logged(crew, std::move(words), log).and_then([&] { return crew.wait(kCase); });
  std::string line;
  std::ifstream file(log);
  std::getline(file, line);
  if (!ended) return fail(ended.error().code, ended.error().message + line);
  return line;
}

Error without_nats_tools(const Error& why) {
  return {why.code,
          why.message + "; --jetstream needs the packages nats-server, libnats-dev and gcc"};
}

// Returns the URLs for clients, with commas between them.
Result<std::string> start_nats_servers(Crew& servers, const Scratch& scratch) {
  const auto addresses = free_loopback_addresses(2 * kNatsServers);
  if (!addresses) return fail(addresses.error());
  std::string urls;
  std::string routes;
  for (std::size_t i = 0; i < kNatsServers; ++i) {
    urls += (i == 0 ? "nats://" : ",nats://") + addresses->at(i);
    routes += (i == 0 ? "nats://" : ",nats://") + addresses->at(kNatsServers + i);
  }
  for (std::size_t i = 0; i < kNatsServers; ++i) {
    const std::string name = "n" + std::to_string(i);
    const std::string config = scratch.file(name + ".conf");
    std::ofstream(config) << "server_name: " << name << "\nlisten: " << addresses->at(i)
                          << "\njetstream { store_dir: " << nlohmann::json(scratch.file(name))
                          << " }\ncluster { name: bench, listen: "
                          << addresses->at(kNatsServers + i) << ", routes: [" << routes << "] }\n";
    const auto started =
        start_logged(servers, {"nats-server", "-c", config}, scratch.file(name + ".log"));
    if (!started) return fail(started.error());
  }
  return urls;
}

}  // namespace

Result<nlohmann::json> measure_jetstream(const ReplicasOptions& options, const Progress& progress) {
  if (progress) progress("JetStream", 0);
  const auto made = Scratch::make(options.directory);
  if (!made) return fail(made.error());
  const Scratch& scratch = **made;
  const std::string log = scratch.file("log");
  const std::string program = scratch.file("jetstream_queue");
  std::ofstream(program + ".c") << jetstream_queue::kProgram;
  const auto version = first_line_of_run({"nats-server", "--version"}, log);
  if (!version) return fail(without_nats_tools(version.error()));
  const auto built = first_line_of_run({"cc", "-O2", "-o", program, program + ".c", "-lnats"}, log);
  if (!built) return fail(without_nats_tools(built.error()));

  Crew servers;
  const auto urls = start_nats_servers(servers, scratch);
  if (!urls) return fail(urls.error());
  const auto count = options.parts.contains("rate") ? options.count : 0;
  const auto starts = options.parts.contains("latency") ? options.starts : 0;
  const auto line = first_line_of_run({program, *urls, std::to_string(count),
                                       std::to_string(options.window), std::to_string(starts)},
                                      log);
  if (const auto running = servers.running(); !running) return fail(running.error());
  if (!line) return fail(line.error());
  double jobs_per_s = 0;
  double start_p50_us = 0;
  if (!(std::istringstream(*line) >> jobs_per_s >> start_p50_us)) {
    return fail(Code::kInternal, "cannot read the figures of JetStream: " + *line);
  }
  nlohmann::json figures{{"jetstream", *version},
                         {"acknowledged_jetstream", "written on two of three servers, not synced"}};
  if (count > 0) figures["jobs_per_s_jetstream"] = jobs_per_s;
  if (starts > 0) figures["start_p50_us_jetstream"] = start_p50_us;
  return figures;
}

}  // namespace headrace::bench
