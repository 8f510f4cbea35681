#include "transport/dialling/resolver.h"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <thread>
#include <utility>

#include "headrace/limits/fields.h"
#include "transport/system/interfaces.h"
#include "transport/system/mutex.h"
#include "transport/system/thread.h"

namespace headrace::transport {

namespace {

using Clock = std::chrono::steady_clock;

}  // namespace

Resolver::Hosts Resolver::ask_system(const std::string& name) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (::getaddrinfo(name.c_str(), nullptr, &wanted, &first) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> all(first, ::freeaddrinfo);
  Resolver::Hosts hosts;
  for (const auto* at = first; at != nullptr; at = at->ai_next) {
    auto host = numeric_host(at->ai_addr);
    const bool known = std::find(hosts.begin(), hosts.end(), host) != hosts.end();
    if (!host.empty() && !known && hosts.size() < Resolver::kAddresses) {
      hosts.push_back(std::move(host));
    }
  }
  std::stable_partition(hosts.begin(), hosts.end(), [](const std::string& host) {
    return host.find(':') == std::string::npos;
  });
  return hosts;
}

struct Resolver::Shared {
  struct Name {
    std::optional<Hosts> hosts;
    bool asking = false;
    Clock::time_point answered{};

    bool due() const {
      const auto kept = hosts ? kFresh : Millis{0};
      return !asking && Clock::now() - answered >= kept;
    }
  };

  void look_up(const std::string& name) {
    auto hosts = ask(name);
    const MutexLock lock(mutex);
    auto& known = names[name];
    // Keep the old addresses if the lookup fails: name servers fail more often than hosts vanish.
    if (!hosts.empty() || !known.hosts) known.hosts = std::move(hosts);
    known.asking = false;
    known.answered = Clock::now();
    --asking;
    if (answered) answered();
  }

  Mutex mutex;
  std::function<void()> answered HEADRACE_GUARDED_BY(mutex);  // Cleared by ~Resolver().
  LookUp ask;
  std::map<std::string, Name> names HEADRACE_GUARDED_BY(mutex);
  std::size_t asking HEADRACE_GUARDED_BY(mutex) = 0;
};

Resolver::Resolver(std::function<void()> answered, LookUp look_up)
    : shared_(std::make_shared<Shared>()) {
  shared_->answered = std::move(answered);
  shared_->ask = look_up ? std::move(look_up) : ask_system;
}

Resolver::~Resolver() {
  const MutexLock lock(shared_->mutex);
  shared_->answered = nullptr;
}

std::optional<Resolver::Hosts> Resolver::addresses(const std::string& name) {
  const MutexLock lock(shared_->mutex);
  if (shared_->names.size() >= limits::kMembers && !shared_->names.contains(name)) return Hosts{};
  auto& known = shared_->names[name];
  if (known.due() && shared_->asking < kAtATime) {
    auto thread = start_thread("hr-name", [shared = shared_, name] { shared->look_up(name); });
    if (thread) thread->detach();
    known.asking = thread.has_value();  // Without a thread, the next call tries again.
    shared_->asking += known.asking ? 1 : 0;
  }
  return known.hosts;
}

}  // namespace headrace::transport
