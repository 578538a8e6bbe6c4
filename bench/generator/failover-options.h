/* The options of the program that writes through failovers. */
#ifndef FAILOVER_OPTIONS_H
#define FAILOVER_OPTIONS_H

#include "route.h"

constexpr int LANES_MAX = 4096;
constexpr int CONNECTIONS_MAX = 64;

struct failover_options {
  bool etcd;
  struct route route;
  int groups, lanes, connections;
  double rate, patience;
};
extern struct failover_options options;

/* Reads the command line into `options`. Ends the program if an option is wrong. */
void read_options(int argc, char **argv);

#endif
