/* TLS for a build of the C client that lacks it. Load it with LD_PRELOAD; it uses alice's certificate in TLS_FOLDER.
   Like a build with TLS, it replaces each recv with one SSL_read, and each send with one SSL_write. The client still polls the socket,
   and so does not notice bytes that OpenSSL has buffered. OpenSSL itself calls read and write. */
#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SOCKETS_MAX 256

/* Both the client's I/O thread and its callers send. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static SSL_CTX *context;
static SSL *sessions[SOCKETS_MAX];

__attribute__((constructor)) static void load_certificate(void) {
    char certificate[PATH_MAX], key[PATH_MAX];
    snprintf(certificate, sizeof certificate, "%s/alice.crt", getenv("TLS_FOLDER"));
    snprintf(key, sizeof key, "%s/alice.key", getenv("TLS_FOLDER"));
    signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL. */
    context = SSL_CTX_new(TLS_client_method());
    if (SSL_CTX_use_certificate_chain_file(context, certificate) != 1 || SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) != 1) {
        ERR_print_errors_fp(stderr);
        exit(1);
    }
}

/* Converts the result of SSL_read or SSL_write to that of recv or send. */
static ssize_t socket_result(SSL *session, int result) {
    if (result > 0) return result;
    int error = SSL_get_error(session, result);
    ERR_clear_error();
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET;
    return -1;
}

/* Blocks, because the client does not retry its first send. If the handshake fails, so does that send. */
static void finish_handshake(int fd) {
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    while (SSL_get_error(sessions[fd], SSL_do_handshake(sessions[fd])) == SSL_ERROR_WANT_READ)
        poll(&readable, 1, -1);
}

int connect(int fd, const struct sockaddr *address, socklen_t length) {
    if (fd >= SOCKETS_MAX) abort();
    pthread_mutex_lock(&lock);
    SSL_free(sessions[fd]);
    sessions[fd] = SSL_new(context);
    SSL_set_fd(sessions[fd], fd);
    SSL_set_connect_state(sessions[fd]);
    pthread_mutex_unlock(&lock);
    return syscall(SYS_connect, fd, address, length);
}

ssize_t send(int fd, const void *bytes, size_t length, int flags) {
    if (fd < 0) return sendto(fd, bytes, length, flags, NULL, 0); /* The I/O thread has just closed the socket. */
    pthread_mutex_lock(&lock);
    if (SSL_in_before(sessions[fd])) finish_handshake(fd);
    ssize_t sent = socket_result(sessions[fd], SSL_write(sessions[fd], bytes, length));
    pthread_mutex_unlock(&lock);
    return sent;
}

ssize_t recv(int fd, void *bytes, size_t length, int flags) {
    if (fd < 0) return recvfrom(fd, bytes, length, flags, NULL, NULL);
    pthread_mutex_lock(&lock);
    ssize_t received = socket_result(sessions[fd], SSL_read(sessions[fd], bytes, length));
    pthread_mutex_unlock(&lock);
    return received;
}
