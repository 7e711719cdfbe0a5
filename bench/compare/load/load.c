// A load generator for servers on 127.0.0.1. It shares the cores with the server, so it uses one thread and no client library.
// It prints one number. A wrong or missing reply ends it with exit code 1, because such a run is no measurement.
#include "load.h"
#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <math.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>

static const char usage[] =
    "usage:\n"
    "  load zookeeper|etcd PORT create CONNECTIONS OUTSTANDING KEYS              creates keys; prints creates per second\n"
    "  load zookeeper|etcd PORT get|set|list CONNECTIONS OUTSTANDING SECONDS     uses the first 10,000; prints replies per second\n"
    "  load failover LEADER_PID PORT PORT PORT                                   prints the longest pause between writes in ms";

enum { SILENCE_SECONDS_MAX = 30, EVENTS_MAX = 512, RECEIVE_BYTES = 64 << 10 };

uint8_t value[VALUE_BYTES];

void fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    fputs("load: ", stderr);
    vfprintf(stderr, format, arguments);
    fputc('\n', stderr);
    exit(1);
}

double seconds_now(void)
{
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

// snprintf would take more time than the rest of a request.
void format_segment(char *segment, int length, int number)
{
    segment[0] = '/';
    for (int i = length - 1; i > 0; i--, number /= 10)
        segment[i] = (char)('0' + number % 10);
}

void format_path(char path[PATH_BYTES], int key)
{
    format_segment(path, PARENT_BYTES, key / KEYS_PER_PARENT);
    format_segment(path + PARENT_BYTES, PATH_BYTES - PARENT_BYTES, key);
}

static uint8_t *reserve(Buffer *buffer, size_t length)
{
    if (buffer->length + length > buffer->capacity)
    {
        buffer->capacity = 2 * (buffer->length + length);
        if (!(buffer->bytes = realloc(buffer->bytes, buffer->capacity)))
            fail("no memory for a buffer of %zu bytes", buffer->capacity);
    }
    return buffer->bytes + buffer->length;
}

void append(Buffer *buffer, const void *bytes, size_t length)
{
    memcpy(reserve(buffer, length), bytes, length);
    buffer->length += length;
}

void append_int(Buffer *buffer, int32_t number)
{
    write_int(reserve(buffer, 4), number);
    buffer->length += 4;
}

void write_int(uint8_t *bytes, int32_t number)
{
    uint32_t big_endian = htonl((uint32_t)number);
    memcpy(bytes, &big_endian, 4);
}

int32_t read_int(const uint8_t *bytes)
{
    uint32_t big_endian;
    memcpy(&big_endian, bytes, 4);
    return (int32_t)ntohl(big_endian);
}

bool dial(Connection *connection, int port, int timeout_seconds)
{
    connection->input.length = connection->output.length = 0;
    connection->sent = connection->answered = 0;
    if ((connection->socket = socket(AF_INET, SOCK_STREAM, 0)) < 0)
        fail("cannot open a socket: %s. Check ulimit -n.", strerror(errno));
    setsockopt(connection->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(connection->socket, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = timeout_seconds}, sizeof(struct timeval));
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    return connect(connection->socket, (struct sockaddr *)&address, sizeof address) == 0;
}

bool send_output(Connection *connection)
{
    size_t length = connection->output.length;
    connection->output.length = 0;
    return length == 0 || send(connection->socket, connection->output.bytes, length, MSG_NOSIGNAL) == (ssize_t)length;
}

bool receive_input(Connection *connection)
{
    Buffer *input = &connection->input;
    uint8_t *end = reserve(input, RECEIVE_BYTES);
    ssize_t received = recv(connection->socket, end, input->capacity - input->length, 0);
    if (received > 0)
        input->length += (size_t)received;
    return received > 0;
}

// A closed loop: each connection sends a new request for each reply.
typedef struct
{
    const Protocol *protocol;
    Operation operation;
    uint32_t outstanding;
    int epoll;
    long sent, answered, requests_max;
} Loop;

static void send_requests(Loop *loop, Connection *connection)
{
    for (; connection->sent - connection->answered < loop->outstanding && loop->sent < loop->requests_max; loop->sent++)
    {
        int key = (int)(loop->operation == CREATE ? loop->sent : random() % KEYS_PER_PARENT);
        loop->protocol->request(connection, loop->operation, key);
    }
    if (!send_output(connection))
        fail("cannot send to the server: %s", strerror(errno));
}

static void read_replies(Loop *loop, Connection *connection)
{
    if (!receive_input(connection))
        fail("the server has closed a connection");
    Buffer *input = &connection->input;
    uint32_t before = connection->answered;
    size_t at = 0, frame;
    while ((frame = loop->protocol->read_frame(connection, loop->operation, input->bytes + at, input->length - at)) > 0)
        at += frame;
    memmove(input->bytes, input->bytes + at, input->length -= at);
    loop->answered += connection->answered - before;
}

// Sends requests for a time, or up to a number, and waits for all replies. Returns the replies per second.
// The time includes that wait: a server that answers in large batches would gain or lose a batch at a fixed end.
static double run(Loop *loop, Connection *connections, int count, double seconds, long requests_max)
{
    double start = seconds_now();
    loop->sent = loop->answered = 0;
    loop->requests_max = requests_max;
    for (int i = 0; i < count; i++)
        send_requests(loop, &connections[i]);
    while (loop->answered < loop->sent)
    {
        if (seconds_now() - start >= seconds)
            loop->requests_max = loop->sent;
        struct epoll_event events[EVENTS_MAX];
        int ready = epoll_wait(loop->epoll, events, EVENTS_MAX, SILENCE_SECONDS_MAX * 1000);
        if (ready == 0)
            fail("%ld requests have no reply after %d s", loop->sent - loop->answered, SILENCE_SECONDS_MAX);
        for (int i = 0; i < ready; i++)
        {
            read_replies(loop, events[i].data.ptr);
            send_requests(loop, events[i].data.ptr);
        }
    }
    return (double)loop->answered / (seconds_now() - start);
}

// The amount is a number of keys for CREATE, and of seconds otherwise.
static double measure_rate(const Protocol *protocol, int port, Operation operation, int count, int outstanding, double amount)
{
    Loop loop = {.protocol = protocol, .operation = operation, .outstanding = (uint32_t)outstanding, .epoll = epoll_create1(0)};
    Connection *connections = calloc((size_t)count, sizeof(Connection));
    for (Connection *connection = connections; connection < connections + count; connection++)
    {
        if (!dial(connection, port, SILENCE_SECONDS_MAX))
            fail("cannot connect to port %d: %s", port, strerror(errno));
        protocol->open(connection);
        epoll_ctl(loop.epoll, EPOLL_CTL_ADD, connection->socket, &(struct epoll_event){.events = EPOLLIN, .data.ptr = connection});
    }

    double rate;
    if (operation == CREATE)
    {
        for (int key = 0; key < amount && protocol->create_parent; key += KEYS_PER_PARENT)
            protocol->create_parent(connections, key);
        rate = run(&loop, connections, count, INFINITY, (long)amount);
    }
    else
    {
        run(&loop, connections, count, amount / 3, LONG_MAX); // the warm-up
        rate = run(&loop, connections, count, amount, LONG_MAX);
    }
    for (int i = 0; i < count && protocol->close; i++)
        protocol->close(&connections[i]);
    return rate;
}

static int index_of(const char *word, const char *const *words)
{
    for (int i = 0; words[i]; i++)
        if (strcmp(word, words[i]) == 0)
            return i;
    fail("%s is unknown; %s", word, usage);
}

int main(int count, char **arguments)
{
    for (int i = 0; i < VALUE_BYTES; i++)
        value[i] = (uint8_t)random();
    if (count == 6 && strcmp(arguments[1], "failover") == 0 && atoi(arguments[2]) > 0)
    {
        int ports[] = {atoi(arguments[3]), atoi(arguments[4]), atoi(arguments[5])};
        printf("%.1f\n", 1000 * measure_failover(atoi(arguments[2]), ports, 3));
        return 0;
    }
    if (count != 7)
        fail("%s", usage);
    const Protocol *protocol = index_of(arguments[1], (const char *[]){"zookeeper", "etcd", NULL}) == 0 ? &zookeeper : &etcd;
    Operation operation = (Operation)index_of(arguments[3], (const char *[]){"create", "get", "set", "list", NULL});
    int connections = atoi(arguments[4]), outstanding = atoi(arguments[5]);
    double amount = atof(arguments[6]);
    if (connections < 1 || outstanding < 1 || outstanding > OUTSTANDING_MAX || amount <= 0)
        fail("all numbers must be positive, and OUTSTANDING at most %d", OUTSTANDING_MAX);
    printf("%.1f\n", measure_rate(protocol, atoi(arguments[2]), operation, connections, outstanding, amount));
    return 0;
}
