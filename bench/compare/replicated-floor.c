// The floor of a replicated write: the unavoidable OS and disk cost when three processes store a record, and reply after two have flushed
// it.
//
// A follower forwards a write to the leader, which sends it to both followers. Each member has a thread that polls its sockets, and a
// thread that writes and flushes its journal. When two members have a record, the leader tells the follower whose client waits for it.
// There is no tree, no checksum, no election and no recovery. It speaks just enough of ZooKeeper's protocol for load/, with values of one
// size. Replies have the right length and a body of zeros.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { OP_CREATE = 1, OP_GET_DATA = 4, OP_SET_DATA = 5 };
enum { REQUEST_XID = 4, REQUEST_OPCODE = 8, REQUEST_PATH = 12, REPLY_XID = 4, REPLY_BODY = 20, STAT_BYTES = 68 };
enum { CONNECT_TIMEOUT = 8, CONNECT_REPLY_BYTES = 41 };
enum { LEADER = 0, MEMBERS = 3, SOCKETS_MAX = 1 << 14, EVENTS_MAX = 256, WAITING_MAX = 1 << 16 };
enum { PAGE_BYTES = 4096, RECEIVE_BYTES = 1 << 16, JOURNAL_BYTES = 16 << 20, CONNECT_TRIES = 1000 };

typedef enum { FORWARD, APPEND, ACKNOWLEDGE, COMMIT } Kind;

typedef struct
{
    uint32_t record_bytes; // of the record that follows
    uint16_t kind, origin; // the origin is the member whose client has sent the record
    uint64_t index, committed;
} Message;

typedef struct
{
    char *bytes;
    size_t length, capacity;
} Buffer;

typedef struct
{
    bool is_member, has_session, is_ready;
    int member;
    int waiting_writes;
    uint64_t sent, released; // offsets in the output stream; bytes after released wait for a commit
    Buffer input, output;
} Connection;

typedef struct
{
    int socket;
    uint64_t reply_end, index;
} WaitingWrite;

// The lock guards all that follows, except for the batch and the journal while the disk thread writes.
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int self, value_bytes;
static Connection connections[SOCKETS_MAX];
static int ready_sockets[SOCKETS_MAX], ready_count; // those with released output
static struct { int socket; uint64_t flushed, awaited, told; } members[MEMBERS];
static uint64_t last_index, committed;
static struct { WaitingWrite ring[WAITING_MAX]; uint64_t received, logged, answered; } writes; // from local clients, in arrival order
static Buffer unwritten;
static struct { Buffer records; uint64_t last_index; bool is_busy; sem_t is_due; } batch;
static struct { int file; off_t end; } journal;

static void check(bool holds, const char *what)
{
    if (holds)
        return;
    perror(what);
    exit(1);
}

static char *reserve(Buffer *buffer, size_t length)
{
    if (buffer->length + length > buffer->capacity)
    {
        buffer->capacity = 2 * (buffer->length + length);
        buffer->bytes = realloc(buffer->bytes, buffer->capacity);
        check(buffer->bytes != NULL, "realloc");
    }
    return buffer->bytes + buffer->length;
}

// Returns the new bytes, which are zeros.
static char *extend(Buffer *buffer, size_t length)
{
    char *added = memset(reserve(buffer, length), 0, length);
    buffer->length += length;
    return added;
}

static void consume(Buffer *buffer, size_t length)
{
    buffer->length -= length;
    memmove(buffer->bytes, buffer->bytes + length, buffer->length);
}

static int read_int(const char *bytes)
{
    uint32_t big_endian;
    memcpy(&big_endian, bytes, 4);
    return (int)ntohl(big_endian);
}

static void write_int(char *bytes, int number)
{
    uint32_t big_endian = htonl((uint32_t)number);
    memcpy(bytes, &big_endian, 4);
}

static uint64_t output_end(int socket)
{
    return connections[socket].sent + connections[socket].output.length;
}

static void release(int socket, uint64_t end)
{
    connections[socket].released = end;
    if (!connections[socket].is_ready)
        ready_sockets[ready_count++] = socket;
    connections[socket].is_ready = true;
}

static void append_message(Buffer *buffer, Message message, const char *record)
{
    memcpy(extend(buffer, sizeof message), &message, sizeof message);
    if (record)
        memcpy(extend(buffer, message.record_bytes), record, message.record_bytes);
}

static void tell(int member, Message message, const char *record)
{
    int socket = members[member].socket;
    message.committed = members[member].told = committed;
    append_message(&connections[socket].output, message, record);
    release(socket, output_end(socket));
}

static void log_record(int origin, const char *record, uint32_t length)
{
    Message entry = {.record_bytes = length, .kind = APPEND, .origin = (uint16_t)origin, .index = ++last_index};
    append_message(&unwritten, entry, record);
    members[origin].awaited = last_index;
    if (origin == self)
        writes.ring[writes.logged++ % WAITING_MAX].index = last_index;
    if (self == LEADER)
        for (int follower = 1; follower < MEMBERS; follower++)
            tell(follower, entry, record);
}

static void commit_through(uint64_t index)
{
    if (index > committed)
        committed = index;
    for (; writes.answered < writes.logged; writes.answered++)
    {
        const WaitingWrite *write = &writes.ring[writes.answered % WAITING_MAX];
        if (write->index > committed)
            return;
        bool is_last = --connections[write->socket].waiting_writes == 0;
        release(write->socket, is_last ? output_end(write->socket) : write->reply_end);
    }
}

static uint64_t lesser(uint64_t left, uint64_t right)
{
    return left < right ? left : right;
}

static void commit_as_leader(void)
{
    // Any two members are a majority.
    for (int member = 0; member < MEMBERS; member++)
        commit_through(lesser(members[member].flushed, members[(member + 1) % MEMBERS].flushed));
    for (int follower = 1; follower < MEMBERS; follower++)
        if (members[follower].told < lesser(committed, members[follower].awaited))
            tell(follower, (Message){.kind = COMMIT}, NULL);
}

// take_message and take_request return the number of bytes consumed, or 0 if the input is incomplete.
static size_t take_message(int socket, const char *bytes, size_t available)
{
    Message message;
    if (available < sizeof message)
        return 0;
    memcpy(&message, bytes, sizeof message);
    if (available < sizeof message + message.record_bytes)
        return 0;
    if (message.kind == FORWARD || message.kind == APPEND)
        log_record(message.origin, bytes + sizeof message, message.record_bytes);
    if (message.kind == ACKNOWLEDGE)
        members[connections[socket].member].flushed = message.index;
    if (self != LEADER)
        commit_through(message.committed);
    return sizeof message + message.record_bytes;
}

static char *append_reply(Connection *client, int length)
{
    char *reply = extend(&client->output, (size_t)length);
    write_int(reply, length - 4);
    return reply;
}

// Appends the reply to a request. Returns whether the request is a write.
static bool answer(Connection *client, const char *request)
{
    if (!client->has_session)
    {
        client->has_session = true;
        write_int(append_reply(client, CONNECT_REPLY_BYTES) + CONNECT_TIMEOUT, 1); // a timeout above 0 grants the session
        return false;
    }
    int opcode = read_int(request + REQUEST_OPCODE), body_bytes = 0;
    bool is_write = opcode == OP_CREATE || opcode == OP_SET_DATA;
    if (is_write)
    {
        int path_bytes = read_int(request + REQUEST_PATH);
        value_bytes = read_int(request + REQUEST_PATH + 4 + path_bytes);
        body_bytes = opcode == OP_CREATE ? 4 + path_bytes : STAT_BYTES;
    }
    else if (opcode == OP_GET_DATA)
        body_bytes = 4 + value_bytes + STAT_BYTES;
    write_int(append_reply(client, REPLY_BODY + body_bytes) + REPLY_XID, read_int(request + REQUEST_XID));
    return is_write;
}

static size_t take_request(int socket, const char *request, size_t available)
{
    if (available < 4 || available - 4 < (size_t)read_int(request))
        return 0;
    uint32_t length = 4 + (uint32_t)read_int(request);
    Connection *client = &connections[socket];
    if (!answer(client, request))
    {
        if (client->waiting_writes == 0)
            release(socket, output_end(socket));
        return length;
    }
    client->waiting_writes++;
    writes.ring[writes.received++ % WAITING_MAX] = (WaitingWrite){.socket = socket, .reply_end = output_end(socket)};
    if (self == LEADER)
        log_record(self, request, length);
    else
        tell(LEADER, (Message){.record_bytes = length, .kind = FORWARD, .origin = (uint16_t)self}, request);
    return length;
}

static void receive(int socket)
{
    Connection *from = &connections[socket];
    ssize_t received = recv(socket, reserve(&from->input, RECEIVE_BYTES), RECEIVE_BYTES, 0);
    if (received <= 0)
    {
        check(!from->is_member, "another member has ended");
        check(from->waiting_writes == 0, "a client has left before its reply");
        close(socket);
        from->has_session = false;
        from->input.length = from->output.length = from->sent = from->released = 0;
        return;
    }
    from->input.length += (size_t)received;
    size_t (*take)(int, const char *, size_t) = from->is_member ? take_message : take_request;
    size_t at = 0, length;
    while ((length = take(socket, from->input.bytes + at, from->input.length - at)) > 0)
        at += length;
    consume(&from->input, at);
}

static void send_released(void)
{
    if (self == LEADER)
        commit_as_leader();
    for (int i = 0; i < ready_count; i++)
    {
        Connection *to = &connections[ready_sockets[i]];
        size_t length = to->released - to->sent;
        if (length > 0)
            send(ready_sockets[i], to->output.bytes, length, MSG_NOSIGNAL);
        consume(&to->output, length);
        to->sent += length;
        to->is_ready = false;
    }
    ready_count = 0;
}

// Makes a batch of the unwritten records, unless the disk is busy. Returns whether it has made a batch.
static bool begin_batch(void)
{
    if (batch.is_busy || unwritten.length == 0)
        return false;
    Buffer spare = {.bytes = batch.records.bytes, .capacity = batch.records.capacity};
    batch.records = unwritten;
    unwritten = spare;
    batch.last_index = last_index;
    batch.is_busy = true;
    return true;
}

static void write_batch(void)
{
    ssize_t length = (ssize_t)batch.records.length;
    if (journal.end + length > JOURNAL_BYTES)
        journal.end = 0;
    check(pwrite(journal.file, batch.records.bytes, (size_t)length, journal.end) == length, "pwrite");
    check(fdatasync(journal.file) == 0, "fdatasync");
    journal.end += length;
}

// After a flush, this thread sends the acknowledgements and replies itself, to avoid waking the polling thread.
static void *run_disk_thread(void *unused)
{
    while (sem_wait(&batch.is_due) == 0)
        for (bool has_batch = true; has_batch;)
        {
            write_batch();
            pthread_mutex_lock(&lock);
            batch.is_busy = false;
            members[self].flushed = batch.last_index;
            if (self != LEADER)
                tell(LEADER, (Message){.kind = ACKNOWLEDGE, .index = batch.last_index}, NULL);
            send_released();
            has_batch = begin_batch();
            pthread_mutex_unlock(&lock);
        }
    return unused;
}

// Fills the file, so that a flush changes no metadata. It writes page by page, or Linux would cache and flush larger units.
static void open_journal(const char *path)
{
    static const char zeros[PAGE_BYTES];
    journal.file = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    for (int at = 0; at < JOURNAL_BYTES; at += PAGE_BYTES)
        check(write(journal.file, zeros, PAGE_BYTES) == PAGE_BYTES, path);
    check(fsync(journal.file) == 0, path);
}

static int open_socket(void)
{
    int opened = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(opened, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    setsockopt(opened, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)); // accepted sockets inherit it
    return opened;
}

static struct sockaddr_in address_of(int port)
{
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static int listen_on(int port)
{
    struct sockaddr_in address = address_of(port);
    int listener = open_socket();
    check(bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, SOMAXCONN) == 0, "listen");
    return listener;
}

static void watch(int epoll, int socket)
{
    check(socket >= 0 && socket < SOCKETS_MAX, "too many sockets");
    epoll_ctl(epoll, EPOLL_CTL_ADD, socket, &(struct epoll_event){.events = EPOLLIN, .data.fd = socket});
}

static void add_member(int epoll, int member, int socket)
{
    watch(epoll, socket);
    members[member].socket = socket;
    connections[socket] = (Connection){.is_member = true, .member = member};
}

static void accept_followers(int epoll, int port)
{
    int listener = listen_on(port);
    for (int accepted = 1; accepted < MEMBERS; accepted++)
    {
        uint8_t member;
        int socket = accept(listener, NULL, NULL);
        check(recv(socket, &member, 1, 0) == 1 && member < MEMBERS, "greeting");
        add_member(epoll, member, socket);
    }
}

static void join_leader(int epoll, int port)
{
    struct sockaddr_in address = address_of(port);
    int socket = open_socket();
    for (int tries = 1; connect(socket, (struct sockaddr *)&address, sizeof address) != 0; tries++)
    {
        check(tries < CONNECT_TRIES, "connect");
        close(socket);
        usleep(20000);
        socket = open_socket();
    }
    send(socket, &(uint8_t){(uint8_t)self}, 1, 0);
    add_member(epoll, LEADER, socket);
}

int main(int count, char **arguments)
{
    self = count == 4 ? atoi(arguments[1]) : -1;
    if (self < 0 || self >= MEMBERS)
    {
        fputs("usage: replicated-floor 0|1|2 PORT JOURNAL\nMember 0 leads. Clients use PORT + member, and members use PORT + 3.\n", stderr);
        return 1;
    }
    int port = atoi(arguments[2]), epoll = epoll_create1(0);
    open_journal(arguments[3]);
    if (self == LEADER)
        accept_followers(epoll, port + MEMBERS);
    else
        join_leader(epoll, port + MEMBERS);
    int listener = listen_on(port + self);
    watch(epoll, listener);
    sem_init(&batch.is_due, 0, 0);
    pthread_create(&(pthread_t){0}, NULL, run_disk_thread, NULL);
    for (struct epoll_event events[EVENTS_MAX];;)
    {
        int ready = epoll_wait(epoll, events, EVENTS_MAX, -1);
        pthread_mutex_lock(&lock);
        for (int i = 0; i < ready; i++)
            if (events[i].data.fd == listener)
                watch(epoll, accept(listener, NULL, NULL));
            else
                receive(events[i].data.fd);
        send_released();
        bool has_batch = begin_batch();
        pthread_mutex_unlock(&lock);
        if (has_batch)
            sem_post(&batch.is_due);
    }
}
