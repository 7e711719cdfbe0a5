// etcd's protocol: gRPC over HTTP/2 without TLS. A call succeeds if its reply is long enough to contain the result.
// A call that fails has no message, so the headers of replies need no decoding.
#include "load.h"
#include <stdlib.h>
#include <string.h>

enum { DATA = 0, HEADERS = 1, RST_STREAM = 3, SETTINGS = 4, HTTP_PING = 6, GOAWAY = 7, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4 };
enum { FRAME_HEADER_BYTES = 9, FRAME_BYTES_MAX = 16 << 10, GRPC_HEADER_BYTES = 5, FIRST_WINDOW_BYTES = 65535, WINDOW_BYTES = 1 << 30 };

// The tags of protobuf fields.
enum { KEY = 1 << 3 | 2, VALUE = 2 << 3 | 2, RANGE_END = 2 << 3 | 2, SERIALIZABLE = 7 << 3, KEYS_ONLY = 8 << 3 };
enum { TXN_SUCCESS = 2 << 3 | 2, REQUEST_PUT = 2 << 3 | 2, CREATE_WATCH = 1 << 3 | 2 };
enum { GRANT_TTL = 1 << 3, GRANT_ID = 2 << 3, KEEP_ALIVE_ID = 1 << 3 };

typedef struct
{
    int32_t id; // 0 if the slot is free
    size_t received;
} Stream;

typedef struct
{
    Stream calls[OUTSTANDING_MAX];
    int32_t last_id, watch_id, keep_alive_id;
    bool is_watching, has_window;
    size_t reply_bytes_min; // outstanding calls are alike
    size_t window_used, lease;
} Streams;

static Stream *find_call(Streams *streams, int32_t id)
{
    for (int i = 0; i < OUTSTANDING_MAX; i++)
        if (streams->calls[i].id == id)
            return &streams->calls[i];
    fail("etcd answers or ends the unknown stream %d", id);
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

static void append_number(Buffer *buffer, uint8_t tag, size_t number)
{
    append(buffer, &tag, 1);
    for (; number >= 0x80; number >>= 7)
        append(buffer, &(uint8_t){(uint8_t)(number | 0x80)}, 1);
    append(buffer, &(uint8_t){(uint8_t)number}, 1);
}

// Short strings look the same in protobuf and in HPACK: a byte that names the field, the length, and the text.
static void append_field(Buffer *buffer, uint8_t tag, const void *bytes, size_t length)
{
    append_number(buffer, tag, length);
    append(buffer, bytes, length);
}

// Moves a message into a field of another.
static void nest(Buffer *outer, uint8_t tag, Buffer *inner)
{
    append_field(outer, tag, inner->bytes, inner->length);
    inner->length = 0;
}

static void open_connection(Connection *connection)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    uint8_t initial_window_size[6] = {0, 4};
    write_int(initial_window_size + 2, WINDOW_BYTES);
    connection->state = calloc(1, sizeof(Streams));
    ((Streams *)connection->state)->last_id = -1;
    append(&connection->output, preface, strlen(preface));
    append_frame(&connection->output, SETTINGS, 0, 0, initial_window_size, sizeof initial_window_size);
    grant_window(&connection->output, WINDOW_BYTES);
    connection->sent++; // answered by the acknowledgement of the settings
}

static void close_connection(Connection *connection)
{
    (void)connection; // watches end with it, and only the last scenario of a server has leases
}

static int32_t open_stream(Connection *connection, const char *method)
{
    // Indexes of HPACK's static table. That of content-type, 31, takes two bytes.
    enum { AUTHORITY = 1, PATH = 4, METHOD_POST = 0x83, SCHEME_HTTP = 0x86 };
    static const char content_type_and_te[] = "\x0f\x10\x10" "application/grpc" "\x00\x02te\x08trailers";
    static Buffer headers;
    int32_t id = ((Streams *)connection->state)->last_id += 2;
    headers.length = 0;
    append(&headers, (uint8_t[]){METHOD_POST, SCHEME_HTTP}, 2);
    append_field(&headers, PATH, method, strlen(method));
    append_field(&headers, AUTHORITY, "localhost", strlen("localhost"));
    append(&headers, content_type_and_te, sizeof content_type_and_te - 1);
    append_frame(&connection->output, HEADERS, END_HEADERS, id, headers.bytes, headers.length);
    return id;
}

static void append_message(Connection *connection, int32_t id, Buffer *message, uint8_t last_flags)
{
    Streams *streams = connection->state;
    write_int(message->bytes + 1, (int32_t)message->length - GRPC_HEADER_BYTES);
    streams->has_window = message->length <= FIRST_WINDOW_BYTES;
    for (size_t at = 0; at < message->length; at += FRAME_BYTES_MAX)
    {
        size_t left = message->length - at;
        bool is_last = left <= FRAME_BYTES_MAX;
        append_frame(&connection->output, DATA, is_last ? last_flags : 0, id, message->bytes + at, is_last ? left : FRAME_BYTES_MAX);
        // The server widens the window for the whole message when it has read its length.
        while (!streams->has_window)
            if (!send_output(connection) || !receive_frames(connection))
                fail("etcd does not take a message of %zu bytes", message->length);
    }
}

static void append_call(Connection *connection, const char *method, Buffer *message, size_t reply_bytes_min)
{
    Streams *streams = connection->state;
    int32_t id = open_stream(connection, method);
    *find_call(streams, 0) = (Stream){.id = id};
    streams->reply_bytes_min = reply_bytes_min;
    connection->sent++;
    append_message(connection, id, message, END_STREAM);
}

static void append_keys(Buffer *message, Request request)
{
    char path[PATH_BYTES_MAX];
    size_t path_bytes = format_path(path, request.key, request.name_bytes);
    bool is_range = request.operation == LIST || request.operation == WATCH_LIST;
    append_field(message, KEY, path, is_range ? PARENT_BYTES : path_bytes);
    path[PARENT_BYTES] = '/' + 1;
    if (is_range)
        append_field(message, RANGE_END, path, PARENT_BYTES + 1);
    else if (request.operation == CREATE || request.operation == SET)
        append_field(message, VALUE, value, (size_t)options.value_bytes);
}

static void request(Connection *connection, Request request)
{
    static Buffer message, inner, operation;
    static size_t leases;
    Streams *streams = connection->state;
    message.length = 0;
    append(&message, (uint8_t[GRPC_HEADER_BYTES]){0}, GRPC_HEADER_BYTES);
    switch (request.operation)
    {
    case CREATE:
        for (; request.keys > 0; request.keys--, request.key++)
        {
            append_keys(&inner, request);
            nest(&operation, REQUEST_PUT, &inner);
            nest(&message, TXN_SUCCESS, &operation);
        }
        append_call(connection, "/etcdserverpb.KV/Txn", &message, GRPC_HEADER_BYTES + 1);
        break;
    case SET:
        append_keys(&message, request);
        append_call(connection, "/etcdserverpb.KV/Put", &message, GRPC_HEADER_BYTES + 1);
        break;
    case GET:
    case LIST:
        append_keys(&message, request);
        append_number(&message, SERIALIZABLE, true); // uses the member's own state, as a read of ZooKeeper does
        if (request.operation == LIST)
            append_number(&message, KEYS_ONLY, true);
        append_call(connection, "/etcdserverpb.KV/Range", &message,
            (size_t)(request.operation == LIST ? request.keys * PATH_BYTES : PATH_BYTES + options.value_bytes));
        break;
    case WATCH:
    case WATCH_LIST:
        if (streams->watch_id)
            break; // a watch stays, and its events carry the changes
        append_keys(&inner, request);
        nest(&message, CREATE_WATCH, &inner);
        connection->sent++;
        append_message(connection, streams->watch_id = open_stream(connection, "/etcdserverpb.Watch/Watch"), &message, 0);
        break;
    case LEASE:
        append_number(&message, GRANT_TTL, SESSION_SECONDS);
        append_number(&message, GRANT_ID, streams->lease = ++leases);
        append_call(connection, "/etcdserverpb.Lease/LeaseGrant", &message, GRPC_HEADER_BYTES + 1);
        break;
    case PING:
        if (!streams->keep_alive_id)
            streams->keep_alive_id = open_stream(connection, "/etcdserverpb.Lease/LeaseKeepAlive");
        append_number(&message, KEEP_ALIVE_ID, streams->lease);
        connection->pings++;
        append_message(connection, streams->keep_alive_id, &message, 0);
        break;
    default:
        fail("this scenario needs ZooKeeper's protocol");
    }
}

// Each message of a watch or a lease is short, and comes in one frame.
static void read_data(Connection *connection, int32_t id, size_t payload)
{
    Streams *streams = connection->state;
    if (id == streams->keep_alive_id)
        connection->pings--;
    else if (id != streams->watch_id)
        find_call(streams, id)->received += payload;
    else if (streams->is_watching)
    {
        connection->events++;
        connection->listed_bytes += payload;
    }
    else
    {
        streams->is_watching = true;
        connection->answered++;
    }
    if ((streams->window_used += payload) > WINDOW_BYTES / 2)
    {
        grant_window(&connection->output, streams->window_used);
        streams->window_used = 0;
    }
}

static size_t read_frame(Connection *connection, const uint8_t *bytes, size_t length)
{
    if (length < FRAME_HEADER_BYTES)
        return 0;
    size_t payload = (uint32_t)read_int(bytes) >> 8;
    if (length < FRAME_HEADER_BYTES + payload)
        return 0;
    uint8_t type = bytes[3], flags = bytes[4];
    int32_t id = read_int(bytes + 5);
    Streams *streams = connection->state;
    if (type == DATA)
        read_data(connection, id, payload);
    else if (type == HEADERS && flags & END_STREAM)
    {
        Stream *call = find_call(streams, id);
        if (call->received < streams->reply_bytes_min)
            fail("etcd answers with %zu bytes instead of at least %zu", call->received, streams->reply_bytes_min);
        call->id = 0;
        connection->answered++;
    }
    else if ((type == SETTINGS || type == HTTP_PING) && !(flags & ACK))
        append_frame(&connection->output, type, ACK, 0, bytes + FRAME_HEADER_BYTES, type == HTTP_PING ? payload : 0);
    else if (type == SETTINGS)
        connection->answered++;
    else if (type == WINDOW_UPDATE && id == streams->last_id)
        streams->has_window = true;
    else if (type == RST_STREAM || type == GOAWAY)
        fail("etcd has ended a stream or a connection");
    return FRAME_HEADER_BYTES + payload;
}

const Protocol etcd = {.open = open_connection, .request = request, .close = close_connection, .read_frame = read_frame};
