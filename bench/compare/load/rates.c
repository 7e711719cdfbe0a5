// Closed loops: each connection sends a new request for each reply.
#include "load.h"
#include <errno.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

typedef struct
{
    Pool pool;
    Operation operation;
    long sent, answered, requests_max;
} Loop;

static Request next_request(const Loop *loop)
{
    if (loop->operation != CREATE)
        return (Request){.operation = loop->operation, .key = options.first + (int)(random() % options.keys), .keys = options.keys};
    int created = (int)loop->sent * options.batch, left = options.keys - created;
    Operation operation = options.batch > 1 ? CREATE_BATCH : CREATE;
    return (Request){.operation = operation, .key = options.first + created, .keys = left < options.batch ? left : options.batch};
}

static void send_requests(Loop *loop, Connection *connection)
{
    for (; connection->sent - connection->answered < (uint32_t)options.outstanding && loop->sent < loop->requests_max; loop->sent++)
        append_request(connection, next_request(loop));
    if (!send_output(connection))
        fail("cannot send to the server: %s", strerror(errno));
}

// Sends requests for a time, or up to a number, and waits for all replies.
static void run(Loop *loop, double seconds, long requests_max)
{
    double start = seconds_now();
    loop->sent = loop->answered = 0;
    loop->requests_max = requests_max;
    for (int i = 0; i < loop->pool.count; i++)
        send_requests(loop, &loop->pool.connections[i]);
    while (loop->answered < loop->sent)
    {
        if (seconds_now() - start >= seconds)
            loop->requests_max = loop->sent;
        struct epoll_event events[EVENTS_MAX];
        int ready = epoll_wait(loop->pool.epoll, events, EVENTS_MAX, SILENCE_SECONDS_MAX * 1000);
        if (ready == 0)
            fail("%ld requests have no reply after %d s", loop->sent - loop->answered, SILENCE_SECONDS_MAX);
        for (int i = 0; i < ready; i++)
        {
            Connection *connection = events[i].data.ptr;
            uint32_t before = connection->answered;
            if (!receive_frames(connection))
                fail("the server has closed a connection");
            loop->answered += connection->answered - before;
            send_requests(loop, connection);
        }
    }
}

// The time includes draining the last replies. With a fixed cutoff, a server that replies in large batches would gain or lose a batch.
static void measure(Operation operation)
{
    Loop loop = {.pool = open_pool(options.connections), .operation = operation};
    run(&loop, options.seconds / 3, LONG_MAX); // the warm-up
    double start = seconds_now(), cpu = server_cpu_seconds();
    run(&loop, options.seconds, LONG_MAX);
    double replies = (double)loop.answered;
    printf("%.1f %.3f\n", replies / (seconds_now() - start), 1e6 * (server_cpu_seconds() - cpu) / replies);
    close_pool(&loop.pool);
}

void measure_gets(void)
{
    measure(GET);
}

void measure_sets(void)
{
    measure(SET);
}

void measure_lists(void)
{
    measure(LIST);
}

void create_parents(void)
{
    Pool pool = open_pool(1);
    for (int key = options.first; key < options.first + options.keys; key++)
        if (key % KEYS_PER_PARENT == 0)
            create_parent(pool.connections, key);
    close_pool(&pool);
}

void create_keys(void)
{
    create_parents();
    Loop loop = {.pool = open_pool(options.connections), .operation = CREATE};
    run(&loop, INFINITY, (options.keys + options.batch - 1) / options.batch);
    close_pool(&loop.pool);
}

void rewrite_keys(void)
{
    Loop loop = {.pool = open_pool(options.connections), .operation = SET};
    run(&loop, INFINITY, options.requests);
    close_pool(&loop.pool);
}
