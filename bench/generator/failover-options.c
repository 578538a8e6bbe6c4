#include "failover-options.h"

#include "program.h"

struct failover_options options = {.groups = 1, .lanes = 512, .connections = 4, .rate = 20000, .patience = 3};

void read_options(int argc, char **argv) {
  for (int i = 1; i + 1 < argc; i += 2) {
    const char *name = argv[i], *value = argv[i + 1];
    if (strcmp(name, "--protocol") == 0) options.etcd = strcmp(value, "etcd") == 0;
    else if (strcmp(name, "--groups") == 0) options.groups = atoi(value);
    else if (strcmp(name, "--lanes") == 0) options.lanes = atoi(value);
    else if (strcmp(name, "--connections") == 0) options.connections = atoi(value);
    else if (strcmp(name, "--rate") == 0) options.rate = atof(value);
    else if (strcmp(name, "--patience") == 0) options.patience = atof(value);
    else if (strcmp(name, "--ports") == 0) {
      char *ports = strdup(value);
      for (char *at = strtok(ports, ","); at != nullptr; at = strtok(nullptr, ","))
        if (route_node(&options.route, atoi(at)) < 0) fail(EXIT_USAGE, "too many ports");
      free(ports);
    } else fail(EXIT_USAGE, "%s is unknown", name);
  }
  int connection_count = options.route.nodes * options.connections;
  if (argc % 2 == 0 || options.route.nodes < 1 || connection_count < 1 || connection_count > CONNECTIONS_MAX ||
      options.lanes < options.groups || options.lanes > LANES_MAX || options.groups < 1 || options.rate <= 0 ||
      options.patience <= 0)
    fail(EXIT_USAGE, "--ports P,P,... [--protocol etcd] [--groups N] [--lanes N] [--connections N] [--rate N] [--patience S]");
}
