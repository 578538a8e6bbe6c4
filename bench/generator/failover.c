/* Writes continuously at a fixed rate, follows the servers through failovers, and checks afterwards which writes are lost.
 *
 * Lanes: each lane writes rising numbers to its own key, one at a time. After a failed write or one with an unknown outcome, it
 * writes the next number, if necessary to another server. It follows redirects. Lanes belong to groups (the shards of a cluster).
 * For each group, the program reports the longest time without an acknowledged write.
 *
 * It reads commands as lines from standard input, and writes answers as JSON lines to standard output:
 *   mark    reset the gaps, the latencies and the seconds
 *   report  the figures since then, and the time since the last acknowledged write of each group
 *   check   stop writing, read every key back, compare, and continue. An acknowledged number is lost if the key has a lower one.
 * The program ends with standard input. Exit codes: 0; 2 wrong arguments; 4 the system failed. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "etcd.h"
#include "failover-lanes.h"
#include "failover-options.h"
#include "program.h"
#include "protocol.h"

constexpr int MS = 1'000'000;
constexpr int BUFFER = 1 << 20;
constexpr int EVENTS = 64;
constexpr int VALUE_BYTES = 16;
constexpr int RING_MAX = 1 << 17;
/*
 * Delays after a failure and before a new connection. They are short against the measured times,
 * but prevent a flood.
 */
constexpr int RETRY_NS = 5 * MS;
constexpr int RECONNECT_NS = 10 * MS;

const char program_name[] = "failover";

struct pending {
  int lane; /* -1: the reply to ASKING, which belongs to no write */
  uint64_t number, sent_ns;
  bool answered, done;
  char value[VALUE_BYTES + 1]; /* etcd: of a Range */
};

enum state { CLOSED, CONNECTING, OPEN };

struct connection {
  int fd, node;
  enum state state;
  bool wants_writable;
  uint64_t retry_ns;
  struct h2 h2;
  char *in, *out;
  size_t in_length, out_length;
  struct pending *pending; /* a ring: from the oldest request without answer on, also those that were answered before it */
  uint32_t first, count;
};

static struct connection connections[CONNECTIONS_MAX];
static uint32_t ring;
static int connection_count, epoll_fd;
static bool ended;

static void watch(struct connection *connection, int operation, bool writable) {
  struct epoll_event event = {.events = EPOLLIN | (writable ? EPOLLOUT : 0), .data.ptr = connection};
  if (epoll_ctl(epoll_fd, operation, connection->fd, &event) != 0) fail(EXIT_SYSTEM, "epoll_ctl: %s", strerror(errno));
}

static void close_connection(struct connection *connection, uint64_t now_ns) {
  if (connection->state == CLOSED) return;
  close(connection->fd);
  connection->state = CLOSED;
  connection->retry_ns = now_ns + RECONNECT_NS;
  for (; connection->count > 0; connection->count--, connection->first++) {
    struct pending *request = &connection->pending[connection->first & (ring - 1)];
    if (request->lane < 0) continue;
    struct lane *lane = &lanes[request->lane];
    if (request->done || !lane->out || lane->number != request->number) continue;
    give_up(lane, request->number, true, (connection->node + 1) % options.route.nodes, now_ns + RETRY_NS);
  }
}

static void open_connection(struct connection *connection, uint64_t now_ns) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)options.route.ports[connection->node]),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  int yes = 1;
  connection->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  if (connection->fd < 0) fail(EXIT_SYSTEM, "socket: %s", strerror(errno));
  setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  connection->in_length = connection->out_length = 0;
  connection->first = connection->count = 0;
  connection->retry_ns = now_ns + SECOND_NS;
  connection->state = CONNECTING;
  if (connect(connection->fd, (struct sockaddr *)&address, sizeof address) != 0 && errno != EINPROGRESS) {
    close_connection(connection, now_ns);
    return;
  }
  if (options.etcd) connection->out_length = (size_t)(h2_begin(connection->out, &connection->h2) - connection->out);
  connection->wants_writable = true;
  watch(connection, EPOLL_CTL_ADD, true);
}

static void flush(struct connection *connection, uint64_t now_ns) {
  size_t sent = 0;
  while (sent < connection->out_length) {
    ssize_t count = send(connection->fd, connection->out + sent, connection->out_length - sent, MSG_NOSIGNAL);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && errno == EAGAIN) break;
    if (count < 0) {
      close_connection(connection, now_ns);
      return;
    }
    sent += (size_t)count;
  }
  connection->out_length -= sent;
  memmove(connection->out, connection->out + sent, connection->out_length);
  bool waits = connection->out_length > 0;
  if (waits == connection->wants_writable) return;
  connection->wants_writable = waits;
  watch(connection, EPOLL_CTL_MOD, waits);
}

/* Returns the connection of the lane to a node, or nullptr if it can't take two requests now. */
static struct connection *open_to(int node, int number) {
  struct connection *connection = &connections[node * options.connections + number % options.connections];
  bool full = BUFFER - connection->out_length < 1024 || connection->count + 2 > ring;
  return connection->state != OPEN || full ? nullptr : connection;
}

/* Returns an open connection for the lane. It uses another server if its own has none. */
static struct connection *connection_of(int number) {
  struct lane *lane = &lanes[number];
  for (int turn = 0; turn < options.route.nodes; turn++) {
    int node = (lane->node + turn) % options.route.nodes;
    struct connection *connection = open_to(node, number);
    if (connection == nullptr) continue;
    lane->node = node;
    return connection;
  }
  return nullptr;
}

static void expect_reply(struct connection *connection, struct pending request) {
  connection->pending[(connection->first + connection->count++) & (ring - 1)] = request;
}

static void issue(int number, uint64_t now_ns) {
  struct lane *lane = &lanes[number];
  struct connection *asked = lane->asked < 0 ? nullptr : open_to(lane->asked, number);
  struct connection *connection = asked != nullptr ? asked : connection_of(number);
  lane->asked = -1;
  if (connection == nullptr) {
    lane->due_ns = now_ns + RETRY_NS;
    return;
  }
  if (!checking) lane->number++;
  char *out = connection->out + connection->out_length, *value = nullptr, text[VALUE_BYTES + 1];
  if (asked != nullptr) {
    out = put(out, "*1\r\n$6\r\nASKING\r\n");
    expect_reply(connection, (struct pending){.lane = -1, .sent_ns = now_ns});
  }
  snprintf(text, sizeof text, "%016llx", (unsigned long long)lane->number);
  if (options.etcd) {
    out = put_call(out, &connection->h2, checking ? ETCD_RANGE : ETCD_PUT, lane->key, KEY_BYTES, VALUE_BYTES, &value);
    if (value != nullptr) memcpy(value, text, VALUE_BYTES);
  } else {
    out = put(out, checking ? "*2\r\n$3\r\nGET\r\n$16\r\n" : "*3\r\n$3\r\nSET\r\n$16\r\n");
    memcpy(out, lane->key, KEY_BYTES);
    out = put(out + KEY_BYTES, "\r\n");
    if (!checking) out = put(put(put(out, "$16\r\n"), text), "\r\n");
  }
  connection->out_length = (size_t)(out - connection->out);
  expect_reply(connection, (struct pending){.lane = number, .number = lane->number, .sent_ns = now_ns});
  lane->out = true;
}

/* Returns the node that a redirect names, or `otherwise` if it is unknown. */
static int node_in(const char *redirect, int otherwise) {
  const char *colon = strrchr(redirect, ':');
  int port = colon == nullptr ? 0 : atoi(colon + 1);
  for (int i = 0; i < options.route.nodes; i++)
    if (options.route.ports[i] == port) return i;
  return otherwise;
}

/*
 * Handles one line of the Redis protocol, which answers the write or read of a lane or contains an
 * error.
 */
static void on_line(const struct pending *request, const char *line, const char *value, uint64_t now_ns) {
  if (request->lane < 0) return;
  struct lane *lane = &lanes[request->lane];
  bool current = lane->out && lane->number == request->number;
  if (line[0] == '+') {
    acknowledge(lane, request->number, now_ns);
  } else if (line[0] == '$') {
    if (current && checking) compare_value(lane, value);
  } else if (current && strncmp(line, "-ASK ", 5) == 0) {
    counters.moved++;
    give_up(lane, request->number, false, -1, now_ns);
    lane->asked = node_in(line, lane->node);
  } else if (current && strncmp(line, "-MOVED ", 7) == 0) {
    int node = node_in(line, lane->node);
    counters.moved++;
    give_up(lane, request->number, false, node, node == lane->node ? now_ns + RETRY_NS : now_ns);
  } else if (current) {
    counters.failed++;
    give_up(lane, request->number, strncmp(line, "-UNKNOWN", 8) == 0, (lane->node + 1) % options.route.nodes,
            now_ns + RETRY_NS);
  }
}

static size_t receive_resp(struct connection *connection, uint64_t now_ns) {
  size_t at = 0;
  while (connection->count > 0) {
    char *line = connection->in + at;
    char *end = memmem(line, connection->in_length - at, "\r\n", 2);
    if (end == nullptr) break;
    size_t length = (size_t)(end - line) + 2;
    const char *value = nullptr;
    if (line[0] == '$' && line[1] != '-') {
      size_t bytes = strtoull(line + 1, nullptr, 10);
      if (connection->in_length - at < length + bytes + 2) break;
      value = line + length;
      length += bytes + 2;
    }
    *end = 0;
    struct pending request = connection->pending[connection->first++ & (ring - 1)];
    connection->count--;
    on_line(&request, line, value, now_ns);
    at += length;
  }
  return at;
}

static void on_frame(struct connection *connection, const struct frame *frame, uint64_t now_ns) {
  uint32_t place = connection->count - (connection->h2.calls - (frame->stream - 1) / 2);
  struct pending *request = &connection->pending[(connection->first + place) & (ring - 1)];
  bool about_call = frame->type == DATA || frame->type == HEADERS || frame->type == RST_STREAM;
  if (about_call && place < connection->count) {
    if (frame->type == DATA && frame->length > 0) {
      size_t length = 0;
      const unsigned char *value = etcd_value(frame, &length);
      request->answered = true;
      if (value != nullptr && length == VALUE_BYTES) memcpy(request->value, value, VALUE_BYTES);
    } else if (frame->type == RST_STREAM || (frame->flags & FLAG_END_STREAM) != 0) {
      struct lane *lane = &lanes[request->lane];
      bool current = lane->out && lane->number == request->number;
      request->done = true;
      if (request->answered && !checking) acknowledge(lane, request->number, now_ns);
      else if (request->answered && current) compare_value(lane, request->value[0] == 0 ? nullptr : request->value);
      else if (current) {
        counters.failed++;
        give_up(lane, request->number, true, (lane->node + 1) % options.route.nodes, now_ns + RETRY_NS);
      }
    }
    while (connection->count > 0 && connection->pending[connection->first & (ring - 1)].done) {
      connection->first++;
      connection->count--;
    }
  }
  char *out = connection->out + connection->out_length;
  connection->out_length = (size_t)(answer_frame(out, &connection->h2, frame) - connection->out);
}

static size_t receive_etcd(struct connection *connection, uint64_t now_ns) {
  struct frame frame;
  size_t at = 0;
  for (size_t length; (length = read_frame(connection->in + at, connection->in_length - at, &frame)) > 0; at += length) {
    if (frame.type == GOAWAY || BUFFER - connection->out_length < 1024) {
      close_connection(connection, now_ns);
      return connection->in_length;
    }
    on_frame(connection, &frame, now_ns);
  }
  return at;
}

static void on_event(struct connection *connection, uint32_t events, uint64_t now_ns) {
  if (connection->state == CLOSED) return;
  if (connection->state == CONNECTING && (events & EPOLLOUT) != 0) {
    int error = 0;
    socklen_t length = sizeof error;
    getsockopt(connection->fd, SOL_SOCKET, SO_ERROR, &error, &length);
    if (error != 0) {
      close_connection(connection, now_ns);
      return;
    }
    connection->state = OPEN;
    flush(connection, now_ns);
  }
  if ((events & ~(uint32_t)EPOLLOUT) != 0) {
    ssize_t got = recv(connection->fd, connection->in + connection->in_length, BUFFER - connection->in_length, 0);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (got <= 0) {
      close_connection(connection, now_ns);
      return;
    }
    connection->in_length += (size_t)got;
    size_t used = options.etcd ? receive_etcd(connection, now_ns) : receive_resp(connection, now_ns);
    connection->in_length -= used;
    memmove(connection->in, connection->in + used, connection->in_length);
  }
  if (connection->state == OPEN && connection->out_length > 0) flush(connection, now_ns);
}

static void on_order(uint64_t now_ns) {
  static char text[256];
  static size_t length;
  ssize_t got = read(STDIN_FILENO, text + length, sizeof text - length - 1);
  if (got <= 0) {
    ended = true;
    return;
  }
  length += (size_t)got;
  text[length] = 0;
  for (char *end; (end = strchr(text, '\n')) != nullptr;) {
    *end = 0;
    if (strcmp(text, "mark") == 0) reset_figures(now_ns);
    else if (strcmp(text, "report") == 0) print_figures(now_ns);
    else if (strcmp(text, "check") == 0) draining = true;
    else fail(EXIT_USAGE, "%s is no order", text);
    length -= (size_t)(end + 1 - text);
    memmove(text, end + 1, length + 1);
  }
}

static void look_after_connections(uint64_t now_ns) {
  for (int i = 0; i < connection_count; i++) {
    struct connection *connection = &connections[i];
    if (connection->state == CLOSED && now_ns >= connection->retry_ns) open_connection(connection, now_ns);
    else if (connection->state == CONNECTING && now_ns >= connection->retry_ns) close_connection(connection, now_ns);
    if (connection->state != OPEN) continue;
    uint64_t since_ns = connection->count == 0 ? now_ns : connection->pending[connection->first & (ring - 1)].sent_ns;
    if (now_ns - since_ns > (uint64_t)(options.patience * SECOND_NS)) close_connection(connection, now_ns);
    else if (connection->out_length > 0) flush(connection, now_ns);
  }
}

static void run() {
  while (!ended) {
    struct epoll_event events[EVENTS];
    int ready = epoll_wait(epoll_fd, events, EVENTS, 1);
    uint64_t now_ns = clock_ns();
    for (int i = 0; i < ready; i++) {
      if (events[i].data.ptr == nullptr) on_order(now_ns);
      else on_event(events[i].data.ptr, events[i].events, now_ns);
    }
    for (int i = 0; i < options.lanes; i++) {
      struct lane *lane = &lanes[i];
      if (!lane->out && lane->due_ns <= now_ns && !draining && !(checking && lane->checked)) issue(i, now_ns);
    }
    if (draining) begin_check(now_ns);
    if (checking) end_check(now_ns);
    look_after_connections(now_ns);
  }
}

int main(int argc, char **argv) {
  read_options(argc, argv);
  connection_count = options.route.nodes * options.connections;
  interval_ns = (uint64_t)(SECOND_NS / options.rate * options.lanes);
  /* etcd answers in any order. While one answer is late, all other lanes can continue. */
  double most = options.lanes + options.rate * options.patience;
  for (ring = 1; ring < most && ring < RING_MAX;) ring *= 2;
  epoll_fd = epoll_create1(0);
  struct epoll_event orders = {.events = EPOLLIN, .data.ptr = nullptr};
  if (epoll_ctl(epoll_fd, EPOLL_CTL_ADD, STDIN_FILENO, &orders) != 0) fail(EXIT_SYSTEM, "epoll_ctl: %s", strerror(errno));
  choose_keys(clock_ns());
  for (int i = 0; i < connection_count; i++) {
    struct connection *connection = &connections[i];
    connection->node = i / options.connections;
    connection->in = malloc(BUFFER);
    connection->out = malloc(BUFFER);
    connection->pending = calloc(ring, sizeof *connection->pending);
    if (connection->in == nullptr || connection->out == nullptr || connection->pending == nullptr)
      fail(EXIT_SYSTEM, "no memory");
  }
  run();
  return 0;
}
