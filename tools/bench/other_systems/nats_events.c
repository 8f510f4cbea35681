// Two clients of core NATS, as two processes. They do what the nodes of events.cc and latency.cc
// do. `headrace bench all` compiles and runs this program:
//
//   nats_events PORT HOST rate|latency SIZE COUNT MACHINE
//
// "rate" publishes COUNT messages of SIZE bytes. It prints the messages per second that arrived,
// from the first to the last, and fails if a message is lost. "latency" prints the median time in
// microseconds of COUNT round trips, after a tenth as many that are not counted.
//
// MACHINE is the descriptor of the second process's network namespace, or -1.
#define _GNU_SOURCE
#include <nats/nats.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { kPatienceMs = 20000, kLookMs = 20 };

// Shared by the two processes.
struct Board {
  atomic_long subscribed;  // 1 once the server knows the second process's subscription.
  atomic_long received;    // Events at the subscriber, or answers at the asker.
  atomic_long first_ns, last_ns;
};

static char url[64];
static struct Board* board;
static char* payload;
static int size;
static long total;     // Messages that the first process publishes.
static long* spent;    // The time of each round trip.
static long asked_ns;  // When the current round trip began.

static long now_ns(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000000000L + time.tv_nsec;
}

static void stop(const char* what, const char* why) {
  fprintf(stderr, "NATS: %s: %s\n", what, why);
  _exit(1);
}

static void check(natsStatus status, const char* what) {
  if (status != NATS_OK) stop(what, natsStatus_GetText(status));
}

static void enter_machine(const char* descriptor) {
  const int fd = atoi(descriptor);
  if (fd >= 0 && setns(fd, CLONE_NEWNET) != 0) stop("starting", "cannot enter the namespace");
}

// Returns false if the count has stopped below `wanted`.
static bool await_count(atomic_long* count, long wanted) {
  long seen = *count;
  for (long since = now_ns(); *count < wanted; usleep(kLookMs * 1000)) {
    if (*count != seen) seen = *count, since = now_ns();
    if (now_ns() - since > kPatienceMs * 1000000L) return false;
  }
  return true;
}

// By default the library buffers writes, which suits a high rate. Its documentation advises
// SendAsap, here `at_once`, for a program that has one message in flight.
static natsConnection* open_connection(bool at_once) {
  natsOptions* options = NULL;
  natsConnection* connection = NULL;
  check(natsOptions_Create(&options), "options");
  check(natsOptions_SetURL(options, url), "options");
  check(natsOptions_SetSendAsap(options, at_once), "options");
  natsStatus status = natsConnection_Connect(&connection, options);
  for (int left = kPatienceMs / kLookMs; status != NATS_OK && left > 0; --left) {
    usleep(kLookMs * 1000);
    status = natsConnection_Connect(&connection, options);
  }
  check(status, "connecting");
  return connection;
}

// With its default limits, the library would drop messages whenever the callback falls behind.
static void subscribe(natsConnection* connection, const char* subject, natsMsgHandler callback) {
  natsSubscription* subscription = NULL;
  check(natsConnection_Subscribe(&subscription, connection, subject, callback, NULL), subject);
  check(natsSubscription_SetPendingLimits(subscription, -1, -1), subject);
  check(natsConnection_Flush(connection), subject);
}

static void on_event(natsConnection* connection, natsSubscription* from, natsMsg* event, void* _) {
  (void)connection, (void)from, (void)_;
  if (natsMsg_GetDataLength(event) != size) stop("receiving", "a message has the wrong size");
  natsMsg_Destroy(event);
  const long before = atomic_load_explicit(&board->received, memory_order_relaxed);
  if (before == 0) board->first_ns = now_ns();
  if (before + 1 == total) board->last_ns = now_ns();
  atomic_store_explicit(&board->received, before + 1, memory_order_release);
}

static double measure_rate(natsConnection* connection) {
  for (long i = 0; i < total; ++i) {
    check(natsConnection_Publish(connection, "bench.events.0", payload, size), "publishing");
  }
  check(natsConnection_FlushTimeout(connection, kPatienceMs), "publishing");
  if (!await_count(&board->received, total)) {
    fprintf(stderr, "NATS: %ld events were lost\n", total - board->received);
    _exit(1);
  }
  return (double)(total - 1) * 1e9 / (double)(board->last_ns - board->first_ns);
}

static void ask(natsConnection* connection) {
  asked_ns = now_ns();
  check(natsConnection_Publish(connection, "bench.there", payload, size), "asking");
}

static void on_ask(natsConnection* connection, natsSubscription* from, natsMsg* event, void* _) {
  (void)from, (void)_;
  check(natsConnection_Publish(connection, "bench.back", natsMsg_GetData(event),
                               natsMsg_GetDataLength(event)),
        "answering");
  natsMsg_Destroy(event);
}

static void on_answer(natsConnection* connection, natsSubscription* from, natsMsg* event, void* _) {
  (void)from, (void)_;
  spent[board->received] = now_ns() - asked_ns;
  natsMsg_Destroy(event);
  if (++board->received < total) ask(connection);
}

static int compare_longs(const void* left, const void* right) {
  const long a = *(const long*)left, b = *(const long*)right;
  return (a > b) - (a < b);
}

static double measure_latency(natsConnection* connection, long count) {
  spent = calloc(total, sizeof(long));
  if (spent == NULL) stop("starting", "out of memory");
  subscribe(connection, "bench.back", on_answer);
  ask(connection);
  if (!await_count(&board->received, total)) stop("asking", "an answer was lost");
  long* counted = spent + (total - count);
  qsort(counted, count, sizeof(long), compare_longs);
  return (double)counted[(count - 1) / 2] / 1e3;
}

int main(int argc, char** argv) {
  if (argc != 7) stop("usage", "nats_events PORT HOST rate|latency SIZE COUNT MACHINE");
  snprintf(url, sizeof url, "nats://%s:%s", argv[2], argv[1]);
  const bool latency = strcmp(argv[3], "latency") == 0;
  const long count = atol(argv[5]);
  size = atoi(argv[4]);
  total = latency ? count / 10 + count : count;
  board = mmap(NULL, sizeof *board, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  payload = malloc(size);
  if (board == MAP_FAILED || payload == NULL) stop("starting", "out of memory");
  memset(payload, 'x', size);
  const pid_t first = getpid(), second = fork();
  if (second < 0) stop("starting", "cannot fork");
  if (second == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != first) _exit(1);
    enter_machine(argv[6]);
    subscribe(open_connection(latency), latency ? "bench.there" : "bench.events.0",
              latency ? on_ask : on_event);
    board->subscribed = 1;
    for (;;) pause();
  }

  natsConnection* connection = open_connection(latency);
  if (!await_count(&board->subscribed, 1)) stop("starting", "the subscriber is not ready");
  printf("%f\n", latency ? measure_latency(connection, count) : measure_rate(connection));
  fflush(stdout);
  _exit(0);
}
