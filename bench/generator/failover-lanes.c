#include "failover-lanes.h"

#include <string.h>

#include "histogram.h"
#include "program.h"

constexpr int MS = 1'000'000;
constexpr int CHECK_NS_MAX = 2'000'000'000;

struct lane lanes[LANES_MAX];
struct counters counters;
bool draining, checking;
uint64_t interval_ns;

static struct {
  uint64_t last_ack_ns, gap_ns;
} groups[SLOTS];
/* Since the mark: latencies, and the acknowledged writes of the current and of the slowest full second. */
static struct histogram latencies;
static uint64_t marked_ns, second_ns, second_count, slowest_second, marked_acknowledged;
static uint64_t lost, ambiguous, checking_until_ns;

/* Ends the seconds that have passed. */
static void count_seconds(uint64_t now_ns) {
  for (; now_ns - second_ns >= SECOND_NS; second_ns += SECOND_NS, second_count = 0)
    if (second_count < slowest_second) slowest_second = second_count;
}

void reset_figures(uint64_t now_ns) {
  for (int i = 0; i < options.groups; i++) groups[i].gap_ns = 0;
  memset(&latencies, 0, sizeof latencies);
  marked_ns = second_ns = now_ns;
  marked_acknowledged = counters.acknowledged;
  second_count = 0;
  slowest_second = UINT64_MAX;
}

void give_up(struct lane *lane, uint64_t number, bool maybe, int node, uint64_t due_ns) {
  if (maybe && !checking) {
    counters.unknown++;
    lane->unknowns[lane->unknown_count++ % UNKNOWNS] = number;
  }
  lane->out = false;
  lane->due_ns = due_ns;
  if (node >= 0) lane->node = node;
}

void acknowledge(struct lane *lane, uint64_t number, uint64_t now_ns) {
  uint64_t gap_ns = now_ns - groups[lane->group].last_ack_ns;
  count_seconds(now_ns);
  counters.acknowledged++;
  second_count++;
  if (gap_ns > groups[lane->group].gap_ns) groups[lane->group].gap_ns = gap_ns;
  groups[lane->group].last_ack_ns = now_ns;
  if (number > lane->acknowledged) lane->acknowledged = number;
  if (!lane->out || lane->number != number) return; /* it was given up before */
  histogram_add(&latencies, now_ns - lane->wanted_ns);
  lane->out = false;
  lane->due_ns = lane->wanted_ns + interval_ns;
  if (lane->due_ns < now_ns) lane->due_ns = now_ns;
  lane->wanted_ns = lane->due_ns;
}

void compare_value(struct lane *lane, const char *value) {
  uint64_t found = value == nullptr ? 0 : strtoull(value, nullptr, 16);
  lane->out = false;
  lane->checked = true;
  if (found >= lane->acknowledged) return;
  bool may_be = false;
  for (uint32_t i = 0; i < UNKNOWNS && i < lane->unknown_count; i++) may_be |= lane->unknowns[i] == found;
  if (may_be) ambiguous++;
  else lost += lane->acknowledged - found;
  lane->acknowledged = found;
}

static void reset_acknowledgement_times(uint64_t now_ns) {
  for (int i = 0; i < options.groups; i++) groups[i].last_ack_ns = now_ns;
}

void print_figures(uint64_t now_ns) {
  count_seconds(now_ns);
  printf("{\"seconds\":%.3f,\"perSecond\":%.1f,", (double)(now_ns - marked_ns) / SECOND_NS,
         (double)(counters.acknowledged - marked_acknowledged) * SECOND_NS / (double)(now_ns - marked_ns + 1));
  if (slowest_second != UINT64_MAX) printf("\"slowestSecond\":%llu,", (unsigned long long)slowest_second);
  printf("\"p50Ms\":%.3f,\"p99Ms\":%.3f,\"maxMs\":%.3f,", (double)histogram_at(&latencies, 0.5) / MS,
         (double)histogram_at(&latencies, 0.99) / MS, (double)latencies.max_ns / MS);
  printf("\"acknowledged\":%llu,\"moved\":%llu,\"failed\":%llu,\"unknown\":%llu,\"groups\":[",
         (unsigned long long)counters.acknowledged, (unsigned long long)counters.moved, (unsigned long long)counters.failed,
         (unsigned long long)counters.unknown);
  for (int i = 0; i < options.groups; i++)
    printf("%s{\"gapMs\":%.1f,\"sinceMs\":%.1f}", i == 0 ? "" : ",", (double)groups[i].gap_ns / MS,
           (double)(now_ns - groups[i].last_ack_ns) / MS);
  printf("]}\n");
  fflush(stdout);
}

void end_check(uint64_t now_ns) {
  int unread = 0;
  for (int i = 0; i < options.lanes; i++) unread += !lanes[i].checked;
  if (unread > 0 && now_ns < checking_until_ns) return;
  printf("{\"lost\":%llu,\"ambiguous\":%llu,\"unread\":%d}\n", (unsigned long long)lost, (unsigned long long)ambiguous, unread);
  fflush(stdout);
  checking = false;
  for (int i = 0; i < options.lanes; i++) {
    lanes[i].out = false;
    lanes[i].due_ns = lanes[i].wanted_ns = now_ns;
  }
  reset_acknowledgement_times(now_ns);
}

void begin_check(uint64_t now_ns) {
  for (int i = 0; i < options.lanes; i++)
    if (lanes[i].out) return;
  draining = false;
  checking = true;
  lost = ambiguous = 0;
  checking_until_ns = now_ns + 10ull * CHECK_NS_MAX;
  for (int i = 0; i < options.lanes; i++) {
    lanes[i].checked = false;
    lanes[i].due_ns = now_ns;
  }
}

void choose_keys(uint64_t now_ns) {
  int wanted = options.lanes, found[SLOTS] = {};
  for (uint32_t number = 0; wanted > 0; number++) {
    struct lane *lane = &lanes[options.lanes - wanted];
    write_key(lane->key, number);
    int group = (int)(slot_of(lane->key, KEY_BYTES) * (uint64_t)options.groups / SLOTS);
    if (found[group] >= (options.lanes + options.groups - 1) / options.groups) continue;
    found[group]++;
    lane->group = group;
    lane->node = (options.lanes - wanted) % options.route.nodes;
    lane->due_ns = lane->wanted_ns = now_ns + (uint64_t)(options.lanes - wanted) * interval_ns / (uint64_t)options.lanes;
    lane->asked = -1;
    wanted--;
  }
  reset_acknowledgement_times(now_ns);
  reset_figures(now_ns);
}
