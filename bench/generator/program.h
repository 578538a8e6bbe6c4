/* Exit codes, error messages and the clock of both programs. */
#ifndef PROGRAM_H
#define PROGRAM_H

#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

constexpr int SECOND_NS = 1'000'000'000;
constexpr int EXIT_USAGE = 2;
constexpr int EXIT_WRONG = 3;
constexpr int EXIT_SYSTEM = 4;

/* Precedes each error message. */
extern const char program_name[];

[[noreturn, gnu::format(printf, 2, 3)]]
static inline void fail(int code, const char *format, ...) {
  va_list list;
  va_start(list);
  fprintf(stderr, "%s: ", program_name);
  vfprintf(stderr, format, list);
  fprintf(stderr, "\n");
  va_end(list);
  exit(code);
}

static inline uint64_t clock_ns() {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec;
}

#endif
