// ZooKeeper's protocol (kernel/docs/protocol.md). Each reply must have the next xid, no error, and the expected length.
#include "load.h"
#include <signal.h>
#include <string.h>
#include <unistd.h>

enum { OP_CREATE = 1, OP_GET_DATA = 4, OP_SET_DATA = 5, OP_GET_CHILDREN = 8, OP_CLOSE_SESSION = -11 };
enum { SESSION_TIMEOUT_MS = 30000, PASSWORD_BYTES = 16, ALL_PERMISSIONS = 31, ANY_VERSION = -1 };

// Offsets in frames, which begin with their length.
enum { REPLY_XID = 4, REPLY_ZXID = 8, REPLY_ERROR = 16, REPLY_BODY = 20, CONNECT_TIMEOUT = 8, CONNECT_ID = 12, CONNECT_PASSWORD = 24 };
enum { STAT_VERSION = 32, STAT_BYTES = 68 };

static const size_t body_bytes[] = {
    [CREATE] = 4 + PATH_BYTES,
    [GET] = 4 + VALUE_BYTES + STAT_BYTES,
    [SET] = STAT_BYTES,
    [LIST] = 4 + KEYS_PER_PARENT * (4 + PATH_BYTES - PARENT_BYTES - 1),
};

// All zeros ask for a new session.
typedef struct
{
    uint8_t zxid[8], id[8], password[PASSWORD_BYTES];
} Session;

static void append_buffer(Buffer *output, const void *bytes, size_t length)
{
    append_int(output, (int32_t)length);
    append(output, bytes, length);
}

static size_t begin_request(Connection *connection, int opcode)
{
    size_t start = connection->output.length;
    append_int(&connection->output, 0);
    append_int(&connection->output, (int32_t)++connection->sent);
    append_int(&connection->output, opcode);
    return start;
}

static void end_frame(Buffer *output, size_t start)
{
    write_int(output->bytes + start, (int32_t)(output->length - start - 4));
}

static void request_path(Connection *connection, Operation operation, const char *path, size_t path_bytes)
{
    static const int opcodes[] = {[CREATE] = OP_CREATE, [GET] = OP_GET_DATA, [SET] = OP_SET_DATA, [LIST] = OP_GET_CHILDREN};
    Buffer *output = &connection->output;
    size_t start = begin_request(connection, opcodes[operation]);
    append_buffer(output, path, path_bytes);
    switch (operation)
    {
    case CREATE:
        append_buffer(output, value, VALUE_BYTES);
        append_int(output, 1); // entries of the ACL
        append_int(output, ALL_PERMISSIONS);
        append_buffer(output, "world", 5);
        append_buffer(output, "anyone", 6);
        append_int(output, 0); // persistent
        break;
    case SET:
        append_buffer(output, value, VALUE_BYTES);
        append_int(output, ANY_VERSION);
        break;
    case GET:
    case LIST:
        append(output, "", 1); // no watch
        break;
    }
    end_frame(output, start);
}

static void request(Connection *connection, Operation operation, int key)
{
    char path[PATH_BYTES];
    format_path(path, key);
    request_path(connection, operation, path, operation == LIST ? PARENT_BYTES : PATH_BYTES);
}

static size_t frame_bytes(const uint8_t *bytes, size_t length)
{
    return length >= 4 && length - 4 >= (uint32_t)read_int(bytes) ? 4 + (size_t)read_int(bytes) : 0;
}

static void check_reply(Connection *connection, const uint8_t *frame, size_t expected_body_bytes)
{
    size_t length = 4 + (size_t)read_int(frame);
    if (length < REPLY_BODY || read_int(frame + REPLY_XID) != (int32_t)++connection->answered)
        fail("a frame of %zu bytes is not the next reply", length);
    if (read_int(frame + REPLY_ERROR) != 0)
        fail("the server answers with error %d", read_int(frame + REPLY_ERROR));
    if (length - REPLY_BODY != expected_body_bytes)
        fail("a reply has %zu bytes instead of %zu", length - REPLY_BODY, expected_body_bytes);
}

static size_t read_frame(Connection *connection, Operation operation, const uint8_t *bytes, size_t length)
{
    size_t frame = frame_bytes(bytes, length);
    if (frame > 0)
        check_reply(connection, bytes, body_bytes[operation]);
    return frame;
}

// Sends the only outstanding request. Returns the reply, which is valid until the next call, or null if the connection is lost.
static const uint8_t *exchange(Connection *connection)
{
    if (!send_output(connection))
        return NULL;
    while (frame_bytes(connection->input.bytes, connection->input.length) == 0)
        if (!receive_input(connection))
            return NULL;
    connection->input.length = 0;
    return connection->input.bytes;
}

static void expect_reply(Connection *connection, size_t expected_body_bytes)
{
    const uint8_t *reply = exchange(connection);
    if (!reply)
        fail("the server has closed a connection or does not answer");
    check_reply(connection, reply, expected_body_bytes);
}

static bool attach(Connection *connection, Session *session)
{
    Buffer *output = &connection->output;
    append_int(output, 0);
    append_int(output, 0); // the version of the protocol
    append(output, session->zxid, sizeof session->zxid);
    append_int(output, SESSION_TIMEOUT_MS);
    append(output, session->id, sizeof session->id);
    append_buffer(output, session->password, PASSWORD_BYTES);
    append(output, "", 1); // not read-only
    end_frame(output, 0);
    const uint8_t *reply = exchange(connection);
    if (!reply)
        return false;
    if (4 + read_int(reply) < CONNECT_PASSWORD + PASSWORD_BYTES || read_int(reply + CONNECT_TIMEOUT) <= 0)
        fail("the server refuses the session");
    memcpy(session->id, reply + CONNECT_ID, sizeof session->id);
    memcpy(session->password, reply + CONNECT_PASSWORD, PASSWORD_BYTES);
    return true;
}

static void open_session(Connection *connection)
{
    if (!attach(connection, &(Session){0}))
        fail("the server opens no session");
}

static void close_session(Connection *connection)
{
    end_frame(&connection->output, begin_request(connection, OP_CLOSE_SESSION));
    expect_reply(connection, 0);
}

static void create_parent(Connection *connection, int key)
{
    char path[PATH_BYTES];
    format_path(path, key);
    request_path(connection, CREATE, path, PARENT_BYTES);
    expect_reply(connection, 4 + PARENT_BYTES);
}

const Protocol zookeeper = {open_session, create_parent, request, read_frame, close_session};

// Tries the members in turn. It waits less than the usual clients, so that the pause is that of the servers.
static void attach_to_any(Connection *connection, Session *session, const int *ports, int port_count)
{
    for (double start = seconds_now(); seconds_now() - start < SESSION_TIMEOUT_MS / 1000; usleep(20000))
        for (int i = 0; i < port_count; i++)
        {
            if (dial(connection, ports[i], 2) && attach(connection, session))
                return;
            close(connection->socket);
        }
    fail("no member accepts the session within its timeout");
}

double measure_failover(int leader_pid, const int *ports, int port_count)
{
    enum { WRITES_BEFORE = 200, WRITES_AFTER = 200, PAUSE_MICROSECONDS = 5000 };
    Connection connection = {0};
    Session session = {0};
    char path[PATH_BYTES];
    format_segment(path, PATH_BYTES, leader_pid);
    attach_to_any(&connection, &session, ports, port_count);
    request_path(&connection, CREATE, path, PATH_BYTES);
    expect_reply(&connection, body_bytes[CREATE]);

    double longest = 0, last = 0;
    for (int acknowledged = 0, version = 0; acknowledged < WRITES_BEFORE + WRITES_AFTER;)
    {
        request_path(&connection, SET, path, PATH_BYTES);
        const uint8_t *reply = exchange(&connection);
        if (!reply)
        {
            close(connection.socket);
            attach_to_any(&connection, &session, ports, port_count);
            continue;
        }
        check_reply(&connection, reply, STAT_BYTES);
        if (read_int(reply + REPLY_BODY + STAT_VERSION) <= version)
            fail("the acknowledged write of version %d is lost", version);
        version = read_int(reply + REPLY_BODY + STAT_VERSION);
        memcpy(session.zxid, reply + REPLY_ZXID, sizeof session.zxid);

        double now = seconds_now();
        if (++acknowledged > WRITES_BEFORE && now - last > longest)
            longest = now - last;
        last = now;
        if (acknowledged == WRITES_BEFORE && kill(leader_pid, SIGKILL) != 0)
            fail("cannot kill the leader, process %d", leader_pid);
        usleep(PAUSE_MICROSECONDS);
    }
    close_session(&connection);
    return longest;
}
