// The producer and the worker of a JetStream work queue with three replicas, as two processes.
// `headrace bench all` and `headrace bench replicas --jetstream` compile and run this program:
//
//   jetstream_queue URLS COUNT WINDOW STARTS MACHINE
//
// It adds and runs COUNT jobs of 100 bytes with at most WINDOW unacknowledged, and then STARTS jobs
// one at a time. It prints the jobs per second, and the median time in microseconds from an add to
// the start of its job. It fails if a job does not run.
//
// MACHINE is the descriptor of the worker's network namespace, or -1.
#define _GNU_SOURCE
#include <nats/nats.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { kPayloadBytes = 100, kFetch = 500, kPatienceMs = 60000 };

// Shared by the two processes.
struct Board {
  atomic_long created;     // 1 once the stream exists.
  atomic_long finished;    // Different jobs that the worker has run and acknowledged.
  atomic_long start_ns[];  // By the number of the job.
};

static const char* urls;
static struct Board* board;

static long now_ns(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000000000L + time.tv_nsec;
}

static void stop(const char* what, const char* why) {
  fprintf(stderr, "JetStream: %s: %s\n", what, why);
  _exit(1);
}

static void check(natsStatus status, const char* what) {
  if (status != NATS_OK) stop(what, natsStatus_GetText(status));
}

static void enter_machine(const char* descriptor) {
  const int fd = atoi(descriptor);
  if (fd >= 0 && setns(fd, CLONE_NEWNET) != 0) stop("starting", "cannot enter the namespace");
}

static void await_count(atomic_long* count, long wanted) {
  long seen = *count;
  for (long since = now_ns(); *count < wanted; usleep(100)) {
    if (*count != seen) seen = *count, since = now_ns();
    if (now_ns() - since > kPatienceMs * 1000000L) stop("waiting for jobs", "no progress");
  }
}

static void on_refused_add(jsCtx* context, jsPubAckErr* error, void* closure) {
  (void)context, (void)closure;
  stop("an add", error->ErrText != NULL ? error->ErrText : natsStatus_GetText(error->Err));
}

// Without `at_once`, the library collects writes for about a millisecond, which suits a high rate.
static jsCtx* open_jetstream(long window, bool at_once) {
  natsOptions* options = NULL;
  natsConnection* connection = NULL;
  const char* servers[3];
  char* list = strdup(urls);
  int count = 0;
  while (count < 3 && list != NULL) servers[count++] = strsep(&list, ",");
  check(natsOptions_Create(&options), "options");
  check(natsOptions_SetServers(options, servers, count), "servers");
  check(natsOptions_SetSendAsap(options, at_once), "options");
  natsStatus status = natsConnection_Connect(&connection, options);
  for (int left = kPatienceMs / 100; status != NATS_OK && left > 0; --left) {
    usleep(100000);
    status = natsConnection_Connect(&connection, options);
  }
  check(status, "connecting");
  jsOptions settings;
  jsOptions_Init(&settings);
  settings.PublishAsync.MaxPending = window;
  settings.PublishAsync.StallWait = kPatienceMs;
  settings.PublishAsync.ErrHandler = on_refused_add;
  jsCtx* context = NULL;
  check(natsConnection_JetStream(&context, connection, &settings), "opening");
  return context;
}

// The servers refuse the stream until they have met and elected a leader.
static void create_stream(jsCtx* context) {
  const char* subjects[] = {"rate", "latency"};
  jsStreamConfig stream;
  jsStreamConfig_Init(&stream);
  stream.Name = "JOBS";
  stream.Subjects = subjects;
  stream.SubjectsLen = 2;
  stream.Retention = js_WorkQueuePolicy;
  stream.Storage = js_FileStorage;
  stream.Replicas = 3;
  const long deadline = now_ns() + kPatienceMs * 1000000L;
  natsStatus status;
  while ((status = js_AddStream(NULL, context, &stream, NULL, NULL)) != NATS_OK) {
    if (now_ns() > deadline) check(status, "creating the stream");
    usleep(200000);
  }
}

// Runs the jobs of `subject` until `total` have finished. The last acknowledgement is confirmed.
static void work(const char* subject, long total, bool one_at_a_time) {
  jsCtx* context = open_jetstream(1, one_at_a_time);
  jsSubOptions options;
  jsSubOptions_Init(&options);
  options.Stream = "JOBS";
  options.ManualAck = true;
  options.Config.AckPolicy = js_AckExplicit;
  options.Config.MaxAckPending = 65536;
  natsSubscription* consumer = NULL;
  check(js_PullSubscribe(&consumer, context, subject, subject, NULL, &options, NULL), "consuming");
  while (board->finished < total) {
    natsMsgList jobs = {0};
    const natsStatus status =
        natsSubscription_Fetch(&jobs, consumer, one_at_a_time ? 1 : kFetch, 1000, NULL);
    if (status != NATS_TIMEOUT) check(status, "fetching");
    for (int i = 0; i < jobs.Count; ++i) {
      long number = 0, none = 0;
      memcpy(&number, natsMsg_GetData(jobs.Msgs[i]), sizeof number);
      const bool first = atomic_compare_exchange_strong(&board->start_ns[number], &none, now_ns());
      const bool confirm = one_at_a_time || board->finished + 1 == total;
      check(confirm ? natsMsg_AckSync(jobs.Msgs[i], NULL, NULL) : natsMsg_Ack(jobs.Msgs[i], NULL),
            "acknowledging");
      board->finished += first;
    }
    natsMsgList_Destroy(&jobs);
  }
}

static void add(jsCtx* context, const char* subject, long number) {
  char payload[kPayloadBytes];
  memset(payload, 'x', sizeof payload);
  memcpy(payload, &number, sizeof number);
  check(js_PublishAsync(context, subject, payload, sizeof payload, NULL), "adding");
}

static int compare_longs(const void* left, const void* right) {
  const long a = *(const long*)left, b = *(const long*)right;
  return (a > b) - (a < b);
}

int main(int argc, char** argv) {
  if (argc != 6) stop("usage", "jetstream_queue URLS COUNT WINDOW STARTS MACHINE");
  urls = argv[1];
  const long count = atol(argv[2]), window = atol(argv[3]), starts = atol(argv[4]);
  // Each of the two measurements begins with one job that is not measured.
  const long first_single = 1 + count + 1, total = first_single + starts;
  board = mmap(NULL, sizeof *board + total * sizeof(atomic_long), PROT_READ | PROT_WRITE,
               MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  long* spent = calloc(starts + 1, sizeof(long));
  if (board == MAP_FAILED || spent == NULL) stop("starting", "out of memory");
  const pid_t worker = fork();
  if (worker < 0) stop("starting", "cannot fork");
  if (worker == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    enter_machine(argv[5]);
    await_count(&board->created, 1);
    work("rate", 1 + count, false);
    work("latency", total, true);
    _exit(0);
  }

  jsCtx* context = open_jetstream(window, false);
  create_stream(context);
  board->created = 1;
  add(context, "rate", 0);
  await_count(&board->finished, 1);
  const long began = now_ns();
  for (long number = 1; number <= count; ++number) add(context, "rate", number);
  await_count(&board->finished, 1 + count);
  const double jobs_per_s = (double)count * 1e9 / (double)(now_ns() - began + 1);

  context = open_jetstream(window, true);
  for (long number = first_single - 1; number < total; ++number) {
    const long called = now_ns();
    add(context, "latency", number);
    await_count(&board->finished, number + 1);
    if (number >= first_single) spent[number - first_single] = board->start_ns[number] - called;
  }
  qsort(spent, starts, sizeof(long), compare_longs);
  printf("%f %f\n", jobs_per_s, (double)spent[starts / 2] / 1e3);
  fflush(stdout);
  _exit(0);
}
