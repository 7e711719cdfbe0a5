// What the scenarios share.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum
{
    KEYS_PER_PARENT = 10000,
    VALUE_BYTES_MAX = 1000000,
    // Small enough that all outstanding requests fit in the send buffer of a socket.
    OUTSTANDING_MAX = 64,
    SESSION_SECONDS = 30,
    PING_SECONDS = SESSION_SECONDS / 3,
    SILENCE_SECONDS_MAX = 60,
    PORTS_MAX = 16,
    EVENTS_MAX = 512,
};

typedef enum
{
    CREATE,
    GET,
    SET,
    LIST,
    WATCH,        // asks for an event at the next change of a key
    WATCH_LIST,   // lists the children of a parent, and sets a child watch
    PING,
    CREATE_BATCH, // creates consecutive keys in one multi
    CREATE_EPHEMERAL,
    RESTORE_WATCH,
    SYNC,
    // The rest is for send_path_request.
    CREATE_SEQUENTIAL,
    CREATE_CONTENDER, // ephemeral and sequential
    DELETE,
    WATCH_RECURSIVE,
} Operation;

// A path is /ppp/kkkkkkk: the parent number, then the key number. List operations read the parent.
enum { PARENT_BYTES = 4, NAME_BYTES = 7, PATH_BYTES = PARENT_BYTES + 1 + NAME_BYTES, PATH_BYTES_MAX = 1024 };

typedef struct
{
    Operation operation;
    int key;
    int keys;       // the length of a LIST; the keys that a CREATE_BATCH creates
    int name_bytes; // 0 for NAME_BYTES
} Request;

typedef struct
{
    uint8_t *bytes;
    size_t length, capacity;
} Buffer;

typedef struct
{
    int socket;
    Buffer input, output;
    uint32_t sent, answered; // without pings
    uint32_t pings;          // unanswered pings
    uint32_t events;
    size_t received_bytes;
    size_t listed_bytes;     // the size of the last reply to WATCH_LIST
    Buffer reply;            // the body of the last reply to send_path_request
    bool found_no_node;      // whether that was a WATCH, and its znode was gone
    bool has_expired;        // the server has refused to attach its session; the next open asks for a new session
    struct ssl_st *tls;      // null for a plain connection
    struct Session *session; // belongs to zookeeper.c
} Connection;

typedef struct
{
    int ports[PORTS_MAX], port_count;
    int pids[PORTS_MAX], pid_count;
    int connections, outstanding, first, keys, batch, value_bytes, rate, read_percent, requests;
    double seconds;
    bool replaces_sessions; // whether an expired session is replaced; otherwise it ends the program
    const char *tls;        // the PEM file with the certificate and the key of the clients; null without TLS
} Options;

extern Options options;
extern uint8_t value[VALUE_BYTES_MAX];

_Noreturn void fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
double seconds_now(void);
// The CPU time of all threads of the processes options.pids.
double server_cpu_seconds(void);
int last_pid(void);
// Writes the path of a key, and returns its length.
size_t format_path(char path[PATH_BYTES_MAX], int key, int name_bytes);

void append(Buffer *, const void *bytes, size_t length);
void append_int(Buffer *, int32_t);
void write_int(uint8_t *bytes, int32_t);
int32_t read_int(const uint8_t *bytes);

// The first five append to the output. append_open opens a session, or attaches the session that the connection had before.
void append_open(Connection *);
void append_request(Connection *, Request);
void append_path_request(Connection *, Operation, const char *path);
void append_create_parent(Connection *, int key);
// Ends the session, so that it does not expire during a later measurement.
void append_close(Connection *);
// Checks the first frame, and counts it in the connection. Returns its length, or 0 if it is incomplete.
size_t read_frame(Connection *, const uint8_t *bytes, size_t length);
// The version that the reply to the last SET has named.
int last_written_version(const Connection *);

// These return false if the server refuses or closes the connection, or is silent for the time given to dial. With 0, nothing blocks.
bool dial(Connection *, int port, int timeout_seconds);
bool send_output(Connection *);
bool receive_frames(Connection *);
// Sends the output, and waits for all replies.
bool exchange(Connection *);

// The first three return a positive number when they have succeeded. tls_receive appends to the input.
enum { TLS_FAILED = -1, TLS_WAITS = 0 };
int tls_handshake(Connection *);
int tls_send(Connection *, const void *bytes, size_t length);
int tls_receive(Connection *);
void tls_free(Connection *);

// Connections, spread over options.ports. If one is lost, the program fails.
typedef struct
{
    Connection *connections;
    int count, epoll;
} Pool;

// Dials, and makes the TLS handshake if options.tls is set.
void connect_to(Connection *, int port);
Pool open_pool(int count);
void close_pool(Pool *);
void send_request(Connection *, Request);
// Sends a request for any path. Its reply may have any length, and is kept in the connection.
void send_path_request(Connection *, Operation, const char *path);
void call(Connection *, Request);
void call_on_each(Pool *, Request);
void create_parent(Connection *, int key);
// Receives on the connections that are ready within a time, and writes them to the array. Returns their number.
int receive_ready(Pool *, int timeout_ms, Connection *ready[EVENTS_MAX]);

// The scenarios: see the usage in load.c.
void create_parents(void), create_keys(void), measure_gets(void), measure_sets(void), measure_lists(void), measure_open_loop(void);
void measure_waits(void), measure_failover(void), measure_syncs(void), read_once(void), write_once(void);
void measure_notifications(void), measure_storm(void), measure_idling(void), measure_reconnects(void), run_fleet(void);
void rewrite_keys(void), measure_lock(void), measure_registrations(void), measure_queue(void);
