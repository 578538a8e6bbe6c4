#include "load-options.h"

#include <getopt.h>

#include "program.h"

constexpr int CONNECTIONS_MAX = 16384;
constexpr int PIPELINE_MAX = 4096;

const char *const operation_names[] = {"get", "set", "mixed", "load", "check"};

struct load_options options = {.host = "127.0.0.1",
                               .connections = 50,
                               .pipeline_min = 1,
                               .pipeline_max = 1,
                               .keys = 1000000,
                               .seed = 1,
                               .seconds = 3,
                               .warmup = 0.5,
                               .silence = 10,
                               .check = 10000,
                               .shape = {RESP, 16}};

static double number_of(const char *name, double min, double max) {
  char *end;
  double value = strtod(optarg, &end);
  if (end == optarg || *end != 0 || !(value >= min && value <= max))
    fail(EXIT_USAGE, "--%s must be a number from %.0f to %.0f, not %s", name, min, max, optarg);
  return value;
}

static int one_of(const char *name, const char *const *names, int count) {
  for (int i = 0; i < count; i++)
    if (strcmp(names[i], optarg) == 0) return i;
  fail(EXIT_USAGE, "--%s: %s is unknown", name, optarg);
}

static void read_pipeline() {
  char *end;
  unsigned long min = strtoul(optarg, &end, 10), max = min;
  if (*end == '-') max = strtoul(end + 1, &end, 10);
  if (*end != 0 || min < 1 || max < min || max > PIPELINE_MAX)
    fail(EXIT_USAGE, "--pipeline must be N or MIN-MAX from 1 to %d, not %s", PIPELINE_MAX, optarg);
  options.pipeline_min = (uint32_t)min;
  options.pipeline_max = (uint32_t)max;
}

static void read_pids() {
  for (char *at = strtok(optarg, ","); at != nullptr; at = strtok(nullptr, ",")) {
    if (options.pid_count == PIDS_MAX || atoi(at) < 1) fail(EXIT_USAGE, "--pid must be up to %d numbers", PIDS_MAX);
    options.pids[options.pid_count++] = atoi(at);
  }
}

void read_options(int argc, char **argv) {
  static const char *const protocols[] = {"resp", "memcached", "etcd"};
  static const char *const names[] = {"host", "port", "pid", "connections", "pipeline", "keys", "value", "operation",
                                      "protocol", "seconds", "requests", "warmup", "rate", "salt", "seed", "check", "silence", "route", "wait"};
  constexpr int COUNT = sizeof names / sizeof *names;
  struct option table[COUNT + 1] = {};
  for (int i = 0; i < COUNT; i++) table[i] = (struct option){names[i], required_argument, nullptr, 0};
  int index;
  for (int code; (code = getopt_long(argc, argv, "", table, &index)) != -1;) {
    if (code != 0) exit(EXIT_USAGE);
    const char *name = names[index];
    switch (index) {
      case 0: options.host = optarg; break;
      case 1: route_node(&options.route, (int)number_of(name, 1, 65535)); break;
      case 2: read_pids(); break;
      case 3: options.connections = (int)number_of(name, 1, CONNECTIONS_MAX); break;
      case 4: read_pipeline(); break;
      case 5: options.keys = (uint64_t)number_of(name, 1, 1e9); break;
      case 6: options.shape.value_bytes = (uint32_t)number_of(name, 1, 1 << 20); break;
      case 7: options.operation = (enum operation)one_of(name, operation_names, 4); break;
      case 8: options.shape.protocol = (enum protocol)one_of(name, protocols, 3); break;
      case 9: options.seconds = number_of(name, 0, 3600); break;
      case 10: options.requests = (uint64_t)number_of(name, 0, 1e12); break;
      case 11: options.warmup = number_of(name, 0, 3600); break;
      case 12: options.rate = number_of(name, 1, 1e7); break;
      case 13: options.salt = (unsigned)number_of(name, 0, SALTS - 1); break;
      case 14: options.seed = (uint64_t)number_of(name, 0, 9e15); break;
      case 15: options.check = (uint32_t)number_of(name, 0, 1e9); break;
      case 16: options.silence = number_of(name, 0, 3600); break;
      case 17:
        if (!route_read(&options.route, optarg)) fail(EXIT_USAGE, "--route must be FIRST-LAST:PORT,... for all slots");
        break;
      case 18: options.wait = (unsigned)number_of(name, 0, 9); break;
    }
  }
  if (optind < argc) fail(EXIT_USAGE, "%s is not an option", argv[optind]);
  if (options.route.nodes == 0) fail(EXIT_USAGE, "--port or --route is needed");
}
