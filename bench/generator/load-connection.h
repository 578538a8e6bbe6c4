/* The connections of the load generator: their buffers, and the requests that wait for a reply. */
#ifndef LOAD_CONNECTION_H
#define LOAD_CONNECTION_H

#include <stddef.h>
#include <stdint.h>

#include "etcd.h"

enum kind { READ, WRITE, WAIT };

struct pending {
  uint64_t since_ns;
  uint32_t key;    /* of a WAIT: how many writes it covers */
  enum kind kind;
  bool answered, done; /* etcd: the message came; the trailers too */
};

struct connection {
  int fd, node;
  struct h2 h2;
  bool wants_writable;
  char *in, *out;
  size_t in_length, out_begin, out_end, in_size, out_size;
  struct pending *pending; /* a ring; its size is a power of two */
  uint32_t first, count, ring;
};

extern struct connection *connections;
extern int epoll_fd;

/* Opens all connections of `options`. */
void connect_all();

/* Returns a place for `bytes` bytes behind the data that waits to be sent. */
char *reserve_output(struct connection *connection, size_t bytes);

/* Sends as much as the socket accepts. epoll reports when it accepts more. */
void flush_output(struct connection *connection);

/* Appends a request to those that wait for a reply. */
void add_pending(struct connection *connection, struct pending request);

/* Removes the oldest request. */
void drop_first(struct connection *connection);

/* Returns zeroed memory, or ends the program. */
void *allocate(size_t count, size_t size);

#endif
