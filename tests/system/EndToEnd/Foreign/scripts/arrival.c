/* Measures how long the C client takes to reach a server that serves it. It tries the servers in order until a write is
   acknowledged. Run as `arrival SESSION_MILLISECONDS HOST:PORT,HOST:PORT,...`. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

static long now(void) {
    struct timespec at;
    clock_gettime(CLOCK_MONOTONIC, &at);
    return at.tv_sec * 1000 + at.tv_nsec / 1000000;
}

static void watcher(zhandle_t *client, int type, int state, const char *path, void *context) {
    (void)client; (void)type; (void)state; (void)path; (void)context;
}

int main(int argc, char **argv) {
    char path[256];
    if (argc != 3)
        return 2;
    zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
    zoo_deterministic_conn_order(1);
    long began = now();
    zhandle_t *client = zookeeper_init(argv[2], watcher, atoi(argv[1]), NULL, NULL, 0);
    if (client == NULL)
        return 1;
    while (zoo_create(client, "/arrival-", "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL | ZOO_SEQUENCE, path, sizeof path) != ZOK)
        usleep(10000);
    printf("served after %ld ms\nVERDICT ok\n", now() - began);
    return 0;
}
