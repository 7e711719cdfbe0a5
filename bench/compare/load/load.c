// A load generator for servers on 127.0.0.1. It shares the cores with the server, so it uses one thread and no client library.
// It exits with code 1 on a wrong or missing reply, because the measurement would be invalid.
#include "load.h"
#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static const struct { const char *name; void (*run)(void); const char *description; } scenarios[] = {
    {"parents", create_parents, "creates each parent whose first key is among the keys"},
    {"create", create_keys, "creates these parents and the keys, a batch of them in each request"},
    {"rewrite", rewrite_keys, "sends a number of requests that set random keys"},
    {"get", measure_gets, "prints replies per second, and the server's microseconds of CPU time for each"},
    {"set", measure_sets, "the same"},
    {"list", measure_lists, "the same, for the parent of the keys"},
    {"lock", measure_lock, "the same, for acquisitions of a lock for which all connections contend"},
    {"register", measure_registrations, "the same, for ephemerals that come and go while the connections watch"},
    {"queue", measure_queue, "the same, for tasks that all connections do; the keys are earlier tasks"},
    {"pace", measure_open_loop, "reads and writes at a fixed rate; prints each latency: see pace.c"},
    {"read", read_once, "reads the first key"},
    {"write", write_once, "writes the first key"},
    {"waits", measure_waits, "writes every 5 ms until standard input ends; prints the longest wait in ms"},
    {"failover", measure_failover, "kills the last process; prints the longest pause between writes in ms"},
    {"sync", measure_syncs, "prints the median time of a sync in ms"},
    {"notify", measure_notifications, "prints the median time from a write to its last notification in ms"},
    {"storm", measure_storm, "creates the keys with long names; prints what each watcher receives, in final lists"},
    {"idle", measure_idling, "only pings; prints the server's percent of a core, and its resident MiB"},
    {"reconnect", measure_reconnects, "attaches a session on one connection after another; prints the server's microseconds for each"},
    {"fleet", run_fleet, "holds sessions with an ephemeral and a watch each: see fleet.c"},
};

Options options = {.connections = 1, .outstanding = 1, .keys = 1, .batch = 1, .value_bytes = 100, .rate = 1000, .seconds = 1};
uint8_t value[VALUE_BYTES_MAX];

void fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    fputs("load: ", stderr);
    vfprintf(stderr, format, arguments);
    fputc('\n', stderr);
    exit(1);
}

static double read_clock(clockid_t clock)
{
    struct timespec time;
    if (clock_gettime(clock, &time) != 0)
        fail("a server has ended");
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

double seconds_now(void)
{
    return read_clock(CLOCK_MONOTONIC);
}

double server_cpu_seconds(void)
{
    double seconds = 0;
    for (int i = 0; i < options.pid_count; i++)
    {
        clockid_t clock;
        if (clock_getcpuclockid(options.pids[i], &clock) != 0)
            fail("there is no process %d", options.pids[i]);
        seconds += read_clock(clock);
    }
    return seconds;
}

int last_pid(void)
{
    if (options.pid_count == 0)
        fail("name the server with --pid");
    return options.pids[options.pid_count - 1];
}

// Writes a slash and the number with leading zeros. snprintf would take more time than the rest of a request.
static void format_segment(char *segment, int length, int number)
{
    segment[0] = '/';
    for (int i = length - 1; i > 0; i--, number /= 10)
        segment[i] = (char)('0' + number % 10);
}

size_t format_path(char path[PATH_BYTES_MAX], int key, int name_bytes)
{
    int segment_bytes = 1 + (name_bytes ? name_bytes : NAME_BYTES);
    format_segment(path, PARENT_BYTES, key / KEYS_PER_PARENT);
    format_segment(path + PARENT_BYTES, segment_bytes, key);
    return PARENT_BYTES + (size_t)segment_bytes;
}

static _Noreturn void print_usage(void)
{
    for (size_t i = 0; i < sizeof scenarios / sizeof *scenarios; i++)
        fprintf(stderr, "  %-10s%s\n", scenarios[i].name, scenarios[i].description);
    fail("name one of these scenarios, and --port (once for each member). Further options: --pid SERVER (once for each member)\n"
         "  --connections N --outstanding 1..%d --seconds S --first KEY --keys N --batch N --bytes 0..%d --tls PEM\n"
         "  --rate N --reads PERCENT --requests N",
         OUTSTANDING_MAX, VALUE_BYTES_MAX);
}

static void parse_options(int count, char **arguments)
{
    enum { PID, PORT, SECONDS, TLS, NUMBERS };
    int *numbers[] = {
        &options.connections, &options.outstanding, &options.first, &options.keys, &options.batch, &options.value_bytes, &options.rate,
        &options.read_percent, &options.requests};
    static const struct option names[] = {
        {"pid", 1, NULL, 0}, {"port", 1, NULL, 0}, {"seconds", 1, NULL, 0}, {"tls", 1, NULL, 0},
        {"connections", 1, NULL, 0}, {"outstanding", 1, NULL, 0}, {"first", 1, NULL, 0}, {"keys", 1, NULL, 0}, {"batch", 1, NULL, 0},
        {"bytes", 1, NULL, 0}, {"rate", 1, NULL, 0}, {"reads", 1, NULL, 0}, {"requests", 1, NULL, 0}, {0}};
    for (int index, result; (result = getopt_long(count, arguments, "", names, &index)) != -1;)
        if (result != 0 || options.port_count == PORTS_MAX || options.pid_count == PORTS_MAX)
            print_usage();
        else if (index == PID)
            options.pids[options.pid_count++] = atoi(optarg);
        else if (index == PORT)
            options.ports[options.port_count++] = atoi(optarg);
        else if (index == SECONDS)
            options.seconds = atof(optarg);
        else if (index == TLS)
            options.tls = optarg;
        else if ((*numbers[index - NUMBERS] = atoi(optarg)) < 0)
            print_usage();
    if (optind != count - 1 || !options.port_count || !options.connections || !options.outstanding || !options.keys || !options.batch
        || !options.rate || options.outstanding > OUTSTANDING_MAX || options.value_bytes > VALUE_BYTES_MAX)
        print_usage();
}

int main(int count, char **arguments)
{
    parse_options(count, arguments);
    for (int i = 0; i < options.value_bytes; i++)
        value[i] = (uint8_t)random();
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (size_t i = 0; i < sizeof scenarios / sizeof *scenarios; i++)
        if (strcmp(arguments[optind], scenarios[i].name) == 0)
        {
            scenarios[i].run();
            return 0;
        }
    print_usage();
}
