// What applications do: locks, registrations and task queues. Each session has one request outstanding, as a recipe has.
#include "load.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PROVIDERS = 8, SEQUENCE_DIGITS = 10, ROOT_BYTES_MAX = 32, OWN_BYTES_MAX = 128 };

typedef enum { IDLE, CREATING, LISTING, WATCHING, WAITING, DELETING } Phase;

typedef struct
{
    Connection *connection;
    Phase phase;
    char own[OWN_BYTES_MAX]; // the path of its znode
} Client;

static const char CONTENDER_NAME[] = "_c_00000000-0000-0000-0000-000000000000-lock-", INSTANCE_NAME[] = "instance-";

static Pool pool;
static Client *clients;
static char root[ROOT_BYTES_MAX], task[ROOT_BYTES_MAX + ROOT_BYTES_MAX];
static double ends_at;
static long completed;

static void request(Client *client, Phase phase, Operation operation, const char *path)
{
    client->phase = phase;
    send_path_request(client->connection, operation, path);
}

static void create_child(Client *client, Operation operation, const char *parent, const char *name)
{
    char path[PATH_BYTES_MAX];
    snprintf(path, sizeof path, "%s/%s", parent, name);
    request(client, CREATING, operation, path);
}

static void read_created_path(const Connection *connection, char *path, size_t capacity)
{
    snprintf(path, capacity, "%.*s", read_int(connection->reply.bytes), connection->reply.bytes + 4);
}

static void await_reply(Connection *connection)
{
    if (!exchange(connection))
        fail("the server has closed a connection");
}

// Opens the sessions, and creates a parent that no earlier run has used.
static void open_clients(int count)
{
    pool = open_pool(count);
    clients = calloc((size_t)count, sizeof *clients);
    for (int i = 0; i < count; i++)
        clients[i].connection = &pool.connections[i];
    send_path_request(pool.connections, CREATE_SEQUENTIAL, "/recipe-");
    await_reply(pool.connections);
    read_created_path(pool.connections, root, sizeof root);
}

// Waits for input. Calls a function for each client that has received some, unless its request is still unanswered.
static void step_ready(void (*step)(Client *))
{
    Connection *ready[EVENTS_MAX];
    for (int i = 0, count = receive_ready(&pool, SILENCE_SECONDS_MAX * 1000, ready); i < count; i++)
        if (ready[i]->answered == ready[i]->sent)
            step(&clients[ready[i] - pool.connections]);
}

static bool are_idle(void)
{
    for (int i = 0; i < pool.count; i++)
        if (clients[i].phase != IDLE)
            return false;
    return true;
}

static void run_for(void (*run)(void), double seconds)
{
    completed = 0;
    ends_at = seconds_now() + seconds;
    run();
}

// The measured time includes finishing the operations that are in flight at the deadline.
static void measure(void (*run)(void))
{
    run_for(run, options.seconds / 3); // the warm-up
    double start = seconds_now(), cpu = server_cpu_seconds();
    run_for(run, options.seconds);
    printf("%.1f %.3f\n", (double)completed / (seconds_now() - start), 1e6 * (server_cpu_seconds() - cpu) / (double)completed);
    close_pool(&pool);
}

// Finds a client's predecessor in the child list of its last reply, and stores its path. Returns false if there is none.
static bool find_predecessor(const Client *client, char path[PATH_BYTES_MAX])
{
    const char *own_number = client->own + strlen(client->own) - SEQUENCE_DIGITS;
    const uint8_t *list = client->connection->reply.bytes, *entry = list + 4, *best_number = NULL;
    for (int left = read_int(list); left > 0; left--, entry += 4 + read_int(entry))
    {
        const uint8_t *number = entry + 4 + read_int(entry) - SEQUENCE_DIGITS;
        bool is_ahead = memcmp(number, own_number, SEQUENCE_DIGITS) < 0;
        if (!is_ahead || (best_number && memcmp(number, best_number, SEQUENCE_DIGITS) < 0))
            continue;
        best_number = number;
        snprintf(path, PATH_BYTES_MAX, "%s/%.*s", root, read_int(entry), entry + 4);
    }
    return best_number != NULL;
}

// Creates the client's next ephemeral znode, unless the time is up.
static void begin_round(Client *client, const char *name)
{
    if (seconds_now() < ends_at)
        create_child(client, CREATE_CONTENDER, root, name);
    else
        client->phase = IDLE;
}

// The requests of Curator's InterProcessMutex. A holder releases the lock at once.
static void step_contender(Client *client)
{
    Connection *connection = client->connection;
    char predecessor[PATH_BYTES_MAX];
    switch (client->phase)
    {
    case CREATING:
        read_created_path(connection, client->own, sizeof client->own);
        request(client, LISTING, LIST, root);
        break;
    case LISTING:
        connection->events = 0;
        if (find_predecessor(client, predecessor))
            request(client, WATCHING, WATCH, predecessor);
        else
            request(client, DELETING, DELETE, client->own);
        break;
    case WATCHING:
        if (connection->found_no_node || connection->events > 0)
            request(client, LISTING, LIST, root);
        break;
    default:
        completed++;
        begin_round(client, CONTENDER_NAME);
    }
}

static void run_lock(void)
{
    for (int i = 0; i < pool.count; i++)
        begin_round(&clients[i], CONTENDER_NAME);
    while (!are_idle())
        step_ready(step_contender);
}

void measure_lock(void)
{
    open_clients(options.connections);
    measure(run_lock);
}

static void step_provider(Client *client)
{
    if (client->phase == CREATING)
    {
        read_created_path(client->connection, client->own, sizeof client->own);
        request(client, DELETING, DELETE, client->own);
    }
    else if (client->phase == DELETING)
    {
        completed++;
        begin_round(client, INSTANCE_NAME);
    }
}

// A registration is complete once every watcher has received both its create and its delete event.
static void run_registrations(void)
{
    for (int i = 0; i < PROVIDERS; i++)
        begin_round(&clients[i], INSTANCE_NAME);
    while (!are_idle())
        step_ready(step_provider);
    for (int i = PROVIDERS; i < pool.count; i++)
    {
        while (pool.connections[i].events < 2 * completed)
            step_ready(step_provider);
        pool.connections[i].events = 0;
    }
}

void measure_registrations(void)
{
    open_clients(PROVIDERS + options.connections);
    for (int i = PROVIDERS; i < pool.count; i++)
    {
        send_path_request(&pool.connections[i], WATCH_RECURSIVE, root);
        await_reply(&pool.connections[i]);
    }
    measure(run_registrations);
}

// A worker follows the queue with a child watch, and reports each task as done, like a host with ClickHouse's ON CLUSTER statements.
static void step_worker(Client *client)
{
    if (client->phase == WAITING && client->connection->events > 0)
    {
        client->connection->events = 0;
        request(client, LISTING, WATCH_LIST, root);
    }
    else if (client->phase == LISTING)
        create_child(client, CREATE_CONTENDER, task, "finished-");
    else if (client->phase == CREATING)
        client->phase = IDLE;
}

static void add_task(void)
{
    create_child(clients, CREATE_SEQUENTIAL, root, "query-");
    await_reply(pool.connections);
    read_created_path(pool.connections, task, sizeof task);
    clients->phase = IDLE;
}

// The first client adds a task when all workers have finished the previous one.
static void run_queue(void)
{
    for (; seconds_now() < ends_at; completed++)
    {
        add_task();
        for (int i = 1; i < pool.count; i++)
            clients[i].phase = WAITING;
        while (!are_idle())
            step_ready(step_worker);
    }
}

void measure_queue(void)
{
    open_clients(1 + options.connections);
    for (int i = 0; i < options.keys; i++)
        add_task();
    for (Connection *worker = pool.connections + 1; worker < pool.connections + pool.count; worker++)
    {
        send_path_request(worker, SYNC, root);
        await_reply(worker);
        send_path_request(worker, WATCH_LIST, root);
        await_reply(worker);
    }
    measure(run_queue);
}
