#include "tools/bench/lan/lan.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "core/base/check.h"
#include "tools/bench/meeting.h"
#include "tools/bench/usage.h"

namespace headrace::bench {
namespace {

constexpr const char* kLanSwitchRole = "the LAN's switch";
// The kernel drops a packet if this many wait for the switch to read them.
constexpr int kLanDeviceQueue = 20'000;

tl::unexpected<Error> lan_refusal(const char* what, const char* remedy) {
  const std::string why = std::generic_category().message(errno);
  return fail(Code::kForbidden, std::string("cannot ") + what + ": " + why + "; " + remedy);
}

ifreq request_for_device(std::string_view name) {
  ifreq request{};
  name.copy(request.ifr_name, IFNAMSIZ - 1);
  return request;
}

bool set_device_address(int control, unsigned long which, const std::string& text) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = ::inet_addr(text.c_str());
  ifreq request = request_for_device(kLanDevice);
  std::memcpy(&request.ifr_addr, &address, sizeof address);
  return ::ioctl(control, which, &request) == 0;
}

bool bring_device_up(int control, const char* name) {
  ifreq request = request_for_device(name);
  if (::ioctl(control, SIOCGIFFLAGS, &request) != 0) return false;
  request.ifr_flags |= IFF_UP;
  return ::ioctl(control, SIOCSIFFLAGS, &request) == 0;
}

// Gives the current namespace its loopback and its device. Returns the switch's end of the device.
Result<transport::Descriptor> create_lan_device(const std::string& address) {
  transport::Descriptor device(::open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC));
  if (!device) {
    return lan_refusal("open /dev/net/tun",
                       "run the command as root, load the kernel module tun, or give the "
                       "container this device");
  }
  ifreq kind = request_for_device(kLanDevice);
  kind.ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR;
  ifreq queue = request_for_device(kLanDevice);
  queue.ifr_qlen = kLanDeviceQueue;
  const transport::Descriptor control(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (::ioctl(device.get(), TUNSETIFF, &kind) != 0 ||
      ::ioctl(device.get(), TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) != 0 ||
      !set_device_address(control.get(), SIOCSIFADDR, address) ||
      !set_device_address(control.get(), SIOCSIFNETMASK, "255.255.255.0") ||
      !bring_device_up(control.get(), kLanDevice) || !bring_device_up(control.get(), "lo")) {
    return lan_refusal("set up a network device",
                       "run the command as root, with the capability CAP_NET_ADMIN");
  }
  // The kernel may refuse this in a user namespace. The queue then holds 500 packets.
  ::ioctl(control.get(), SIOCSIFTXQLEN, &queue);
  return device;
}

}  // namespace

Result<void> Lan::start(unsigned machines, const LinkShape& shape) {
  HEADRACE_CHECK(machines_.count == 0 && machines <= kMostLanMachines);
  machines_.count = machines;
  std::vector<transport::Descriptor> devices;
  for (unsigned machine = 0; machine < machines; ++machine) {
    if (::unshare(CLONE_NEWNET) != 0) {
      return lan_refusal("create a network namespace",
                         "run the command as root with the capability CAP_SYS_ADMIN, or under "
                         "`unshare --map-root-user`");
    }
    const auto& held = namespaces_.emplace_back(::open("/proc/self/ns/net", O_RDONLY));
    if (!held) return lan_refusal("open /proc/self/ns/net", "mount /proc");
    machines_.namespaces.at(machine) = held.get();
    auto device = create_lan_device(machines_.address(machine));
    if (!device) return fail(device.error());
    devices.push_back(std::move(*device));
  }
  return switch_.start(kLanSwitchRole, {}, [&] { return run_switch(shape, devices, *counters_); });
}

Result<Nanos> Lan::switch_time() {
  if (const auto running = switch_.running(); !running) return fail(running.error());
  return cpu_time_of(switch_.pid(kLanSwitchRole));
}

Result<void> check_lan_rights() {
  Crew crew;
  auto state = crew.start("--lan", {}, [] { return Lan().start(1, {}); });
  if (state) state = crew.wait(kStart);
  if (state) return {};
  return fail(Code::kForbidden, state.error().message);
}

}  // namespace headrace::bench
