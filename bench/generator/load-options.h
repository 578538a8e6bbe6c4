/* The options of the load generator. */
#ifndef LOAD_OPTIONS_H
#define LOAD_OPTIONS_H

#include <stdint.h>

#include "protocol.h"
#include "route.h"

constexpr int PIDS_MAX = 16;
enum operation { GET, SET, MIXED, LOAD, CHECK };
extern const char *const operation_names[];

struct load_options {
  const char *host;
  struct route route;
  int pids[PIDS_MAX], pid_count;
  unsigned wait;
  int connections;
  uint32_t pipeline_min, pipeline_max;
  uint64_t keys, requests, seed;
  double seconds, warmup, rate, silence;
  unsigned salt;
  uint32_t check;
  enum operation operation;
  struct shape shape;
};
extern struct load_options options;

/* Reads the command line into `options`. Ends the program if an option is wrong. */
void read_options(int argc, char **argv);

#endif
