// Mutual TLS. Each connection makes a full handshake. The server's certificate is not verified, so that the clients leave more of the
// shared cores to the servers.
#include "load.h"
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>

static SSL_CTX *context(void)
{
    static SSL_CTX *shared;
    if (shared)
        return shared;
    signal(SIGPIPE, SIG_IGN); // OpenSSL writes without MSG_NOSIGNAL
    shared = SSL_CTX_new(TLS_client_method());
    SSL_CTX_set_mode(shared, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set1_groups_list(shared, "P-256"); // The default depends on the system, and some curves cost five times as much.
    if (SSL_CTX_use_certificate_chain_file(shared, options.tls) != 1
        || SSL_CTX_use_PrivateKey_file(shared, options.tls, SSL_FILETYPE_PEM) != 1)
        fail("%s is no PEM file with a certificate and its key", options.tls);
    return shared;
}

static int outcome(Connection *connection, int result)
{
    if (result > 0)
        return result;
    int error = SSL_get_error(connection->tls, result);
    ERR_clear_error();
    return error == SSL_ERROR_WANT_READ ? TLS_WAITS : TLS_FAILED;
}

int tls_handshake(Connection *connection)
{
    if (!connection->tls)
    {
        connection->tls = SSL_new(context());
        SSL_set_fd(connection->tls, connection->socket);
    }
    return outcome(connection, SSL_connect(connection->tls));
}

int tls_send(Connection *connection, const void *bytes, size_t length)
{
    return outcome(connection, SSL_write(connection->tls, bytes, (int)length));
}

int tls_receive(Connection *connection)
{
    // Read a whole record, because epoll would not report bytes left in OpenSSL's buffer.
    uint8_t record[SSL3_RT_MAX_PLAIN_LENGTH];
    int length = outcome(connection, SSL_read(connection->tls, record, sizeof record));
    if (length > 0)
        append(&connection->input, record, (size_t)length);
    return length;
}

void tls_free(Connection *connection)
{
    SSL_free(connection->tls);
    connection->tls = NULL;
}
