// The floor: a minimal server that measures the unavoidable OS cost of a request. One thread polls, receives once and sends once.
// It speaks just enough of ZooKeeper's protocol for load/. It keeps nothing but the lengths that replies must have, and writes only
// their headers: a body is whatever the buffer holds. All sets of one poll share a flush, and are answered after it.
// Given certificates, it measures the minimum cost of mutual TLS reads and handshakes.
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { OP_CREATE = 1, OP_GET_DATA = 4, OP_SET_DATA = 5, OP_GET_CHILDREN2 = 12, NOTIFICATION_XID = -1 };
enum { REQUEST_XID = 4, REQUEST_OPCODE = 8, REQUEST_PATH = 12, REPLY_BODY = 20, STAT_BYTES = 68, CONNECT_REPLY_BYTES = 41 };
enum { PARENT_BYTES = 4, PARENTS_MAX = 1000, SOCKETS_MAX = 1 << 16, EVENTS_MAX = 1024, BUFFER_BYTES = 16 << 20 };

static struct { int value_bytes, list_bytes; } parents[PARENTS_MAX];
static struct { bool has_session; char *rest; size_t rest_bytes; SSL *tls; } connections[SOCKETS_MAX];
static int watchers[SOCKETS_MAX], watcher_count; // one list for all znodes
static char input[BUFFER_BYTES], output[BUFFER_BYTES];

// The replies that wait for the flush. They fill the beginning of the output.
static struct { int socket; size_t bytes; } held[EVENTS_MAX];
static int held_count, journal;
static size_t held_bytes, unflushed_bytes, journal_end;

static int read_int(const char *bytes)
{
    uint32_t big_endian;
    memcpy(&big_endian, bytes, 4);
    return (int)ntohl(big_endian);
}

static size_t write_header(char *frame, int xid, int body_bytes)
{
    uint32_t header[] = {htonl((uint32_t)(REPLY_BODY - 4 + body_bytes)), htonl((uint32_t)xid), 0, 0, 0};
    memcpy(frame, header, sizeof header);
    return REPLY_BODY + (size_t)body_bytes;
}

static void notify_watchers(int path_bytes)
{
    char frame[REPLY_BODY + 64] = {0};
    size_t length = write_header(frame, NOTIFICATION_XID, 12 + path_bytes);
    for (int i = 0; i < watcher_count; i++)
        send(watchers[i], frame, length, MSG_NOSIGNAL);
    watcher_count = 0;
}

// Returns the length of the body of the reply.
static int answer(int socket, const char *request)
{
    int opcode = read_int(request + REQUEST_OPCODE);
    if (4 + read_int(request) == REQUEST_PATH)
        return 0; // a ping, or the end of a session
    int path_bytes = read_int(request + REQUEST_PATH);
    const char *path = request + REQUEST_PATH + 4, *after_path = path + path_bytes;
    int parent = (path[1] - '0') * 100 + (path[2] - '0') * 10 + (path[3] - '0');
    switch (opcode)
    {
    case OP_CREATE:
        parents[parent].value_bytes = read_int(after_path);
        parents[parent].list_bytes += path_bytes > PARENT_BYTES ? 4 + path_bytes - PARENT_BYTES - 1 : 0;
        return 4 + path_bytes;
    case OP_GET_DATA:
        if (*after_path && watcher_count < SOCKETS_MAX)
            watchers[watcher_count++] = socket;
        return 4 + parents[parent].value_bytes + STAT_BYTES;
    case OP_SET_DATA:
        unflushed_bytes += (size_t)read_int(request);
        if (watcher_count > 0)
            notify_watchers(path_bytes);
        return STAT_BYTES;
    case OP_GET_CHILDREN2:
        return 4 + parents[parent].list_bytes + STAT_BYTES;
    default:
        return 0;
    }
}

static bool serve(int socket)
{
    size_t length = connections[socket].rest_bytes, at = 0, written = 0, unflushed_before = unflushed_bytes;
    char *replies = output + held_bytes;
    if (length > 0)
        memcpy(input, connections[socket].rest, length);
    SSL *tls = connections[socket].tls;
    if (tls && !SSL_is_init_finished(tls))
        return SSL_accept(tls) == 1; // This blocks, but the load generator makes one handshake at a time.
    size_t room = BUFFER_BYTES - length;
    ssize_t received = tls ? SSL_read(tls, input + length, (int)room) : recv(socket, input + length, room, 0);
    if (received <= 0)
        return false;
    length += (size_t)received;
    for (; length - at >= 4 && length - at - 4 >= (size_t)read_int(input + at); at += 4 + (size_t)read_int(input + at))
    {
        if (connections[socket].has_session)
        {
            written += write_header(replies + written, read_int(input + at + REQUEST_XID), answer(socket, input + at));
            continue;
        }
        connections[socket].has_session = true;
        written = write_header(replies, 0, CONNECT_REPLY_BYTES - REPLY_BODY);
        replies[11] = 1; // a timeout above 0 grants the session
    }
    if ((connections[socket].rest_bytes = length - at) > 0)
        connections[socket].rest = memcpy(realloc(connections[socket].rest, length - at), input + at, length - at);
    if (tls && written > 0)
        return SSL_write(tls, replies, (int)written) > 0;
    if (unflushed_bytes == unflushed_before)
        return written == 0 || send(socket, replies, written, MSG_NOSIGNAL) == (ssize_t)written;
    held[held_count].socket = socket;
    held[held_count++].bytes = written;
    held_bytes += written;
    return true;
}

// Overwrites blocks that the file has already, so that no metadata changes.
static void write_journal(size_t bytes)
{
    if (journal_end + bytes > BUFFER_BYTES)
        journal_end = 0;
    if (pwrite(journal, input, bytes, (off_t)journal_end) != (ssize_t)bytes || fdatasync(journal) != 0)
    {
        perror("floor: cannot write the journal");
        exit(1);
    }
    journal_end += bytes;
}

static void flush_and_reply(void)
{
    if (held_count == 0)
        return;
    write_journal(unflushed_bytes);
    const char *replies = output;
    for (int i = 0; i < held_count; replies += held[i++].bytes)
        send(held[i].socket, replies, held[i].bytes, MSG_NOSIGNAL);
    held_count = 0;
    held_bytes = unflushed_bytes = 0;
}

static SSL_CTX *create_tls_context(const char *trust_store, const char *key_store)
{
    signal(SIGPIPE, SIG_IGN); // OpenSSL writes without MSG_NOSIGNAL
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    if (SSL_CTX_load_verify_file(context, trust_store) == 1 && SSL_CTX_use_certificate_chain_file(context, key_store) == 1
        && SSL_CTX_use_PrivateKey_file(context, key_store, SSL_FILETYPE_PEM) == 1)
        return context;
    fprintf(stderr, "floor: cannot read the PEM files %s and %s\n", trust_store, key_store);
    exit(1);
}

int main(int count, char **arguments)
{
    SSL_CTX *tls_context = count == 5 ? create_tls_context(arguments[3], arguments[4]) : NULL;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    address.sin_port = htons(count == 3 || count == 5 ? (uint16_t)atoi(arguments[1]) : 0);
    int listener = socket(AF_INET, SOCK_STREAM, 0), epoll = epoll_create1(0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)); // accepted sockets inherit it
    if (address.sin_port == 0 || bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, SOMAXCONN) != 0)
    {
        fputs("usage: floor FREE_PORT JOURNAL [TRUST_STORE KEY_STORE]\n", stderr);
        return 1;
    }
    journal = open(arguments[2], O_WRONLY | O_CREAT, 0600);
    while (journal_end < BUFFER_BYTES)
        write_journal(BUFFER_BYTES / 16);
    epoll_ctl(epoll, EPOLL_CTL_ADD, listener, &(struct epoll_event){.events = EPOLLIN, .data.fd = listener});
    for (struct epoll_event events[EVENTS_MAX];; flush_and_reply())
        for (int i = 0, ready = epoll_wait(epoll, events, EVENTS_MAX, -1); i < ready; i++)
        {
            int socket = events[i].data.fd;
            if (socket != listener)
            {
                if (serve(socket))
                    continue;
                SSL_free(connections[socket].tls);
                close(socket);
            }
            else if ((socket = accept(listener, NULL, NULL)) >= 0 && socket < SOCKETS_MAX)
            {
                connections[socket].has_session = false;
                connections[socket].rest_bytes = 0;
                if (tls_context)
                    SSL_set_fd(connections[socket].tls = SSL_new(tls_context), socket);
                epoll_ctl(epoll, EPOLL_CTL_ADD, socket, &(struct epoll_event){.events = EPOLLIN, .data.fd = socket});
            }
        }
}
