// Scenarios that wait for one thing at a time.
#include "load.h"
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PAUSE_MS = 5, SAMPLES = 9 };

static int compare(const void *left, const void *right)
{
    return (*(const double *)left > *(const double *)right) - (*(const double *)left < *(const double *)right);
}

static void print_median_ms(double seconds[SAMPLES])
{
    qsort(seconds, SAMPLES, sizeof *seconds, compare);
    printf("%.2f\n", 1000 * seconds[SAMPLES / 2]);
}

static double time_call(Connection *connection, Operation operation)
{
    double start = seconds_now();
    call(connection, (Request){.operation = operation, .key = options.first});
    return seconds_now() - start;
}

static void call_once(Operation operation)
{
    Pool pool = open_pool(1);
    time_call(pool.connections, operation);
    close_pool(&pool);
}

void read_once(void)
{
    call_once(GET);
}

void write_once(void)
{
    call_once(SET);
}

void measure_syncs(void)
{
    Pool pool = open_pool(1);
    double seconds[SAMPLES];
    for (int i = 0; i < SAMPLES; i++)
        seconds[i] = time_call(pool.connections, SYNC);
    print_median_ms(seconds);
    close_pool(&pool);
}

void measure_waits(void)
{
    Pool pool = open_pool(1);
    double longest = 0, wait;
    do
        if ((wait = time_call(pool.connections, SET)) > longest)
            longest = wait;
    while (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, PAUSE_MS) == 0);
    printf("%.1f\n", 1000 * longest);
    close_pool(&pool);
}

void measure_notifications(void)
{
    Pool watchers = open_pool(options.connections), writer = open_pool(1);
    double seconds[SAMPLES];
    for (int i = 0; i < SAMPLES; i++)
    {
        call_on_each(&watchers, (Request){.operation = WATCH, .key = options.first});
        double start = seconds_now();
        send_request(writer.connections, (Request){.operation = SET, .key = options.first});
        Connection *ready[EVENTS_MAX];
        for (int left = watchers.count; left > 0;)
            for (int count = receive_ready(&watchers, SILENCE_SECONDS_MAX * 1000, ready); count > 0; count--)
            {
                left -= (int)ready[count - 1]->events;
                ready[count - 1]->events = 0;
            }
        seconds[i] = seconds_now() - start;
        if (!exchange(writer.connections))
            fail("the write has no reply");
    }
    print_median_ms(seconds);
    close_pool(&watchers);
    close_pool(&writer);
}

// Tries the members in turn. Retries faster than real clients, so that the measured pause reflects the servers, not client backoff.
static void attach_to_any(Connection *connection)
{
    for (double start = seconds_now(); seconds_now() - start < SESSION_SECONDS; usleep(20000))
        for (int i = 0; i < options.port_count; i++)
        {
            if (dial(connection, options.ports[i], 2) && (append_open(connection), exchange(connection)))
                return;
            close(connection->socket);
        }
    fail("no member accepts the session within its timeout");
}

void measure_failover(void)
{
    enum { WRITES_BEFORE = 200, WRITES_AFTER = 200 };
    Connection connection = {0};
    attach_to_any(&connection);
    double longest = 0, last = 0;
    for (int acknowledged = 0, version = 0; acknowledged < WRITES_BEFORE + WRITES_AFTER;)
    {
        append_request(&connection, (Request){.operation = SET, .key = options.first});
        if (!exchange(&connection))
        {
            close(connection.socket);
            attach_to_any(&connection);
            continue;
        }
        if (last_written_version(&connection) <= version)
            fail("the acknowledged write of version %d is lost", version);
        version = last_written_version(&connection);

        double now = seconds_now();
        if (++acknowledged > WRITES_BEFORE && now - last > longest)
            longest = now - last;
        last = now;
        if (acknowledged == WRITES_BEFORE && kill(last_pid(), SIGKILL) != 0)
            fail("cannot kill the leader, process %d", last_pid());
        usleep(1000 * PAUSE_MS);
    }
    printf("%.1f\n", 1000 * longest);
    close_pool(&(Pool){.connections = &connection, .count = 1});
}
