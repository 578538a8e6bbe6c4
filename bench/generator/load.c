/* A load generator that needs little processor time: one thread and epoll. It checks every reply completely.
 *
 * Closed loop: each connection sends `--pipeline` requests, waits for all replies, and sends the next ones.
 * Open loop (`--rate`): requests are due at fixed times, whatever the server does. A latency is measured from the
 * time when the request was due. So a stall counts for all requests that it delays.
 *
 * Several servers (`--route`): each connection uses the keys in the slots of its own server.
 * Redis replicas (`--wait N`): after the SETs that are sent together, a WAIT N 0 follows. The SETs count when it is answered.
 *
 * Prints one JSON line. Exit codes: 0; 2 wrong arguments; 3 a wrong reply; 4 the system or the server failed. */
#include <errno.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "cpu.h"
#include "histogram.h"
#include "load-connection.h"
#include "load-options.h"
#include "program.h"

#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
#error "workload.h writes values on little-endian machines only"
#endif

constexpr int EVENTS = 64;
const char program_name[] = "load";

/* State of the current phase. */
static struct {
  enum operation operation;
  int salt;            /* that values read must have; -1: any */
  uint64_t issued, answered, limit; /* limit of issued requests; UINT64_MAX: none */
  uint64_t begin_ns, end_ns; /* replies from begin to end are measured */
  uint64_t measured, last_reply_ns;
  uint32_t pipeline_min, pipeline_max;
  const uint32_t *numbers; /* CHECK: the keys to read */
  uint64_t cursors[NODES_MAX]; /* LOAD and CHECK: the next key, or place in numbers, that a node may have */
} phase;

static struct histogram latency, lateness;
static struct random randomness;
static unsigned char *written; /* one bit a key: this run set it */

static void fail_reply(const struct connection *connection, const struct pending *request, const char *in,
                       size_t available) {
  char right[128], got[256];
  size_t at = 0;
  got[0] = 0;
  if (request->kind == WAIT) snprintf(right, sizeof right, ":%u", options.wait);
  else describe_right(right, sizeof right, &options.shape, request->kind == WRITE, request->key, phase.salt);
  for (size_t i = 0; i < available && i < 48; i++) {
    unsigned char byte = (unsigned char)in[i];
    const char *format = byte == '\r' ? "\\r" : byte == '\n' ? "\\n" : byte < 32 || byte > 126 ? "\\x%02x" : "%c";
    at += (size_t)snprintf(got + at, sizeof got - at, format, byte);
  }
  if (request->kind == WAIT) fail(EXIT_WRONG, "wrong reply to WAIT: expected %s, got \"%s\"", right, got);
  fail(EXIT_WRONG, "wrong reply to %s key:%012u from port %d: expected %s, got \"%s\" (after %llu right replies)",
       request->kind == WRITE ? "SET" : "GET", request->key, options.route.ports[connection->node], right, got,
       (unsigned long long)phase.answered);
}

static bool belongs(uint32_t key, int node) {
  char text[KEY_BYTES];
  if (options.route.nodes == 1) return true;
  write_key(text, key);
  return options.route.node_of_slot[slot_of(text, KEY_BYTES)] == node;
}

/* Returns false if this server has no more keys to load or check. */
static bool next_key(int node, uint32_t *key) {
  if (phase.operation != LOAD && phase.operation != CHECK) {
    do *key = random_below(&randomness, options.keys);
    while (!belongs(*key, node));
    return true;
  }
  for (uint64_t *cursor = &phase.cursors[node]; *cursor < phase.limit;) {
    *key = phase.operation == LOAD ? (uint32_t)*cursor : phase.numbers[*cursor];
    ++*cursor;
    if (belongs(*key, node)) return true;
  }
  return false;
}

static char *put_etcd(struct connection *connection, char *out, uint32_t number, bool set) {
  char key[KEY_BYTES], *value;
  write_key(key, number);
  if (!set) return put_call(out, &connection->h2, ETCD_RANGE, key, KEY_BYTES, 0, &value);
  out = put_call(out, &connection->h2, ETCD_PUT, key, KEY_BYTES, options.shape.value_bytes, &value);
  write_value(value, options.shape.value_bytes, number, options.salt);
  if (connection->h2.send_window < 0) fail(EXIT_SYSTEM, "etcd takes no more: use a smaller pipeline");
  return out;
}

/*
 * Appends one request to the output of the connection. Returns false if its server has no key
 * left. `*set` is true for a write.
 */
static bool enqueue(struct connection *connection, uint64_t since_ns, bool *set) {
  uint32_t key;
  if (!next_key(connection->node, &key)) return false;
  *set = phase.operation == SET || phase.operation == LOAD ||
         (phase.operation == MIXED && random_below(&randomness, 5) == 0);
  char *out = reserve_output(connection, request_bytes_max(&options.shape));
  char *end = options.shape.protocol == ETCD ? put_etcd(connection, out, key, *set)
              : *set                         ? put_set(out, &options.shape, key, options.salt)
                                             : put_get(out, &options.shape, key);
  connection->out_end += (size_t)(end - out);
  add_pending(connection, (struct pending){since_ns, key, *set ? WRITE : READ, false, false});
  if (*set) written[key >> 3] |= (unsigned char)(1 << (key & 7));
  phase.issued++;
  return true;
}

static void enqueue_wait(struct connection *connection, uint64_t since_ns, uint32_t writes) {
  if (options.wait == 0 || writes == 0) return;
  char *out = reserve_output(connection, request_bytes_max(&options.shape));
  char *end = put(put_number(put(out, "*3\r\n$4\r\nWAIT\r\n$1\r\n"), options.wait), "\r\n$1\r\n0\r\n");
  connection->out_end += (size_t)(end - out);
  add_pending(connection, (struct pending){since_ns, writes, WAIT, false, false});
}

static void send_batch(struct connection *connection, uint64_t now_ns) {
  uint32_t depth = phase.pipeline_min, writes = 0;
  bool set;
  if (phase.pipeline_max > depth) depth += random_below(&randomness, phase.pipeline_max - depth + 1);
  while (depth-- > 0 && phase.issued < phase.limit && enqueue(connection, now_ns, &set)) writes += set;
  enqueue_wait(connection, now_ns, writes);
  flush_output(connection);
}

static void count_answers(uint32_t answers, uint64_t since_ns, uint64_t now_ns) {
  phase.answered += answers;
  if (now_ns < phase.begin_ns || now_ns >= phase.end_ns) return;
  for (uint32_t i = 0; i < answers; i++) histogram_add(&latency, now_ns - since_ns);
  phase.measured += answers;
}

/* Handles all complete replies in the input. Returns their length in bytes. */
static size_t receive_text(struct connection *connection, uint64_t now_ns) {
  size_t at = 0;
  while (at < connection->in_length) {
    const char *in = connection->in + at;
    size_t left = connection->in_length - at;
    const struct pending *request = &connection->pending[connection->first];
    if (connection->count == 0) fail(EXIT_WRONG, "a reply that no request asked for: %zu bytes", left);
    long length = request->kind == WAIT    ? match_wait(in, left, options.wait)
                  : request->kind == WRITE ? match_set(in, left, &options.shape)
                                           : match_get(in, left, &options.shape, request->key, phase.salt);
    if (length == REPLY_WRONG) fail_reply(connection, request, in, left);
    if (length == REPLY_MORE) {
      /*
       * An error line is shorter than a value. Without this check, the generator would wait for
       * more bytes.
       */
      if (left == connection->in_size) fail_reply(connection, request, in, left);
      break;
    }
    at += (size_t)length;
    if (request->kind == WAIT) count_answers(request->key, request->since_ns, now_ns);
    else if (request->kind == READ || options.wait == 0) count_answers(1, request->since_ns, now_ns);
    drop_first(connection);
  }
  return at;
}

/*
 * Returns the request that a frame answers. The calls are pending in their order, but answers come
 * in any order.
 */
static struct pending *call_of(struct connection *connection, const struct frame *frame) {
  uint32_t place = connection->count - (connection->h2.calls - (frame->stream - 1) / 2);
  if (place >= connection->count) fail(EXIT_WRONG, "an answer to a call that is not out: stream %u", frame->stream);
  return &connection->pending[(connection->first + place) & (connection->ring - 1)];
}

static void receive_frame(struct connection *connection, const struct frame *frame, uint64_t now_ns) {
  if (frame->type == GOAWAY || frame->type == RST_STREAM) fail(EXIT_SYSTEM, "etcd ended a %s", frame->type == GOAWAY ? "connection" : "call");
  if (frame->type == DATA && frame->length > 0) {
    struct pending *request = call_of(connection, frame);
    size_t length = 0;
    const unsigned char *value = request->kind == READ ? etcd_value(frame, &length) : nullptr;
    bool right = request->kind == WRITE || (value != nullptr && length == options.shape.value_bytes &&
                                            value_is((const char *)value, options.shape.value_bytes, request->key, phase.salt));
    if (!right) fail_reply(connection, request, (const char *)value, length);
    request->answered = true;
  }
  if (frame->type == HEADERS && (frame->flags & FLAG_END_STREAM) != 0) {
    struct pending *request = call_of(connection, frame);
    if (!request->answered) fail_reply(connection, request, "a failed call", 13);
    request->done = true;
    count_answers(1, request->since_ns, now_ns);
    while (connection->count > 0 && connection->pending[connection->first].done) drop_first(connection);
  }
  char *out = reserve_output(connection, request_bytes_max(&options.shape));
  connection->out_end += (size_t)(answer_frame(out, &connection->h2, frame) - out);
}

static size_t receive_etcd(struct connection *connection, uint64_t now_ns) {
  struct frame frame;
  size_t at = 0;
  for (size_t length; (length = read_frame(connection->in + at, connection->in_length - at, &frame)) > 0; at += length)
    receive_frame(connection, &frame, now_ns);
  return at;
}

static void receive(struct connection *connection, uint64_t now_ns) {
  bool etcd = options.shape.protocol == ETCD;
  size_t used = etcd ? receive_etcd(connection, now_ns) : receive_text(connection, now_ns);
  connection->in_length -= used;
  memmove(connection->in, connection->in + used, connection->in_length);
  phase.last_reply_ns = now_ns;
}

static void on_readable(struct connection *connection, bool closed_loop) {
  ssize_t got = recv(connection->fd, connection->in + connection->in_length,
                     connection->in_size - connection->in_length, 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (got < 0) fail(EXIT_SYSTEM, "receiving: %s", strerror(errno));
  if (got == 0) fail(EXIT_SYSTEM, "the server closed a connection");
  connection->in_length += (size_t)got;
  uint64_t now_ns = clock_ns();
  receive(connection, now_ns);
  flush_output(connection);
  if (closed_loop && connection->count == 0 && phase.issued < phase.limit && now_ns < phase.end_ns)
    send_batch(connection, now_ns);
}

/* Waits at most `wait_ns` for events and handles them. */
static void turn(uint64_t wait_ns, bool closed_loop) {
  struct epoll_event events[EVENTS];
  struct timespec wait = {(time_t)(wait_ns / SECOND_NS), (long)(wait_ns % SECOND_NS)};
  int ready = epoll_pwait2(epoll_fd, events, EVENTS, &wait, nullptr);
  if (ready < 0 && errno != EINTR) fail(EXIT_SYSTEM, "epoll_pwait2: %s", strerror(errno));
  for (int i = 0; i < ready; i++) {
    struct connection *connection = events[i].data.ptr;
    if (events[i].events & EPOLLOUT) flush_output(connection);
    if (events[i].events & ~(uint32_t)EPOLLOUT) on_readable(connection, closed_loop);
  }
  uint64_t quiet_ns = clock_ns() - phase.last_reply_ns;
  if (phase.answered < phase.issued && quiet_ns > (uint64_t)(options.silence * SECOND_NS))
    fail(EXIT_WRONG, "%llu of %llu replies missing after %g s of silence",
         (unsigned long long)(phase.issued - phase.answered), (unsigned long long)phase.issued, options.silence);
}

static bool issuing() { return phase.issued < phase.limit && clock_ns() < phase.end_ns; }

static void run_closed_loop() {
  uint64_t now_ns = clock_ns();
  phase.last_reply_ns = now_ns;
  for (int i = 0; i < options.connections && phase.issued < phase.limit; i++) send_batch(&connections[i], now_ns);
  while (issuing() || phase.answered < phase.issued) turn(SECOND_NS / 10, true);
}

static void run_open_loop() {
  double interval_ns = SECOND_NS / options.rate;
  uint64_t start_ns = phase.last_reply_ns = clock_ns();
  uint64_t due_ns = start_ns;
  int next = 0;
  while (issuing()) {
    uint64_t now_ns = clock_ns();
    for (; due_ns <= now_ns && due_ns < phase.end_ns; next = (next + 1) % options.connections) {
      struct connection *connection = &connections[next];
      if (connection->count + 2 > connection->ring || phase.issued == phase.limit) break;
      if (due_ns >= phase.begin_ns) histogram_add(&lateness, now_ns - due_ns);
      bool set;
      if (enqueue(connection, due_ns, &set)) enqueue_wait(connection, due_ns, set);
      flush_output(connection);
      due_ns = start_ns + (uint64_t)((double)phase.issued * interval_ns);
    }
    now_ns = clock_ns();
    turn(due_ns > now_ns ? due_ns - now_ns : 0, false);
  }
  while (phase.answered < phase.issued) turn(SECOND_NS / 10, false);
}

static struct cpu cpu_now() {
  struct cpu cpu = {};
  struct rusage own;
  for (int i = 0; i < options.pid_count; i++)
    if (!cpu_seconds(options.pids[i], &cpu.server_user, &cpu.server_system))
      fail(EXIT_SYSTEM, "/proc/%d/stat can't be read", options.pids[i]);
  getrusage(RUSAGE_SELF, &own);
  cpu.own = (double)(own.ru_utime.tv_sec + own.ru_stime.tv_sec) +
            (double)(own.ru_utime.tv_usec + own.ru_stime.tv_usec) / 1e6;
  cpu.machine = machine_busy_seconds();
  if (cpu.machine < 0) fail(EXIT_SYSTEM, "/proc/stat can't be read");
  return cpu;
}

static void run() {
  if (options.rate > 0 && phase.operation == options.operation) run_open_loop();
  else run_closed_loop();
}

static void begin_phase(enum operation operation, uint64_t limit, double seconds) {
  memset(&phase, 0, sizeof phase);
  phase.operation = operation;
  phase.salt = operation == CHECK ? (int)options.salt : -1;
  phase.limit = limit;
  phase.pipeline_min = options.pipeline_min;
  phase.pipeline_max = options.pipeline_max;
  phase.begin_ns = clock_ns();
  phase.end_ns = seconds > 0 ? phase.begin_ns + (uint64_t)(seconds * SECOND_NS) : UINT64_MAX;
}

/*
 * Reads back a sample of the keys that this run wrote, and compares them with the written values.
 */
static uint64_t check_written() {
  uint32_t *numbers = allocate(options.check + 1, sizeof *numbers);
  uint64_t count = 0, start = random_below(&randomness, options.keys);
  for (uint64_t i = 0; i < options.keys && count < options.check; i++) {
    uint32_t key = (uint32_t)((start + i * 7919) % options.keys);
    if (written[key >> 3] & (1 << (key & 7))) numbers[count++] = key;
  }
  begin_phase(CHECK, count, 0);
  phase.numbers = numbers;
  phase.pipeline_min = phase.pipeline_max = options.pipeline_max;
  run();
  free(numbers);
  return count;
}

static void print_histogram(const char *name, const struct histogram *histogram) {
  static const struct { const char *name; double share; } points[] = {
      {"p50", 0.5}, {"p90", 0.9}, {"p99", 0.99}, {"p999", 0.999}};
  printf("\"%s\":{", name);
  for (int i = 0; i < 4; i++)
    printf("\"%s\":%llu,", points[i].name, (unsigned long long)histogram_at(histogram, points[i].share));
  printf("\"max\":%llu,\"mean\":%.0f}", (unsigned long long)histogram->max_ns,
         histogram->total == 0 ? 0.0 : (double)histogram->sum_ns / (double)histogram->total);
}

int main(int argc, char **argv) {
  read_options(argc, argv);
  prctl(PR_SET_TIMERSLACK, 1); /* an open loop sleeps for microseconds */
  randomness.state = mix(options.seed) | 1;
  written = allocate(options.keys / 8 + 1, 1);
  connect_all();

  bool load = options.operation == LOAD;
  if (!load && options.warmup > 0) {
    begin_phase(options.operation, UINT64_MAX, options.warmup);
    run();
    memset(&latency, 0, sizeof latency);
    memset(&lateness, 0, sizeof lateness);
  }
  uint64_t limit = load ? options.keys : options.requests > 0 ? options.requests : UINT64_MAX;
  struct cpu before = cpu_now();
  begin_phase(options.operation, limit, load || options.requests > 0 ? 0 : options.seconds);
  uint64_t begin_ns = phase.begin_ns;
  run();
  uint64_t end_ns = phase.end_ns < phase.last_reply_ns ? phase.end_ns : phase.last_reply_ns;
  struct cpu after = cpu_now();
  uint64_t measured = phase.measured, answered = phase.answered;
  uint64_t checked = options.operation == GET ? answered : check_written();

  double seconds = (double)(end_ns - begin_ns) / SECOND_NS;
  printf("{\"operation\":\"%s\",\"requests\":%llu,\"seconds\":%.6f,\"perSecond\":%.1f,\"checked\":%llu,",
         operation_names[options.operation], (unsigned long long)answered, seconds,
         (double)measured / seconds, (unsigned long long)checked);
  print_histogram("latencyNs", &latency);
  printf(",");
  print_histogram("latenessNs", &lateness);
  printf(",\"serverUserSeconds\":%.3f,\"serverSystemSeconds\":%.3f,\"generatorSeconds\":%.3f,\"machineSeconds\":%.3f}\n",
         after.server_user - before.server_user, after.server_system - before.server_system, after.own - before.own,
         after.machine - before.machine);
  return 0;
}
