// The producer and the workers of a job queue on a Redis stream, each a process of its own.
// `headrace bench all` compiles and runs this program:
//
//   redis_queue PORT HOST COUNT WINDOW [MACHINE...]
//
// It adds COUNT jobs of 100 bytes with XADD, of which at most WINDOW are unacknowledged. Meanwhile,
// the workers fetch 100 jobs at a time and acknowledge each with XACK. The program prints the jobs
// per second from the first add to the last reply. With 0 workers, that is the rate of the adds.
// It fails if a job does not run exactly once.
//
// Each MACHINE starts a worker. It is the descriptor of the worker's network namespace, or -1.
#define _GNU_SOURCE
#include <hiredis/hiredis.h>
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

enum { kPayloadBytes = 100, kFetch = 100, kPatienceSeconds = 20 };

// Shared by all processes.
struct Board {
  atomic_long ready;     // Workers that are connected.
  atomic_long finished;  // Jobs whose acknowledgement Redis has answered.
  atomic_char ran[];     // By the number of the job.
};

static const char* host;
static struct Board* board;

static long now_ns(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000000000L + time.tv_nsec;
}

static void stop(const char* what, const char* why) {
  fprintf(stderr, "%s: %s\n", what, why);
  _exit(1);
}

static void enter_machine(const char* descriptor) {
  const int fd = atoi(descriptor);
  if (fd >= 0 && setns(fd, CLONE_NEWNET) != 0) stop("starting", "cannot enter the namespace");
}

static void await_count(atomic_long* count, long wanted) {
  long seen = *count;
  for (long since = now_ns(); *count < wanted; usleep(1000)) {
    if (*count != seen) seen = *count, since = now_ns();
    if (now_ns() - since > kPatienceSeconds * 1000000000L) stop("the workers", "no progress");
  }
}

// The server may still be starting.
static redisContext* connect_to(int port) {
  const long deadline = now_ns() + kPatienceSeconds * 1000000000L;
  for (;; usleep(10000)) {
    redisContext* redis = redisConnect(host, port);
    if (redis == NULL) stop("connecting", "out of memory");
    if (redis->err == 0) return redis;
    if (now_ns() > deadline) stop("connecting", redis->errstr);
    redisFree(redis);
  }
}

// Sends the appended commands if necessary, and returns the next reply.
static redisReply* next_reply(redisContext* redis) {
  void* received = NULL;
  if (redisGetReply(redis, &received) != REDIS_OK) stop("reading a reply", redis->errstr);
  redisReply* reply = received;
  if (reply->type == REDIS_REPLY_ERROR) stop("a command", reply->str);
  return reply;
}

static void work(int port, long worker, long count) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  redisContext* redis = connect_to(port);
  ++board->ready;
  for (;;) {
    redisAppendCommand(redis, "XREADGROUP GROUP g w%d COUNT %d BLOCK 0 STREAMS jobs >", (int)worker,
                       kFetch);
    redisReply* fetched = next_reply(redis);
    const redisReply* jobs = fetched->element[0]->element[1];
    for (size_t i = 0; i < jobs->elements; ++i) {
      const redisReply* job = jobs->element[i];
      long number = 0;
      memcpy(&number, job->element[1]->element[1]->str, sizeof number);
      if (number < 0 || number >= count) stop("a job", "its payload was changed");
      if (atomic_exchange(&board->ran[number], 1)) stop("a job", "it was delivered twice");
      redisAppendCommand(redis, "XACK jobs g %s", job->element[0]->str);
    }
    for (size_t i = 0; i < jobs->elements; ++i) freeReplyObject(next_reply(redis));
    board->finished += (long)jobs->elements;
    freeReplyObject(fetched);
  }
}

// Fills the window, and fills it again when half of its adds are answered.
static void add_all(redisContext* redis, long count, long window) {
  char payload[kPayloadBytes];
  memset(payload, 'x', sizeof payload);
  for (long sent = 0, answered = 0; answered < count;) {
    for (; sent < count && sent - answered < window; ++sent) {
      memcpy(payload, &sent, sizeof sent);
      redisAppendCommand(redis, "XADD jobs * b %b", payload, sizeof payload);
    }
    const long until = sent == count ? count : answered + (window + 1) / 2;
    for (; answered < until; ++answered) freeReplyObject(next_reply(redis));
  }
}

int main(int argc, char** argv) {
  if (argc < 5) stop("usage", "redis_queue PORT HOST COUNT WINDOW [MACHINE...]");
  const int port = atoi(argv[1]);
  host = argv[2];
  const long count = atol(argv[3]), window = atol(argv[4]), workers = argc - 5;
  board =
      mmap(NULL, sizeof *board + count, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (board == MAP_FAILED) stop("starting", "out of memory");
  redisContext* redis = connect_to(port);
  redisAppendCommand(redis, "XGROUP CREATE jobs g $ MKSTREAM");
  freeReplyObject(next_reply(redis));
  for (long worker = 0; worker < workers; ++worker) {
    const pid_t child = fork();
    if (child < 0) stop("starting", "cannot fork");
    if (child > 0) continue;
    enter_machine(argv[5 + worker]);
    work(port, worker, count);
  }
  await_count(&board->ready, workers);

  const long began = now_ns();
  add_all(redis, count, window);
  if (workers > 0) await_count(&board->finished, count);
  printf("%f\n", (double)count * 1e9 / (double)(now_ns() - began));
  return 0;
}
