namespace Quorate;

// Closing a session on behalf of another process.
public sealed partial class QuorateSession
{
    /// <summary>The 16-byte session password. Any client that knows the session ID and password can resume or close the session.</summary>
    internal ReadOnlyMemory<byte> SessionPassword => Ask(static client => client.Password.ToArray());

    /// <summary>Closes another client's session, which immediately deletes its ephemeral znodes.</summary>
    /// <remarks>
    /// Call this method only if you are certain that the owning process has exited. An owner that is still running relies on its locks
    /// until their lease deadline, even though other clients can already acquire them.
    /// </remarks>
    /// <param name="options">The servers, TLS and credentials. <see cref="QuorateOptions.ConnectTimeout"/> limits the retries.</param>
    /// <param name="session">The owner's <see cref="Id"/>.</param>
    /// <param name="password">The owner's <see cref="SessionPassword"/>.</param>
    /// <param name="cancellationToken">A token to cancel the operation.</param>
    /// <returns>
    /// <see langword="true"/> if this call closed the session; <see langword="false"/> if the session no longer exists or the password is
    /// wrong.
    /// </returns>
    /// <exception cref="ArgumentException">An option, the session ID or the password length is invalid.</exception>
    /// <exception cref="ConnectionLossException">No server confirmed the close in time. The session expires after its timeout.</exception>
    /// <exception cref="AuthFailedException">
    /// A server rejected an identity or requires authentication. The session expires after its timeout.
    /// </exception>
    internal static async ValueTask<bool> CloseSessionAsync(
        QuorateOptions options, SessionId session, ReadOnlyMemory<byte> password, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (session == SessionId.None || password.Length != ConnectResponse.PasswordLength)
            throw new ArgumentException($"Cannot close session {session}. Expected: a nonzero id and a 16-byte password.");
        var closer = new QuorateSession(options);
        try
        {
            closer.StateChanged -= closer.Count;   // the meters count this process's own sessions
            closer._client.CloseOnly(session, password.Span);
            _ = closer.BeginConnecting();   // the final state of the session tells whether a credential was rejected
            return await closer.AwaitClose(cancellationToken).ConfigureAwait(IsSimulated);
        }
        finally
        {
            await closer.DisposeAsync().ConfigureAwait(IsSimulated);
        }
    }

    private async Task<bool> AwaitClose(CancellationToken cancellationToken)
    {
        try
        {
            var state = await Ended.WaitAsync(_options.ConnectTimeout, Time, cancellationToken).ConfigureAwait(IsSimulated);
            return _failure is not null ? throw ClientErrors.ClientFailed(OpCode.CloseSession, null, _failure)
                : state == SessionState.AuthFailed ? throw ClientErrors.SessionOver(state, OpCode.CloseSession)
                : state == SessionState.Closed;
        }
        catch (TimeoutException)
        {
            throw new ConnectionLossException(OpCode.CloseSession, null, SilentFolder($"did not close session {Id}") ??
                $"None of {string.Join(", ", _servers.Servers)} closed session {Id} within " +
                $"{_options.ConnectTimeout.TotalSeconds:0.###} s, so it is left to expire.{LastFault} Check the network and TLS.");
        }
    }
}
