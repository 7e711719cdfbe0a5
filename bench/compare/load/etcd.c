// etcd's protocol: unary gRPC calls over HTTP/2 without TLS. A call succeeds if its reply is long enough to contain the result.
// A call that fails has no message, so the headers of replies need no decoding.
#include "load.h"
#include <stdlib.h>
#include <string.h>

enum { DATA = 0, HEADERS = 1, RST_STREAM = 3, SETTINGS = 4, PING = 6, GOAWAY = 7, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4 };
enum { FRAME_HEADER_BYTES = 9, GRPC_HEADER_BYTES = 5, WINDOW_BYTES = 1 << 30 };

// The tags of protobuf fields in PutRequest and RangeRequest.
enum { KEY = 1 << 3 | 2, VALUE = 2 << 3 | 2, RANGE_END = 2 << 3 | 2, SERIALIZABLE = 7 << 3, KEYS_ONLY = 8 << 3 };

static const size_t reply_bytes_min[] = {
    [CREATE] = GRPC_HEADER_BYTES + 1,
    [GET] = PATH_BYTES + VALUE_BYTES,
    [SET] = GRPC_HEADER_BYTES + 1,
    [LIST] = KEYS_PER_PARENT * PATH_BYTES,
};

typedef struct
{
    int32_t id; // 0 if the slot is free
    size_t received;
} Stream;

typedef struct
{
    Stream streams[OUTSTANDING_MAX];
    size_t window_used;
} Streams;

static Stream *find_stream(Connection *connection, int32_t id)
{
    Streams *state = connection->state;
    for (int i = 0; i < OUTSTANDING_MAX; i++)
        if (state->streams[i].id == id)
            return &state->streams[i];
    fail("etcd answers on the unknown stream %d", id);
}

static void append_frame(Buffer *output, int type, uint8_t flags, int32_t stream, const void *payload, size_t length)
{
    append_int(output, (int32_t)length << 8 | type);
    append(output, &flags, 1);
    append_int(output, stream);
    append(output, payload, length);
}

static void grant_window(Buffer *output, size_t bytes)
{
    uint8_t increment[4];
    write_int(increment, (int32_t)bytes);
    append_frame(output, WINDOW_UPDATE, 0, 0, increment, sizeof increment);
}

// Short strings look the same in protobuf and in HPACK: a byte that names the field, a byte of length, and the text.
static void append_field(Buffer *buffer, uint8_t tag, const void *bytes, size_t length)
{
    append(buffer, (uint8_t[]){tag, (uint8_t)length}, 2);
    append(buffer, bytes, length);
}

static void open_connection(Connection *connection)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    uint8_t initial_window_size[6] = {0, 4};
    write_int(initial_window_size + 2, WINDOW_BYTES);
    connection->state = calloc(1, sizeof(Streams));
    append(&connection->output, preface, strlen(preface));
    append_frame(&connection->output, SETTINGS, 0, 0, initial_window_size, sizeof initial_window_size);
    grant_window(&connection->output, WINDOW_BYTES);
}

static void append_headers(Buffer *output, int32_t stream, const char *method)
{
    // Indexes of HPACK's static table. That of content-type, 31, takes two bytes.
    enum { AUTHORITY = 1, PATH = 4, METHOD_POST = 0x83, SCHEME_HTTP = 0x86 };
    static const char content_type_and_te[] = "\x0f\x10\x10" "application/grpc" "\x00\x02te\x08trailers";
    static Buffer headers;
    headers.length = 0;
    append(&headers, (uint8_t[]){METHOD_POST, SCHEME_HTTP}, 2);
    append_field(&headers, PATH, method, strlen(method));
    append_field(&headers, AUTHORITY, "localhost", strlen("localhost"));
    append(&headers, content_type_and_te, sizeof content_type_and_te - 1);
    append_frame(output, HEADERS, END_HEADERS, stream, headers.bytes, headers.length);
}

static void request(Connection *connection, Operation operation, int key)
{
    static Buffer message;
    bool writes = operation == CREATE || operation == SET;
    char path[PATH_BYTES];
    format_path(path, key);
    message.length = 0;
    append(&message, (uint8_t[GRPC_HEADER_BYTES]){0}, GRPC_HEADER_BYTES);
    append_field(&message, KEY, path, operation == LIST ? PARENT_BYTES : PATH_BYTES);
    if (operation == LIST)
    {
        path[PARENT_BYTES] = '/' + 1;
        append_field(&message, RANGE_END, path, PARENT_BYTES + 1);
        append(&message, (uint8_t[]){KEYS_ONLY, true}, 2);
    }
    // A serializable read uses the member's own state, as a read of ZooKeeper does.
    if (writes)
        append_field(&message, VALUE, value, VALUE_BYTES);
    else
        append(&message, (uint8_t[]){SERIALIZABLE, true}, 2);
    write_int(message.bytes + 1, (int32_t)message.length - GRPC_HEADER_BYTES);

    int32_t id = (int32_t)(2 * connection->sent++ + 1);
    *find_stream(connection, 0) = (Stream){.id = id};
    append_headers(&connection->output, id, writes ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Range");
    append_frame(&connection->output, DATA, END_STREAM, id, message.bytes, message.length);
}

static size_t read_frame(Connection *connection, Operation operation, const uint8_t *bytes, size_t length)
{
    if (length < FRAME_HEADER_BYTES)
        return 0;
    size_t payload = (uint32_t)read_int(bytes) >> 8;
    if (length < FRAME_HEADER_BYTES + payload)
        return 0;
    uint8_t type = bytes[3], flags = bytes[4];
    int32_t id = read_int(bytes + 5);
    Streams *state = connection->state;
    if (type == DATA)
    {
        find_stream(connection, id)->received += payload;
        if ((state->window_used += payload) > WINDOW_BYTES / 2)
        {
            grant_window(&connection->output, state->window_used);
            state->window_used = 0;
        }
    }
    else if (type == HEADERS && flags & END_STREAM)
    {
        Stream *stream = find_stream(connection, id);
        if (stream->received < reply_bytes_min[operation])
            fail("etcd answers with %zu bytes instead of at least %zu", stream->received, reply_bytes_min[operation]);
        stream->id = 0;
        connection->answered++;
    }
    else if ((type == SETTINGS || type == PING) && !(flags & ACK))
    {
        append_frame(&connection->output, type, ACK, 0, bytes + FRAME_HEADER_BYTES, type == PING ? payload : 0);
    }
    else if (type == RST_STREAM || type == GOAWAY)
    {
        fail("etcd has ended a stream or a connection");
    }
    return FRAME_HEADER_BYTES + payload;
}

const Protocol etcd = {.open = open_connection, .request = request, .read_frame = read_frame};
