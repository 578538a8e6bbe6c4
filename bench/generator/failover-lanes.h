/*
 * The lanes of the program that writes through failovers: what each one has written, and the figures
 * about all of them.
 */
#ifndef FAILOVER_LANES_H
#define FAILOVER_LANES_H

#include <stdint.h>

#include "failover-options.h"
#include "workload.h"

constexpr int UNKNOWNS = 64;

struct lane {
  char key[KEY_BYTES];
  int group, node;
  uint64_t number, acknowledged; /* tried last; known to be there */
  uint64_t unknowns[UNKNOWNS];   /* numbers that may be there, the last ones */
  uint32_t unknown_count;
  uint64_t due_ns, wanted_ns; /* when to send next; when the write was due at first, before any retry */
  int asked;                  /* the node that -ASK named for one request, or -1 */
  bool out, checked;
};
extern struct lane lanes[LANES_MAX];

/* Since the start. */
struct counters {
  uint64_t acknowledged, moved, failed, unknown;
};
extern struct counters counters;

/*
 * `draining`: a check was requested, and waits for the answers of all writes. `checking`: the lanes
 * read their keys instead of writing them.
 */
extern bool draining, checking;

/* Time between two writes of a lane. */
extern uint64_t interval_ns;

/*
 * Chooses keys for the groups in turn. Group g of G has the slots from g/G to (g+1)/G of all
 * slots.
 */
void choose_keys(uint64_t now_ns);

void acknowledge(struct lane *lane, uint64_t number, uint64_t now_ns);

/*
 * Handles a failed write. `node` < 0: try the same server again. `maybe`: the write may have
 * happened.
 */
void give_up(struct lane *lane, uint64_t number, bool maybe, int node, uint64_t due_ns);

/* Compares the current value of the key with the expected one. nullptr: the key does not exist. */
void compare_value(struct lane *lane, const char *value);

/* Begins to read the keys when all writes have an answer or are given up. */
void begin_check(uint64_t now_ns);

/* Prints the result when all keys are read, or after a time limit. Then the lanes write again. */
void end_check(uint64_t now_ns);

/* Resets the figures. */
void reset_figures(uint64_t now_ns);

/* Prints the figures since `reset_figures`. */
void print_figures(uint64_t now_ns);

#endif
