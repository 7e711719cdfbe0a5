// Buffers, sockets, and pools of connections.
#include "load.h"
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

// GROUP connections open, call or close at a time, which fits in ZooKeeper's listen backlog.
enum { GROUP = 40, RECEIVE_BYTES_MIN = 256, SOURCE_ADDRESSES = 64 };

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
    connection->sent = connection->answered = connection->pings = 0;
    if ((connection->socket = socket(AF_INET, SOCK_STREAM | (timeout_seconds ? 0 : SOCK_NONBLOCK), 0)) < 0)
        fail("cannot open a socket: %s. Check ulimit -n.", strerror(errno));
    setsockopt(connection->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(connection->socket, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = timeout_seconds}, sizeof(struct timeval));

    // Use several source addresses. With only one, finding a free port would dominate the time to connect.
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK + (uint32_t)random() % SOURCE_ADDRESSES)};
    setsockopt(connection->socket, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){1}, sizeof(int));
    if (bind(connection->socket, (struct sockaddr *)&address, sizeof address) != 0)
        fail("cannot bind a socket to %s: %s", inet_ntoa(address.sin_addr), strerror(errno));
    address = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    return connect(connection->socket, (struct sockaddr *)&address, sizeof address) == 0 || errno == EINPROGRESS;
}

bool send_output(Connection *connection)
{
    size_t length = connection->output.length;
    connection->output.length = 0;
    if (length > 0 && connection->tls)
        return tls_send(connection, connection->output.bytes, length) > 0;
    return length == 0 || send(connection->socket, connection->output.bytes, length, MSG_NOSIGNAL) == (ssize_t)length;
}

static bool receive(Connection *connection)
{
    if (connection->tls)
        return tls_receive(connection) != TLS_FAILED;
    Buffer *input = &connection->input;
    uint8_t *end = reserve(input, RECEIVE_BYTES_MIN);
    ssize_t received = recv(connection->socket, end, input->capacity - input->length, 0);
    if (received <= 0)
        return false;
    connection->received_bytes += (size_t)received;
    if ((input->length += (size_t)received) == input->capacity)
        reserve(input, 1); // so that the next burst needs one receive
    return true;
}

bool receive_frames(Connection *connection)
{
    if (!receive(connection))
        return false;
    Buffer *input = &connection->input;
    size_t at = 0, frame;
    while ((frame = read_frame(connection, input->bytes + at, input->length - at)) > 0)
        at += frame;
    if (at > 0)
        memmove(input->bytes, input->bytes + at, input->length -= at);
    return !connection->has_expired;
}

bool exchange(Connection *connection)
{
    while (send_output(connection))
    {
        if (connection->answered == connection->sent && connection->pings == 0)
            return true;
        if (!receive_frames(connection))
            break;
    }
    return false;
}

static void await_replies(Connection *connection)
{
    if (!exchange(connection))
        fail("request %u of a connection has no reply: %s", connection->answered + 1,
            errno == EAGAIN ? "the server is silent" : "the server has closed it");
}

static void flush(Connection *connection)
{
    if (!send_output(connection))
        fail("cannot send to the server: %s", strerror(errno));
}

// Sends the output of one connection of a pool. After the last of a group, waits for the replies of the group.
static void flush_in_group(Pool *pool, int index)
{
    flush(&pool->connections[index]);
    if (index % GROUP == GROUP - 1 || index == pool->count - 1)
        for (int i = index - index % GROUP; i <= index; i++)
            await_replies(&pool->connections[i]);
}

void connect_to(Connection *connection, int port)
{
    if (!dial(connection, port, SILENCE_SECONDS_MAX))
        fail("cannot connect to port %d: %s", port, strerror(errno));
    if (options.tls && tls_handshake(connection) <= 0)
        fail("the TLS handshake on port %d has failed", port);
}

Pool open_pool(int count)
{
    Pool pool = {.connections = calloc((size_t)count, sizeof(Connection)), .count = count, .epoll = epoll_create1(0)};
    double pinged_at = seconds_now();
    for (int i = 0; i < count; i++)
    {
        Connection *connection = &pool.connections[i];
        connect_to(connection, options.ports[i % options.port_count]);
        epoll_ctl(pool.epoll, EPOLL_CTL_ADD, connection->socket, &(struct epoll_event){.events = EPOLLIN, .data.ptr = connection});
        append_open(connection);
        flush_in_group(&pool, i);
        if (options.tls && seconds_now() - pinged_at > PING_SECONDS) // Many handshakes can outlast a session.
        {
            call_on_each(&(Pool){.connections = pool.connections, .count = i - i % GROUP}, (Request){.operation = PING});
            pinged_at = seconds_now();
        }
    }
    return pool;
}

void close_pool(Pool *pool)
{
    for (int i = 0; i < pool->count; i++)
    {
        append_close(&pool->connections[i]);
        flush_in_group(pool, i);
    }
}

void send_request(Connection *connection, Request request)
{
    append_request(connection, request);
    flush(connection);
}

void send_path_request(Connection *connection, Operation operation, const char *path)
{
    append_path_request(connection, operation, path);
    flush(connection);
}

void call(Connection *connection, Request request)
{
    append_request(connection, request);
    await_replies(connection);
}

void call_on_each(Pool *pool, Request request)
{
    for (int i = 0; i < pool->count; i++)
    {
        append_request(&pool->connections[i], request);
        flush_in_group(pool, i);
    }
}

void create_parent(Connection *connection, int key)
{
    append_create_parent(connection, key);
    await_replies(connection);
}

int receive_ready(Pool *pool, int timeout_ms, Connection *ready[EVENTS_MAX])
{
    struct epoll_event events[EVENTS_MAX];
    int count = epoll_wait(pool->epoll, events, EVENTS_MAX, timeout_ms);
    if (count == 0 && timeout_ms >= SILENCE_SECONDS_MAX * 1000)
        fail("the server is silent for %d s", SILENCE_SECONDS_MAX);
    for (int i = 0; i < count; i++)
        if (!receive_frames(ready[i] = events[i].data.ptr))
            fail("the server has closed a connection");
    return count < 0 ? 0 : count;
}
