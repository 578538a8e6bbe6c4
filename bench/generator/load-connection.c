#include "load-connection.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "load-options.h"
#include "program.h"

/*
 * Bound on the requests of one connection in an open loop. It is enough for half a minute at 20
 * k/s over 50 connections.
 */
constexpr int OPEN_LOOP_PENDING_MAX = 16384;
constexpr int INPUT_BYTES = 1 << 16;

struct connection *connections;
int epoll_fd;

void *allocate(size_t count, size_t size) {
  void *memory = calloc(count, size);
  if (memory == nullptr) fail(EXIT_SYSTEM, "no memory for %zu bytes", count * size);
  return memory;
}

char *reserve_output(struct connection *connection, size_t bytes) {
  size_t waiting = connection->out_end - connection->out_begin;
  if (waiting == 0 || connection->out_size - connection->out_end < bytes) {
    memmove(connection->out, connection->out + connection->out_begin, waiting);
    connection->out_begin = 0;
    connection->out_end = waiting;
  }
  if (connection->out_size - connection->out_end < bytes) fail(EXIT_SYSTEM, "the server reads too slowly");
  return connection->out + connection->out_end;
}

void flush_output(struct connection *connection) {
  while (connection->out_begin < connection->out_end) {
    ssize_t sent = send(connection->fd, connection->out + connection->out_begin,
                        connection->out_end - connection->out_begin, MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0 && errno != EAGAIN) fail(EXIT_SYSTEM, "sending: %s", strerror(errno));
    if (sent < 0) break;
    connection->out_begin += (size_t)sent;
  }
  bool waits = connection->out_begin < connection->out_end;
  if (waits == connection->wants_writable) return;
  connection->wants_writable = waits;
  struct epoll_event event = {.events = EPOLLIN | (waits ? EPOLLOUT : 0), .data.ptr = connection};
  epoll_ctl(epoll_fd, EPOLL_CTL_MOD, connection->fd, &event);
}

void add_pending(struct connection *connection, struct pending request) {
  connection->pending[(connection->first + connection->count++) & (connection->ring - 1)] = request;
}

void drop_first(struct connection *connection) {
  connection->first = (connection->first + 1) & (connection->ring - 1);
  connection->count--;
}

void connect_all() {
  uint32_t ring = 1;
  uint32_t wanted = options.rate > 0 ? OPEN_LOOP_PENDING_MAX : options.pipeline_max;
  while (ring < wanted + (options.wait > 0)) ring *= 2;
  if (options.connections < options.route.nodes) fail(EXIT_USAGE, "--connections: at least one for each port");
  connections = allocate((size_t)options.connections, sizeof *connections);
  epoll_fd = epoll_create1(0);
  struct sockaddr_in address = {.sin_family = AF_INET};
  if (inet_pton(AF_INET, options.host, &address.sin_addr) != 1)
    fail(EXIT_USAGE, "--host: an IPv4 address is needed, not %s", options.host);
  for (int i = 0; i < options.connections; i++) {
    struct connection *connection = &connections[i];
    int yes = 1;
    connection->node = i % options.route.nodes;
    int port = options.route.ports[connection->node];
    address.sin_port = htons((uint16_t)port);
    connection->fd = socket(AF_INET, SOCK_STREAM, 0);
    if (connection->fd < 0 || connect(connection->fd, (struct sockaddr *)&address, sizeof address) != 0)
      fail(EXIT_SYSTEM, "connecting to %s:%d: %s", options.host, port, strerror(errno));
    setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    fcntl(connection->fd, F_SETFL, O_NONBLOCK);
    connection->ring = ring;
    connection->pending = allocate(ring, sizeof *connection->pending);
    connection->in_size = INPUT_BYTES + 2 * request_bytes_max(&options.shape);
    connection->in = allocate(connection->in_size, 1);
    connection->out_size = (ring + 4) * request_bytes_max(&options.shape);
    connection->out = allocate(connection->out_size, 1);
    if (options.shape.protocol == ETCD)
      connection->out_end = (size_t)(h2_begin(connection->out, &connection->h2) - connection->out);
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};
    if (epoll_ctl(epoll_fd, EPOLL_CTL_ADD, connection->fd, &event) != 0)
      fail(EXIT_SYSTEM, "epoll_ctl: %s", strerror(errno));
  }
}
