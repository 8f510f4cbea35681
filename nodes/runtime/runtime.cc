#include "core/context/owner_name.h"
#include "nodes/runtime/runtime.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <utility>

#include "core/base/name.h"
#include "core/base/text.h"
#include "core/base/timers/replicas.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/rows/hosts.h"
#include "core/store/meta.h"
#include "core/trust/authority.h"
#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"
#include "nodes/events/event_clock.h"
#include "nodes/runtime/start_checks.h"
#include "nodes/storage/incarnation.h"
#include "nodes/storage/stopped_store.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"
#include "nodes/threads/signals.h"
#include "nodes/threads/thread.h"
#include "nodes/trust/adopted_users.h"
#include "nodes/trust/last_store.h"
#include "nodes/trust/secure_seed.h"
#include "transport/system/interfaces.h"
#include "transport/system/standard_streams.h"
#include "transport/sockets.h"

namespace headrace::runtime {

namespace {

constexpr Millis kLinger{200};         // for what was said last
constexpr Millis kReturnWithin{300};   // of callbacks whose calls end with the node
constexpr Millis kInboxesWithin{1'000};  // what is left in them is kept
constexpr Millis kFlushWithin{5'000};  // of a disk, or of subscribers, that answer at all
constexpr Millis kConfirmedWithin{1'000};  // after the last bytes have left
constexpr const char* kHasStalled = "; the transfer has stalled";

// Beside a daemon on its usual port, a node prefers the ports that the firewall rules of
// docs/operations/network.md admit. Each node takes three. That page leaves 7430 to the user.
// The highest ports come first, because users tend to number their own nodes upwards.
std::vector<std::uint16_t> ports_to_try(const Setup& setup) {
  if (!setup.internal.is_beside_daemon) return {setup.listen.port};
  return {7445, 7442, 7439, 7436, 7433, 7426, 7423, setup.listen.port};
}

// A node that would discover the installation at the default address joins $HEADRACE_NODE instead,
// so that the nodes and the clients of a program use the same installation.
void join_node_in_environment(NodeOptions& options, const InternalOptions& internal) {
  const char* named = std::getenv("HEADRACE_NODE");
  if (named == nullptr || *named == '\0' || internal.is_service || internal.set) return;
  if (!options.join.empty() || (!options.owner.empty() && !is_node_name(options.owner))) return;
  if (const auto plain = make_setup(options, {}); plain && plain->keeps_installations_apart)
    options.join = {named};
}

}  // namespace

Runtime::Runtime(Setup setup)
    : setup_(std::move(setup)),
      places_(limits::kPendingCalls, limits::kPendingCallBytes),
      callbacks_(1, limits::kStandIns, setup_.internal.signals, &own_loop_),
      jobs_(1 + setup_.internal.callback_threads, 0, setup_.internal.signals, &own_loop_),
      notes_(callbacks_, setup_.options, setup_.internal.log),
      done_(callbacks_, places_, log()) {}

Result<std::shared_ptr<Runtime>> Runtime::open(NodeOptions options, InternalOptions internal) {
  transport::fill_standard_streams();
  confine_to_test(options);
  join_node_in_environment(options, internal);
  const auto seed = internal.set || internal.supervisor ? FollowedSeed{} : follow_secure_seed(options);
  internal.is_beside_daemon |= seed.is_beside_daemon;
  const bool is_relative = options.data.is_relative();
  auto setup = make_setup(std::move(options), std::move(internal));
  if (!setup) return fail(setup.error());
  if (auto good = check_data_directory(*setup, is_relative); !good) return fail(good.error());
  if (seed.warning) setup->protection.warnings.push_back(*seed.warning);
  // In a child made by fork there are none of the threads: what is here is the parent's, and is
  // never ended.
  std::shared_ptr<Runtime> runtime(new Runtime(std::move(*setup)), [](Runtime* ended) {
    if (ended->usable()) delete ended;
  });
  if (auto up = runtime->bring_up(); !up) return fail(up.error());
  return runtime;
}

Result<void> Runtime::inherited() {
  return fail(Code::kClosed,
              "this node belongs to the parent process; open a new node in a forked child");
}

Result<void> Runtime::has_no_events() {
  return fail(Code::kInvalid,
              "a leaf cannot subscribe, publish best-effort events or send requests; use a client "
              "for those, or publish the event as durable; a node is a leaf because of the option `leaf`, "
              "or because its credential has the role worker");
}

Result<void> Runtime::bring_up() {
  auto threads = callbacks_.reserve(setup_.internal.callback_threads);
  if (!threads) return fail(threads.error());
  callback_threads_ = std::move(*threads);
  std::unique_ptr<Storage> storage;
  if (setup_.keeps()) {
    setup_.internal.store.note = log();
    setup_.internal.store.on_sync = [this](Micros duration) { board_.count_sync(duration); };
    auto opened = open_storage(setup_);
    if (!opened) return fail(opened.error());
    storage = std::move(*opened);
  }
  const auto incarnation = make_identity_and_name(storage.get());
  if (!incarnation) return fail(incarnation.error());
  adopt_admitted_users();
  if (auto bound = open_sockets(); !bound) return bound;
  stop_fd_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (stop_fd_ < 0)
    return fail(Code::kFull, "out of file descriptors; raise the limit of open files (ulimit -n)");
  make_plane(*incarnation);
  return start_threads(std::move(storage), *incarnation);
}

Result<Incarnation> Runtime::make_identity_and_name(Storage* storage) {
  const auto& supervisor = setup_.internal.supervisor;
  const auto& set = setup_.internal.set;
  auto identity = storage != nullptr && !set ? keep_identity(setup_.options.data)
                  : supervisor               ? identity_from_key(supervisor->secret_key)
                                             : make_identity();
  if (!identity) return fail(identity.error());
  if (set) identity->id = set->id;
  if (setup_.options.leaf) {
    const auto& credential = setup_.protection.security.credential;
    identity->id = trust::leaf_id(credential ? std::optional(credential->certificate.key) : std::nullopt,
                                  identity->key_bytes());
  }
  setup_.identity = std::move(*identity);
  WriteBatch name_row;
  if (storage != nullptr && !set) {
    if (auto read = recall_last_start(storage->store(), name_row); !read) return fail(read.error());
  }
  if (setup_.options.name.empty()) {
    const auto words = name_of(setup_.identity.id);
    const auto name = display_name(host_of(words, setup_.options.tags), words);
    setup_.options.name = name.size() <= limits::kNameBytes ? name : words;
  }
  if (storage == nullptr) return begin_incarnation(wall_now());
  return begin_incarnation(storage->store(), wall_now(), 0, std::move(name_row));
}

// Commands and other nodes refer to a store by its name, so a start without a name keeps the last one.
Result<void> Runtime::recall_last_start(Store& store, WriteBatch& name_row) {
  const auto snapshot = store.snapshot();
  if (!snapshot) return fail(snapshot.error());
  setup_.is_new_store = is_new_store(**snapshot);
  std::string& name = setup_.options.name;
  if (!name.empty()) {
    meta::set_given_name(name_row, name);
  } else if (const auto last = meta::given_name(**snapshot).value_or(""); check_node_name(last)) {
    name = last;
  }
  return {};
}

// After a restart of all machines, no other node remembers the store that belongs at this port.
void Runtime::record_place() {
  record_data_directory(setup_, transport_->control_endpoint().port);
  const auto port = setup_.listen.port;
  if (port == 0) return;
  const auto& data = setup_.options.data;
  set_last_secure_store(port, trust::listens_securely(setup_.protection.security.mode) ? data : "");
}

void Runtime::describe_opened_store() {
  const auto place = printable(setup_.options.data.native());
  setup_.opened_store =
      setup_.is_new_store
          ? Note{LogCode::info("store.created"), "created a new store in " + place}
          : Note{LogCode::info("store.opened"),
                 "opened the store in " + place + ", with " + count_of(loop_->unfinished_jobs(), "unfinished job")};
  record_place();
  if (setup_.internal.logs_opened_store) log()(setup_.opened_store->code, setup_.opened_store->text);
}

// Beacons on loopback and beacons on the LAN do not reach each other. A node that may be apart
// (core/context/installation.h) neither passes on nor adopts users through discovery.
transport::PrivateNode Runtime::as_private_node() const {
  const auto& options = setup_.options;
  const bool names_owner_by_address = !options.owner.empty() && !is_node_name(options.owner);
  const bool may_be_apart = setup_.internal.is_service ? setup_.listen != default_endpoint()
                                                       : !options.join.empty() || names_owner_by_address;
  const std::uint64_t port = setup_.keeps_installations_apart && may_be_apart ? 0 : setup_.beacon_port;
  return {setup_.cluster, port == 0 ? 0 : 2 * port + (setup_.options.lan ? 1U : 0U),
          transport_ ? transport_->control_endpoint() : transport::Endpoint{}};
}

// The node of a replica set admits the same users as its host.
void Runtime::adopt_admitted_users() {
  auto& security = setup_.protection.security;
  const bool has_chosen = setup_.options.is_private || !setup_.options.allow_users.empty();
  if (trust::listens_securely(security.mode) || has_chosen || setup_.internal.set || setup_.options.leaf) return;
  auto seeds = setup_.options.join;
  if (!setup_.options.owner.empty()) seeds.push_back(setup_.options.owner);
  auto adopted = adopt_users(as_private_node(), seeds);
  if (!adopted) return;
  security.admitted_users = std::move(adopted->users);
  std::vector<std::string> ids;
  for (const auto user : security.admitted_users) ids.push_back(std::to_string(user));
  log()(LogCode::info("security.users_adopted"),
        "like the node at " + adopted->node + ", this node admits root and the users with these IDs: " +
            join_texts(ids) + "; --private or --allow-user chooses other users");
}

Result<void> Runtime::open_sockets() {
  for (const auto port : ports_to_try(setup_)) {
    auto transport = transport::Transport::open({.node = setup_.identity.id,
                                                 .listen = {setup_.listen.host, port},
                                                 .traffic = setup_.internal.traffic,
                                                 .security = setup_.protection.security,
                                                 .unix_sockets = setup_.options.unix_sockets,
                                                 .leaf = setup_.options.leaf});
    if (transport) {
      transport_.emplace(std::move(*transport));
      break;
    }
    if (port == setup_.listen.port || transport.error().code != Code::kInUse)
      return fail(with_store_at_address(transport.error(), setup_));
  }
  const auto& security = setup_.protection.security;
  if (security.admitted_users.size() > 1 && !trust::listens_securely(security.mode))
    private_name_.emplace(as_private_node());
  if (setup_.options.leaf) {
    setup_.place.loopback = transport::loopback_id();
  } else {
    setup_.place = place_of(transport_->control_endpoint(), transport_->data_endpoint());
  }
  for (const auto& warning : setup_.protection.warnings) log()(warning.code, warning.text);
  return {};
}

void Runtime::make_plane(Incarnation incarnation) {
  EventPlaneHooks hooks;
  hooks.mono = mono_now;
  hooks.wall = [clock = EventClock()]() mutable { return clock.now(); };
  hooks.wake = [this] { loop_->send_events(); };
  hooks.schedule = [this](RegistrationId id) { schedule(id); };
  hooks.part_with = [this](std::shared_ptr<const void> held) { part_with(std::move(held)); };
  hooks.note = log();
  hooks.in_callback = [this] { return in_callback(); };
  hooks.send_control = [this](const NodeId& to, Bytes message) {
    loop_->events().send_control(to, std::move(message));
  };
  hooks.sending_to = [this] { return loop_->sending_to(); };
  hooks.registrations_changed = [this](Bytes registrations) {
    loop_->events().set_registrations(std::move(registrations));
  };
  EventPlaneConfig config{setup_.identity.id, incarnation, setup_.cluster,
                          setup_.internal.callbacks_on_loop};
  config.knows_cluster = false;
  config.shared_memory = setup_.options.shared_memory;
  config.pool_bytes = setup_.options.shared_memory_size;
  config.sealed_pool = setup_.protection.security.credential != nullptr;
  plane_ = std::make_unique<EventPlane>(config, std::move(hooks));
}

Result<void> Runtime::start_threads(std::unique_ptr<Storage> storage, Incarnation incarnation) {
  loop_ = std::make_unique<Loop>(LoopParts{
      setup_, *transport_, *plane_, done_, board_, log(),
      [this](RegistrationId id) { schedule(id); },
      [this](RegistrationId id) {
        if (callbacks_.by_program()) return schedule(id);
        callbacks_.run_here([this, id] { plane_->run(id); });
      },
      durables_, callbacks_,
      [this] {
        stop();
        callbacks_.push([this] { plane_->shut(); });
      }});
  if (auto opened = loop_->open(std::move(storage), incarnation); !opened) return opened;
  if (setup_.keeps() && !setup_.internal.set) describe_opened_store();
  auto started = loop_->start();
  has_started_ = loop_->started();
  return started;
}

void Runtime::schedule(RegistrationId id) {
  callbacks_.push([this, id] { plane_->run(id); });
}

void Runtime::part_with(std::shared_ptr<const void> held) {
  callbacks_.push([held = std::move(held)] {});
}

Log Runtime::log() {
  return [this](LogCode code, std::string text) {
    if (usable()) notes_.add(code, std::move(text), mono_now());
  };
}

Runtime::~Runtime() {
  end();
  if (closer_.joinable()) closer_.detach();  // This is that thread.
  if (stop_fd_ >= 0) ::close(stop_fd_);
}

Result<void> Runtime::close(Millis drain) {
  if (!usable()) return {};
  if (in_callback()) {
    return fail(Code::kInvalid,
                "a callback cannot close its own node, because close() waits for callbacks; call "
                "stop() instead");
  }
  const auto drained_by = deadline_after(mono_now(), drain);
  auto closer = take_closer(drained_by);
  stop_consumers();
  // Without a drain time, no event callback starts on the program's thread any more.
  if (drain <= Millis{0}) shut_down(drained_by);
  if (closer.joinable()) own_loop_.run_during([&] { closer.join(); });
  Result<void> closed;
  own_loop_.run_during([&] { closed = close_here(drained_by); });
  return closed;
}

Result<void> Runtime::close_async(Millis drain, Then<void> done) {
  if (auto ours = usable(); !ours) return ours;
  const std::lock_guard lock(closer_mutex_);
  if (is_closing_) return fail(Code::kClosed, "the node is closed, or is closing already");
  const auto drained_by = deadline_after(mono_now(), drain);
  stop_consumers();
  auto thread = start_thread("hr-close", [this, self = shared_from_this(), drained_by, done = std::move(done)]() mutable {
    // `done` does not count as a callback of the node, so it may destroy the node.
    auto tell = [this, done = std::move(done), closed = close_here(drained_by)] { done_.call([&] { done(closed); }); };
    if (own_loop_.taken()) return own_loop_.push(std::move(tell));
    const SignalMask::Scope open(setup_.internal.signals);
    tell();
  });
  if (!thread) return fail(thread.error());
  closer_ = std::move(*thread);
  is_closing_ = true;
  return {};
}

// Returns the thread of close_async(), if the caller must join it, and limits that thread's drain.
std::thread Runtime::take_closer(MonoTime drained_by) {
  const std::lock_guard lock(closer_mutex_);
  is_closing_ = true;
  if (!closer_.joinable() || closer_.get_id() == std::this_thread::get_id()) return {};
  drain_limit_ = drained_by;
  return std::move(closer_);
}

// No slot takes another job after this call, which never blocks.
void Runtime::stop_consumers() {
  if (!has_started_) return;
  for (const auto& slots : all_slots()) slots->stop_starting();
  loop_->post([](Loop& loop) {
    loop.jobs().stop_consuming();
    loop.jobs().runs().stop_all(StopReason::kClosing);
  });
}

// Other threads must run the callbacks meanwhile.
Result<void> Runtime::close_here(MonoTime drained_by) {
  const std::lock_guard lock(close_mutex_);
  shut_down(drained_by);
  // The limit applies once, so that a further close() can wait longer for the callbacks.
  drained_by = std::min(drained_by, drain_limit_.exchange(kNever));
  if (end_callbacks(std::max(drained_by, mono_now() + kReturnWithin))) return {};
  std::string left;
  for (const auto& text : running()) left += (left.empty() ? "" : ", ") + text;
  return fail(Code::kTimeout,
              "the node is closed and its jobs were requeued, but callbacks " +
                  std::string("are still running: ") +
                  (left.empty() ? "a `done` callback, or the log callback" : left));
}

void Runtime::end() {
  if (close(Millis{0})) return;
  own_loop_.run_during([this] {
    const std::lock_guard lock(close_mutex_);
    end_callbacks(kNever);
  });
}

void Runtime::shut_down(MonoTime drained_by) {
  const std::lock_guard lock(shut_down_mutex_);
  if (std::exchange(closed_, true)) return;
  if (has_started_) wind_down(drained_by);
  stop();
  board_.set_closed();
  places_.close();
  for_plain_.close();
  if (plane_) plane_->close();
  if (has_started_) loop_->join(kLinger);
  private_name_.reset();
  if (plane_) plane_->end_shared_memory();
  std::unique_lock callbacks_lock(slots_mutex_);
  const auto callbacks = std::move(on_closed_);
  callbacks_lock.unlock();
  for (const auto& weak : callbacks) {
    if (const auto callback = weak.lock()) (*callback)();
  }
}

void Runtime::on_closed(std::weak_ptr<const std::function<void()>> callback) {
  if (!usable()) return;
  const std::lock_guard lock(slots_mutex_);
  std::erase_if(on_closed_, [](const auto& one) { return one.expired(); });
  on_closed_.push_back(std::move(callback));
}

// Those that are left find every call closed. Whoever returns now is not heard any more.
bool Runtime::end_callbacks(MonoTime until) {
  for (const auto& slots : all_slots()) {
    slots->end();
    const auto abandoned = slots->abandon();
    slots->withdraw();
    if (!abandoned.empty() && setup_.internal.logs_abandoned_jobs) {
      log()(LogCode::warning("node.jobs_abandoned"),
            "closing with " + count_of(abandoned.size(), "unfinished deferred job") + ", such as " +
                abandoned.front() + "; such jobs may run again; allow more time with close(drain)");
    }
    const std::lock_guard lock(slots_mutex_);
    abandoned_jobs_.insert(abandoned_jobs_.end(), abandoned.begin(), abandoned.end());
  }
  const bool told = done_.wait_idle(until);
  notes_.close(std::max(until, mono_now() + kReturnWithin));
  return told && callbacks_.close(until) && jobs_.close(until);
}

std::vector<std::shared_ptr<Slots>> Runtime::all_slots() {
  const std::lock_guard lock(slots_mutex_);
  std::vector<std::shared_ptr<Slots>> all;
  for (const auto& one : slots_) {
    if (auto slots = one.lock()) all.push_back(std::move(slots));
  }
  return all;
}

std::vector<std::string> Runtime::abandoned_jobs() {
  const std::lock_guard lock(slots_mutex_);
  return abandoned_jobs_;
}

std::vector<std::string> Runtime::running() {
  auto all = plane_ ? plane_->running() : std::vector<std::string>();
  for (const auto& name : durables_.running()) all.push_back("an event for " + name);
  for (const auto& slots : all_slots()) {
    for (auto& job : slots->running()) all.push_back(std::move(job));
  }
  return all;
}

// In this order: what began may end, then nothing begins, then what was done is written and said.
void Runtime::wind_down(MonoTime drained_by) {
  const auto drain = [this](const auto& is_done, MonoTime until) {
    loop_->wait_until([this, is_done](Loop& loop) { return is_done(loop) || mono_now() >= drain_limit_.load(); }, until);
  };
  if (!durables_.names().empty()) {
    drain([](Loop& loop) { return loop.inboxes_empty(); }, std::min(drained_by, mono_now() + kInboxesWithin));
  }
  durables_.close();
  drain([](Loop& loop) { return loop.jobs().is_idle(); }, drained_by);
  places_.shut();
  plane_->shut();
  loop_->post([this](Loop&) { plane_->refuse_events(); });
  drain([this](Loop& loop) { return loop.adds_idle() && plane_->idle() && done_.idle(); }, drained_by);
  plane_->close();
  const auto flushed_by = mono_now() + kFlushWithin;
  send_the_rest(drained_by, flushed_by);
  loop_->wait_until([](Loop& loop) { return loop.relayed(); }, flushed_by);
  loop_->wait_until([](Loop& loop) { return loop.commits_idle(); }, mono_now() + kFlushWithin);
  loop_->post([](Loop& loop) { loop.resign(); });
  loop_->wait_until([](Loop& loop) { return loop.has_resigned(); }, mono_now() + timers::kResignWithin);
  loop_->post([](Loop& loop) { loop.leave(); });
  loop_->wait_until([](Loop& loop) { return loop.links_idle(); }, mono_now() + kLinger);
}

// Results and best-effort events exist only in memory, so they get time while they advance.
void Runtime::send_the_rest(MonoTime drained_by, MonoTime flushed_by) {
  const auto until = [&] { return std::max(std::min(drained_by, drain_limit_.load()), flushed_by); };
  const auto is_done = [this](Loop& loop) {
    return plane_->all_arrived() && plane_->unconfirmed_nodes() == 0 && loop.ends_told();
  };
  const auto sends = [](Loop& loop) { return !loop.sending_to().empty(); };
  const auto lanes_move = [this](Loop&) { return !plane_->all_arrived(); };
  const auto loop_runs = [this] { return loop_->post([](Loop&) {}); };  // A fenced loop has ended.
  // The data lane connects at its first use.
  auto progress_at = mono_now();
  const auto may_arrive = [&] {
    return loop_->wait_until([since = progress_at](Loop& loop) { return mono_now() < since + kConfirmedWithin + loop.time_to_connect(); }, {});
  };
  do {
    if (loop_->wait_until(is_done, std::min(until(), mono_now() + kLinger))) return;
    if (loop_->wait_until(sends, {})) progress_at = mono_now();
  } while (mono_now() < until() && !interrupted() && loop_runs() &&
           (may_arrive() || loop_->wait_until(lanes_move, {})));

  const std::string why = mono_now() >= until() ? "; allow more time with close(drain) or --drain"
                                                : kHasStalled;
  warn_of_abandoned_events(plane_->unconfirmed_nodes(), why);
  if (loop_->wait_until([](Loop& loop) { return !loop.ends_told(); }, {})) {
    log()(LogCode::warning("node.results_abandoned"),
          "closing although the results of some jobs are unconfirmed, so those jobs may run again" + why);
  }
}

// Only the loop locks the plane, because a signal handler may have interrupted publish() on this thread.
void Runtime::send_events(MonoTime since) {
  if (!usable() || !has_started_ || board_.closed()) return;
  const auto is_done = [this, begun = mono_now(), since](Loop& loop) {
    const auto now = mono_now();
    const bool moves = !plane_->all_arrived();
    const auto nodes = plane_->unconfirmed_nodes();
    const bool may_arrive = moves || now < begun + kConfirmedWithin + loop.time_to_connect();
    if (nodes > 0 && may_arrive && now < since + kFlushWithin) return false;
    warn_of_abandoned_events(nodes, may_arrive ? "; close the node before the process ends" : kHasStalled);
    return true;
  };
  thread_local MonoTime gives_up_at;
  gives_up_at = since + kFlushWithin + kLinger;
  const auto usual = interrupt_check;
  if (usual == nullptr) interrupt_check = [] { return mono_now() >= gives_up_at; };
  loop_->wait_until(is_done, since + kFlushWithin);
  interrupt_check = usual;
}

void Runtime::warn_of_abandoned_events(std::size_t nodes, const std::string& why) {
  if (nodes == 0) return;
  log()(LogCode::warning("node.events_abandoned"),
        "closing although events for " + count_of(nodes, "node") + " are unconfirmed, so they may be lost" + why);
}

bool Runtime::is_sending_to(const NodeId& node) {
  const auto is_meant = [node](const NodeId& to) { return node.is_zero() || to == node; };
  return loop_->wait_until([is_meant](Loop& loop) { return std::ranges::any_of(loop.sending_to(), is_meant); }, {});
}

void Runtime::stop() {
  const std::uint64_t one = 1;
  if (stop_fd_ >= 0 && usable()) static_cast<void>(!::write(stop_fd_, &one, sizeof one));
}

Result<void> Runtime::run() {
  if (auto ours = usable(); !ours) return ours;
  if (in_callback()) {
    return fail(Code::kInvalid,
                "a callback cannot call run() on its own node, which is already running");
  }
  const auto signals = SignalWatch::start();
  if (!signals) return fail(signals.error());
  std::array<pollfd, 2> wait{pollfd{stop_fd_, POLLIN, 0}, pollfd{signals->fd(), POLLIN, 0}};
  const int patience = interrupt_check == nullptr ? -1 : static_cast<int>(kInterruptLook.count());
  for (;;) {
    const int ready = ::poll(wait.data(), wait.size(), patience);
    if (ready > 0 || interrupted()) return board_.check_credential();
    if (ready < 0 && errno != EINTR) return fail(Code::kInternal, "the wait failed");
  }
}

}  // namespace headrace::runtime
