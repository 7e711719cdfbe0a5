// What the loop in load.c and the two protocols share.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum
{
    VALUE_BYTES = 100,
    KEYS_PER_PARENT = 10000,
    // So few requests always fit into the send buffer of a socket, and into the initial window of HTTP/2.
    OUTSTANDING_MAX = 64,
};

typedef enum { CREATE, GET, SET, LIST } Operation;

typedef struct
{
    uint8_t *bytes;
    size_t length, capacity;
} Buffer;

typedef struct
{
    int socket;
    Buffer input, output;
    uint32_t sent, answered;
    void *state; // belongs to the protocol
} Connection;

typedef struct
{
    // Makes a connected socket ready for requests.
    void (*open)(Connection *);
    // Creates the parent of a key. Null if keys need none.
    void (*create_parent)(Connection *, int key);
    // Appends a request to the output.
    void (*request)(Connection *, Operation, int key);
    // Checks the first frame, and counts it as answered if it ends a reply. Returns its length, or 0 if it is incomplete.
    size_t (*read_frame)(Connection *, Operation, const uint8_t *bytes, size_t length);
    // Ends the session, so that it does not expire during a later measurement. Null if there are no sessions.
    void (*close)(Connection *);
} Protocol;

extern const Protocol zookeeper, etcd;
extern uint8_t value[VALUE_BYTES];

// A path is /ppp/kkkkkkk: the number of the parent and that of the key.
enum { PARENT_BYTES = 4, PATH_BYTES = 12 };
void format_path(char path[PATH_BYTES], int key);
// Writes a slash and the number with leading zeros.
void format_segment(char *segment, int length, int number);

_Noreturn void fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
double seconds_now(void);

void append(Buffer *, const void *bytes, size_t length);
void append_int(Buffer *, int32_t);
void write_int(uint8_t *bytes, int32_t);
int32_t read_int(const uint8_t *bytes);

// These return false if the server refuses or closes the connection, or is silent for the time given to dial.
bool dial(Connection *, int port, int timeout_seconds);
bool send_output(Connection *);
bool receive_input(Connection *);

// Kills the leader while a session writes, and returns the longest time between two acknowledged writes in seconds.
double measure_failover(int leader_pid, const int *ports, int port_count);
