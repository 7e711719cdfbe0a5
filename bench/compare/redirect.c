// An LD_PRELOAD library that redirects connections to other ports: REDIRECT="FROM:TO FROM:TO". A member binds the same address that its
// peers dial, so this is the only unprivileged way to put a proxy between them.
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int connect(int socket, const struct sockaddr *address, socklen_t length)
{
    struct sockaddr_in6 copy; // the port has the same place in both families
    const char *rules = getenv("REDIRECT");
    if (!rules || length > sizeof copy || (address->sa_family != AF_INET && address->sa_family != AF_INET6))
        return (int)syscall(SYS_connect, socket, address, length);
    memcpy(&copy, address, length);
    unsigned short from, to, port = ntohs(copy.sin6_port);
    for (int read; sscanf(rules, "%hu:%hu%n", &from, &to, &read) == 2; rules += read)
        if (port == from)
            copy.sin6_port = htons(to);
    return (int)syscall(SYS_connect, socket, &copy, length);
}
