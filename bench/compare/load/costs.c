// Measures the cost of clients that only watch a child list, only ping, or only reconnect.
#include "load.h"
#include <stdio.h>
#include <unistd.h>

// Registers --keys service providers over --seconds, while --connections consumers watch and re-read the list.
void measure_storm(void)
{
    enum { PROVIDER_NAME_BYTES = 600 };
    const Request watch = {.operation = WATCH_LIST, .key = options.first};
    const size_t list_bytes = (size_t)options.keys * (4 + PROVIDER_NAME_BYTES);
    Pool providers = open_pool(1), consumers = open_pool(options.connections);
    create_parent(providers.connections, options.first);
    call_on_each(&consumers, watch);

    double start = seconds_now();
    for (int started = 0, informed = 0; started < options.keys || informed < consumers.count;)
    {
        if (started < options.keys && seconds_now() - start >= options.seconds * started / options.keys)
            call(providers.connections, (Request){CREATE, options.first + started++, .keys = 1, .name_bytes = PROVIDER_NAME_BYTES});
        Connection *ready[EVENTS_MAX];
        receive_ready(&consumers, started < options.keys ? 1 : SILENCE_SECONDS_MAX * 1000, ready);
        informed = 0;
        for (Connection *consumer = consumers.connections; consumer < consumers.connections + consumers.count; consumer++)
        {
            if (consumer->events > 0)
                send_request(consumer, watch);
            consumer->events = 0;
            informed += consumer->listed_bytes >= list_bytes && consumer->answered == consumer->sent;
        }
    }
    double received = 0;
    for (int i = 0; i < consumers.count; i++)
        received += (double)consumers.connections[i].received_bytes;
    printf("%.2f\n", received / consumers.count / (double)list_bytes);
    close_pool(&consumers);
    close_pool(&providers);
}

static double server_resident_mib(void)
{
    char path[32];
    long pages;
    snprintf(path, sizeof path, "/proc/%d/statm", last_pid());
    FILE *file = fopen(path, "r");
    if (!file || fscanf(file, "%*d %ld", &pages) != 1)
        fail("cannot read %s", path);
    fclose(file);
    return (double)pages * (double)sysconf(_SC_PAGESIZE) / (1 << 20);
}

// Spaces pings evenly, to approximate independent clients. Each ping therefore wakes the server separately.
static void ping_for(Pool *pool, double seconds, long *pings)
{
    Connection *ready[EVENTS_MAX];
    double interval = (double)PING_SECONDS / pool->count, start = seconds_now();
    for (double due = start; due < start + seconds; due += interval)
    {
        double early = due - seconds_now();
        if (early > 0)
            usleep((useconds_t)(1e6 * early));
        receive_ready(pool, 0, ready);
        send_request(&pool->connections[(*pings)++ % pool->count], (Request){.operation = PING});
    }
}

void measure_idling(void)
{
    Pool pool = open_pool(options.connections);
    call_on_each(&pool, (Request){.operation = PING});
    long pings = 0;
    ping_for(&pool, options.seconds / 3, &pings); // the warm-up
    double start = seconds_now(), cpu = server_cpu_seconds();
    ping_for(&pool, options.seconds, &pings);
    printf("%.3f %.1f\n", 100 * (server_cpu_seconds() - cpu) / (seconds_now() - start), server_resident_mib());
    for (int i = 0; i < pool.count; i++)
        if (!exchange(&pool.connections[i]))
            fail("a ping has no reply");
}

void measure_reconnects(void)
{
    Connection connection = {0};
    double cpu = server_cpu_seconds();
    for (int i = 0; i < options.connections; i++)
    {
        connect_to(&connection, options.ports[0]);
        append_open(&connection);
        if (!exchange(&connection))
            fail("connection %d gets no session", i + 1);
        tls_free(&connection);
        close(connection.socket);
    }
    printf("%.1f\n", 1e6 * (server_cpu_seconds() - cpu) / options.connections);
}
