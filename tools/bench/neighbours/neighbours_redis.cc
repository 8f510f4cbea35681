// The heavy work and the small adds in Redis Streams.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "tools/bench/must.h"
#include "tools/bench/neighbours/neighbour_round.h"
#include "tools/bench/other_systems/redis_streams.h"

namespace headrace::bench {
namespace {

// A blocking connection to Redis on loopback, whose functions throw on failure. This program does
// not link hiredis, and a driver in C could not share NeighbourRound.
class RedisConnection final {
 public:
  using Command = std::initializer_list<std::string_view>;

  explicit RedisConnection(const std::string& port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(static_cast<std::uint16_t>(std::stoi(port)));
    const auto* generic = static_cast<sockaddr*>(static_cast<void*>(&address));
    const auto connects = [&] { return ::connect(socket_.get(), generic, sizeof address) == 0; };
    must(await_that(connects, kStart, "Redis to start", Millis{10}));
    const int on = 1;
    ::setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }

  // The next call() sends this command too.
  void append(Command command) {
    output_ += '*' + std::to_string(command.size()) + "\r\n";
    for (const std::string_view word : command)
      output_.append('$' + std::to_string(word.size()) + "\r\n").append(word).append("\r\n");
    ++unanswered_;
  }

  // Returns the strings and numbers of this command's reply, with nested arrays flattened.
  std::vector<std::string> call(Command command) {
    append(command);
    for (std::string_view rest = output_; !rest.empty();)
      rest.remove_prefix(
          transferred(::send(socket_.get(), rest.data(), rest.size(), MSG_NOSIGNAL)));
    output_.clear();
    std::vector<std::string> values;
    for (; unanswered_ > 0; --unanswered_) {
      values.clear();
      read_reply(values);
    }
    return values;
  }

 private:
  static std::size_t transferred(ssize_t bytes) {
    if (bytes <= 0) throw std::runtime_error("the connection to Redis has broken");
    return static_cast<std::size_t>(bytes);
  }

  // Reads up to the first line ending after at least `least` bytes.
  std::string read_line(std::size_t least = 0) {
    std::string line;
    while (line.size() < least + 2 || !line.ends_with("\r\n")) {
      if (unread_.empty())
        unread_ = {input_.data(),
                   transferred(::recv(socket_.get(), input_.data(), input_.size(), 0))};
      line += unread_.front();
      unread_.remove_prefix(1);
    }
    line.resize(line.size() - 2);
    return line;
  }

  void read_reply(std::vector<std::string>& values) {
    const std::string line = read_line(1);
    const std::string rest = line.substr(1);
    if (line[0] == '-') throw std::runtime_error("Redis has answered: " + rest);
    if (line[0] == '*') {
      for (int left = std::stoi(rest); left > 0; --left) read_reply(values);
    } else {
      values.push_back(line[0] == '$' ? read_line(std::stoul(rest)) : rest);
    }
  }

  transport::Descriptor socket_{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  std::string output_;
  std::size_t unanswered_ = 0;
  std::array<char, 16'384> input_{};
  std::string_view unread_;
};

void load_redis(const NeighbourRound& round, RedisConnection& redis) {
  const std::string large = round.large_payload();
  HeavyWork work;
  work["flood_of_adds"] = [&](auto count) {
    for (std::uint64_t n = 0; n < count;) {
      redis.append({"MULTI"});  // A batch of Headrace is all or none too.
      for (const auto end = std::min(count, n + kNeighbourBatch); n < end; ++n) {
        const std::string tag = 't' + std::to_string(n % kNeighbourTags);
        redis.append({"XADD", "batch", "*", "n", std::to_string(n), "tag", tag});
      }
      redis.call({"EXEC"});
    }
    return count;
  };
  work["large_payloads"] = [&](auto count) {
    for (std::uint64_t n = 0; n < count; ++n) redis.call({"XADD", "batch", "*", "b", large});
    return count;
  };
  work["backup"] = [&](auto count) {
    const auto reports = [&](const char* line) {
      return redis.call({"INFO", "persistence"}).at(0).find(line) != std::string::npos;
    };
    redis.call({"BGSAVE"});
    must(await_that([&] { return reports("rdb_bgsave_in_progress:0"); }, kCase, "BGSAVE",
                    Millis{20}));
    if (!reports("rdb_last_bgsave_status:ok")) throw std::runtime_error("BGSAVE has failed");
    return count;
  };
  work["purge"] = [&](auto) {
    return std::stoul(redis.call({"XTRIM", "batch", "MAXLEN", "0"}).at(0));
  };
  round.do_heavy_work(work);
}

void add_small_redis_jobs(const NeighbourRound& round, RedisConnection& redis) {
  round.add_small_jobs([&](std::uint64_t number) {
    std::string payload = std::to_string(number);
    payload.resize(100, 'x');
    return !redis.call({"XADD", "small", "*", "b", payload}).empty();
  });
}

void run_small_redis_jobs(const SharedArray<std::atomic<std::int64_t>>& starts,
                          RedisConnection& redis) {
  redis.call({"XGROUP", "CREATE", "small", "g", "0", "MKSTREAM"});
  for (;;) {
    // The reply has the stream's name, and then the ID, the field and the payload of each job.
    const auto reply =
        redis.call({"XREADGROUP", "GROUP", "g", "w", "BLOCK", "0", "STREAMS", "small", ">"});
    for (std::size_t at = 1; at + 2 < reply.size(); at += 3) {
      starts[std::stoul(reply[at + 2])] = now_ns();
      redis.append({"XACK", "small", "g", reply[at]});
    }
  }
}

}  // namespace

Result<NeighbourFigures> neighbours_in_redis(const NeighboursOptions& options) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  const auto ports = reserve_loopback_ports(1);
  if (!ports) return fail(ports.error());
  const std::string& port = ports->front().number;
  auto command = redis_flags(port, **scratch, {});
  command.insert(command.begin(), redis_peer().server);

  const SharedArray<std::atomic<std::int64_t>> starts(kMostSmallAdds);
  const NeighbourRound round(options, [&](std::uint64_t number) { return starts[number].load(); });
  const auto start = [&](Crew& crew, const char* name, auto role, const auto& argument) {
    return crew.start(name, {}, [&]() -> Result<void> {
      RedisConnection redis(port);
      role(argument, redis);
      return {};
    });
  };
  Crew services, clients;
  auto state = start_logged(services, command, (*scratch)->file("log"));
  if (state) state = start(services, "worker", run_small_redis_jobs, starts);
  if (state) state = start(clients, "small adds", add_small_redis_jobs, round);
  if (state) state = start(clients, "heavy work", load_redis, round);
  if (state) state = clients.wait(kCase);
  if (const auto running = services.running(); !running) return fail(running.error());
  return state.map([&] { return round.figures(); });
}

}  // namespace headrace::bench
