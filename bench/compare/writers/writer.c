// A writer of bench/compare/roundtrips with the C client: writer SERVERS PATH TIMEOUT_MS
#define THREADED
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

int main(int count, char **arguments) {
    char path[256];
    zoo_set_debug_level(0);
    zhandle_t *client = count == 4 ? zookeeper_init(arguments[1], NULL, atoi(arguments[3]), NULL, NULL, 0) : NULL;
    if (!client)
        return 2;
    snprintf(path, sizeof path, "%s/session", arguments[2]);
    int result = zoo_create(client, path, "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL, NULL, 0);
    for (long number = 0; result == ZOK || result == ZCONNECTIONLOSS || result == ZOPERATIONTIMEOUT; number++) {
        snprintf(path, sizeof path, "%s/%ld", arguments[2], number);
        result = zoo_create(client, path, "", 0, &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0);
        if (result == ZOK && (printf("%ld\n", number) < 0 || fflush(stdout)))
            return 2;
        usleep(2000);
    }
    fprintf(stderr, "%s: %s\n", path, zerror(result));
    return 1;
}
