// ZooKeeper's protocol (kernel/docs/protocol.md). Each reply must have the next xid, no error, and the expected length.
#include "load.h"
#include <stdlib.h>
#include <string.h>

enum { OP_CREATE = 1, OP_GET_DATA = 4, OP_SET_DATA = 5, OP_SYNC = 9, OP_PING = 11, OP_GET_CHILDREN2 = 12, OP_SET_WATCHES = 101 };
enum { OP_DELETE = 2, OP_MULTI = 14, OP_ADD_WATCH = 106, OP_CLOSE_SESSION = -11, END_OF_MULTI = -1 };
enum { NOTIFICATION_XID = -1, PING_XID = -2, NO_NODE = -101, NODE_EXISTS = -110 };
enum { PASSWORD_BYTES = 16, ALL_PERMISSIONS = 31, ANY_VERSION = -1, PERSISTENT_RECURSIVE = 1 };
enum { EPHEMERAL = 1, SEQUENTIAL = 2 };

// Offsets in frames, which begin with their length.
enum { REPLY_XID = 4, REPLY_ZXID = 8, REPLY_ERROR = 16, REPLY_BODY = 20, CONNECT_TIMEOUT = 8, CONNECT_ID = 12, CONNECT_PASSWORD = 24 };
enum { STAT_VERSION = 32, STAT_BYTES = 68, MULTI_HEADER_BYTES = 9 };

#define ANY_LENGTH SIZE_MAX

typedef struct Session
{
    uint8_t zxid[8], id[8], password[PASSWORD_BYTES]; // all zeros ask for a new session
    uint8_t watched_zxid[8];
    // All outstanding requests have the same operation and expected reply length.
    Operation operation;
    size_t body_bytes;
    bool keeps_replies;
    int version;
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
    append_int(&connection->output, opcode == OP_PING ? PING_XID : (int32_t)++connection->sent);
    append_int(&connection->output, opcode);
    return start;
}

static void end_frame(Buffer *output, size_t start)
{
    write_int(output->bytes + start, (int32_t)(output->length - start - 4));
}

// Returns the length that the body of the reply must have.
static size_t append_body(Buffer *output, const Session *session, Request request, const char *path, size_t path_bytes)
{
    static const int create_flags[] = {
        [CREATE_EPHEMERAL] = EPHEMERAL, [CREATE_SEQUENTIAL] = SEQUENTIAL, [CREATE_CONTENDER] = EPHEMERAL | SEQUENTIAL};
    size_t value_bytes = (size_t)options.value_bytes;
    if (request.operation == RESTORE_WATCH)
    {
        append(output, session->watched_zxid, sizeof session->watched_zxid);
        append_int(output, 1); // data watches
    }
    append_buffer(output, path, path_bytes);
    switch (request.operation)
    {
    case CREATE:
    case CREATE_EPHEMERAL:
    case CREATE_SEQUENTIAL:
    case CREATE_CONTENDER:
        append_buffer(output, value, value_bytes);
        append_int(output, 1); // entries of the ACL
        append_int(output, ALL_PERMISSIONS);
        append_buffer(output, "world", 5);
        append_buffer(output, "anyone", 6);
        append_int(output, create_flags[request.operation]);
        return 4 + path_bytes;
    case SET:
        append_buffer(output, value, value_bytes);
        append_int(output, ANY_VERSION);
        return STAT_BYTES;
    case GET:
    case WATCH:
        append(output, &(bool){request.operation == WATCH}, 1);
        return 4 + value_bytes + STAT_BYTES;
    case LIST:
    case WATCH_LIST:
        append(output, &(bool){request.operation == WATCH_LIST}, 1);
        return request.operation == LIST ? 4 + (size_t)request.keys * (4 + NAME_BYTES) + STAT_BYTES : ANY_LENGTH;
    case DELETE:
        append_int(output, ANY_VERSION);
        return 0;
    case WATCH_RECURSIVE:
        append_int(output, PERSISTENT_RECURSIVE);
        return 4;
    case RESTORE_WATCH:
        append_int(output, 0); // watches of missing znodes
        append_int(output, 0); // child watches
        return 0;
    default:
        return 4 + path_bytes;
    }
}

static void request_path(Connection *connection, Request request, const char *path, size_t path_bytes)
{
    static const int opcodes[] = {
        [CREATE] = OP_CREATE, [CREATE_EPHEMERAL] = OP_CREATE, [GET] = OP_GET_DATA, [WATCH] = OP_GET_DATA, [SET] = OP_SET_DATA,
        [LIST] = OP_GET_CHILDREN2, [WATCH_LIST] = OP_GET_CHILDREN2, [RESTORE_WATCH] = OP_SET_WATCHES, [SYNC] = OP_SYNC,
        [CREATE_SEQUENTIAL] = OP_CREATE, [CREATE_CONTENDER] = OP_CREATE, [DELETE] = OP_DELETE, [WATCH_RECURSIVE] = OP_ADD_WATCH};
    Session *session = connection->session;
    size_t start = begin_request(connection, opcodes[request.operation]);
    session->operation = request.operation;
    session->body_bytes = append_body(&connection->output, session, request, path, path_bytes);
    end_frame(&connection->output, start);
}

static void append_multi_header(Buffer *output, int opcode)
{
    append_int(output, opcode);
    append(output, &(bool){opcode == END_OF_MULTI}, 1);
    append_int(output, -1); // the error, which only replies use
}

// A failed multi has no error in its reply header, so failure is detected by the reply's length.
static void request_batch(Connection *connection, Request request)
{
    Session *session = connection->session;
    size_t start = begin_request(connection, OP_MULTI);
    session->operation = CREATE_BATCH;
    session->body_bytes = MULTI_HEADER_BYTES;
    for (int key = request.key; key < request.key + request.keys; key++)
    {
        char path[PATH_BYTES_MAX];
        size_t path_bytes = format_path(path, key, 0);
        append_multi_header(&connection->output, OP_CREATE);
        size_t result_bytes = append_body(&connection->output, session, (Request){.operation = CREATE}, path, path_bytes);
        session->body_bytes += MULTI_HEADER_BYTES + result_bytes;
    }
    append_multi_header(&connection->output, END_OF_MULTI);
    end_frame(&connection->output, start);
}

void append_request(Connection *connection, Request request)
{
    if (request.operation == PING)
    {
        connection->pings++;
        end_frame(&connection->output, begin_request(connection, OP_PING));
    }
    else if (request.operation == CREATE_BATCH)
        request_batch(connection, request);
    else
    {
        char path[PATH_BYTES_MAX];
        size_t path_bytes = format_path(path, request.key, request.name_bytes);
        request_path(connection, request, path, request.operation == LIST || request.operation == WATCH_LIST ? PARENT_BYTES : path_bytes);
    }
}

void append_path_request(Connection *connection, Operation operation, const char *path)
{
    request_path(connection, (Request){.operation = operation}, path, strlen(path));
    connection->session->keeps_replies = true;
}

void append_create_parent(Connection *connection, int key)
{
    char path[PATH_BYTES_MAX];
    format_path(path, key, 0);
    request_path(connection, (Request){.operation = CREATE}, path, PARENT_BYTES);
}

void append_open(Connection *connection)
{
    if (!connection->session)
        connection->session = calloc(1, sizeof(Session));
    Session *session = connection->session;
    Buffer *output = &connection->output;
    append_int(output, 0);
    append_int(output, 0); // the version of the protocol
    append(output, session->zxid, sizeof session->zxid);
    append_int(output, 1000 * SESSION_SECONDS);
    append(output, session->id, sizeof session->id);
    append_buffer(output, session->password, PASSWORD_BYTES);
    append(output, "", 1); // not read-only
    end_frame(output, 0);
    connection->sent++;
}

void append_close(Connection *connection)
{
    connection->session->body_bytes = 0;
    end_frame(&connection->output, begin_request(connection, OP_CLOSE_SESSION));
}

static void read_session(Connection *connection, const uint8_t *frame, size_t length)
{
    Session *session = connection->session;
    connection->has_expired = length < CONNECT_PASSWORD + PASSWORD_BYTES || read_int(frame + CONNECT_TIMEOUT) <= 0;
    if (connection->has_expired && !options.replaces_sessions)
        fail("the server refuses a session, or it has expired");
    if (connection->has_expired)
    {
        *session = (Session){0};
        return;
    }
    memcpy(session->id, frame + CONNECT_ID, sizeof session->id);
    memcpy(session->password, frame + CONNECT_PASSWORD, PASSWORD_BYTES);
}

static void read_reply(Connection *connection, const uint8_t *frame, size_t body_bytes)
{
    Session *session = connection->session;
    int error = read_int(frame + REPLY_ERROR);
    if (read_int(frame + REPLY_XID) != (int32_t)++connection->answered)
        fail("a frame with xid %d is not the next reply", read_int(frame + REPLY_XID));
    if (error == NODE_EXISTS && session->operation == CREATE_EPHEMERAL)
        return; // the first reply was lost with its connection
    connection->found_no_node = error == NO_NODE && session->operation == WATCH && session->keeps_replies;
    if (error != 0 && !connection->found_no_node)
        fail("the server answers with error %d", error);
    if (session->keeps_replies)
    {
        connection->reply.length = 0;
        append(&connection->reply, frame + REPLY_BODY, body_bytes);
    }
    else if (session->body_bytes == ANY_LENGTH)
        connection->listed_bytes = body_bytes;
    else if (body_bytes != session->body_bytes)
        fail("a reply has %zu bytes instead of %zu", body_bytes, session->body_bytes);
    memcpy(session->zxid, frame + REPLY_ZXID, sizeof session->zxid);
    if (session->operation == WATCH)
        memcpy(session->watched_zxid, session->zxid, sizeof session->zxid);
    else if (session->operation == SET && body_bytes == STAT_BYTES)
        session->version = read_int(frame + REPLY_BODY + STAT_VERSION);
}

size_t read_frame(Connection *connection, const uint8_t *bytes, size_t available)
{
    if (available < 4 || available - 4 < (uint32_t)read_int(bytes))
        return 0;
    size_t length = 4 + (size_t)read_int(bytes);
    if (connection->answered == 0)
    {
        read_session(connection, bytes, length);
        connection->answered++;
    }
    else if (length < REPLY_BODY)
        fail("a frame of %zu bytes is no reply", length);
    else if (read_int(bytes + REPLY_XID) == NOTIFICATION_XID)
        connection->events++;
    else if (read_int(bytes + REPLY_XID) == PING_XID)
        connection->pings--;
    else
        read_reply(connection, bytes, length - REPLY_BODY);
    return length;
}

int last_written_version(const Connection *connection)
{
    return connection->session->version;
}
