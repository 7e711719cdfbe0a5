// An open loop: requests are due at random times with a fixed mean rate, whether earlier requests are answered or not. A latency counts
// from the time at which its request was due, so a stalled server cannot hide its stall.
//
// A session either reads or writes, because a read would wait for the earlier writes of its session.
//
// The first line of the output has the time of the start, and the servers' microseconds of CPU time for each request. Each further line is
// a request: the time at which it was due, the index of its port, 1 for a read or 0 for a write, and its latency. Times are seconds of
// CLOCK_MONOTONIC.
#define _GNU_SOURCE
#include "load.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <time.h>

static const double WARM_UP_SECONDS = 0.2;

typedef struct
{
    double due, latency;
} Sample;

typedef struct
{
    Buffer samples; // a Sample for each request that was sent
    size_t answered;
} History;

typedef struct
{
    Pool pool;
    History *histories; // one per connection
    int readers;        // how many of the pool's first connections send reads
    long reads, writes, outstanding;
    double next_due;
} Loop;

static Sample *samples_of(const History *history)
{
    return (Sample *)history->samples.bytes;
}

static void send_due_requests(Loop *loop)
{
    for (double now = seconds_now(); loop->next_due <= now; loop->next_due -= log(1 - drand48()) / options.rate)
    {
        bool is_read = 100 * drand48() < options.read_percent;
        long index = is_read ? loop->reads++ % loop->readers : loop->readers + loop->writes++ % (loop->pool.count - loop->readers);
        int key = options.first + (int)(random() % options.keys);
        append(&loop->histories[index].samples, &(Sample){.due = loop->next_due}, sizeof(Sample));
        send_request(&loop->pool.connections[index], (Request){.operation = is_read ? GET : SET, .key = key});
        loop->outstanding++;
    }
}

// Waits for at most the given time. Returns whether anything has arrived.
static bool receive_replies(Loop *loop, double seconds)
{
    struct epoll_event events[EVENTS_MAX];
    struct timespec timeout = {(time_t)seconds, (long)(1e9 * fmod(seconds, 1))};
    int ready = epoll_pwait2(loop->pool.epoll, events, EVENTS_MAX, &timeout, NULL);
    for (int i = 0; i < ready; i++)
    {
        Connection *connection = events[i].data.ptr;
        History *history = &loop->histories[connection - loop->pool.connections];
        uint32_t before = connection->answered;
        if (!receive_frames(connection))
            fail("the server has closed a connection");
        double now = seconds_now();
        for (uint32_t replies = connection->answered - before; replies > 0; replies--)
        {
            Sample *sample = &samples_of(history)[history->answered++];
            sample->latency = now - sample->due;
            loop->outstanding--;
        }
    }
    return ready != 0;
}

static void run_until(Loop *loop, double end)
{
    while (seconds_now() < end)
    {
        send_due_requests(loop);
        receive_replies(loop, fmax(0, fmin(loop->next_due, end) - seconds_now()));
    }
}

static void print_samples(const Loop *loop, double start)
{
    for (int i = 0; i < loop->pool.count; i++)
    {
        const Sample *samples = samples_of(&loop->histories[i]);
        for (size_t at = 0; at < loop->histories[i].answered; at++)
            if (samples[at].due >= start)
                printf("%.6f %d %d %.6f\n", samples[at].due, i % options.port_count, i < loop->readers, samples[at].latency);
    }
}

void measure_open_loop(void)
{
    if (options.read_percent > 0 && options.connections < 2)
        fail("reads and writes need at least two connections");
    prctl(PR_SET_TIMERSLACK, 1); // By default Linux wakes a thread up to 50 µs late, which would count as latency.
    setvbuf(stdout, NULL, _IOFBF, 0);
    Loop loop = {.pool = open_pool(options.connections), .readers = options.read_percent > 0 ? options.connections / 2 : 0};
    loop.histories = calloc((size_t)options.connections, sizeof(History));
    loop.next_due = seconds_now();
    run_until(&loop, loop.next_due + WARM_UP_SECONDS);

    double start = seconds_now(), cpu = server_cpu_seconds();
    long sent_before = loop.reads + loop.writes;
    run_until(&loop, start + options.seconds);
    while (loop.outstanding > 0)
        if (!receive_replies(&loop, SILENCE_SECONDS_MAX))
            fail("%ld requests have no reply after %d s", loop.outstanding, SILENCE_SECONDS_MAX);
    printf("%.6f %.3f\n", start, 1e6 * (server_cpu_seconds() - cpu) / (double)(loop.reads + loop.writes - sent_before));
    print_samples(&loop, start);
    close_pool(&loop.pool);
}
