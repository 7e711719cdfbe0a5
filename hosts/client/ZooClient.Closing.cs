namespace Quorate;

// The end of a session from outside, by another process than its owner.
public sealed partial class ZooClient
{
    /// <summary>The session's password: 16 bytes. A client with it and the id can resume the session, or close it.</summary>
    public ReadOnlyMemory<byte> SessionPassword => Ask(static client => client.Password.ToArray());

    /// <summary>Closes the session of another client, which deletes its ephemeral znodes at once.</summary>
    /// <remarks>
    /// Call it only when the owner has ended for certain. An owner that still runs relies on its locks until its fence, while others
    /// already get them.
    /// </remarks>
    /// <param name="options">The servers, TLS, and in <see cref="ZooClientOptions.ConnectTimeout"/> how long to try.</param>
    /// <param name="session">The owner's <see cref="Session"/>.</param>
    /// <param name="password">The owner's <see cref="SessionPassword"/>.</param>
    /// <param name="identities">Arguments for <see cref="AddAuthAsync"/>, for servers that serve no client without an identity.</param>
    /// <param name="cancellationToken">Ends the attempts.</param>
    /// <returns>True if this call has closed the session; false if it had ended, or the password is wrong.</returns>
    /// <exception cref="ArgumentException">An option, the id or the length of the password is invalid.</exception>
    /// <exception cref="ConnectionLossException">No server confirmed the end in time. The session ends by its timeout.</exception>
    /// <exception cref="AuthFailedException">A server refused an identity, or demands one. The session ends by its timeout.</exception>
    public static async ValueTask<bool> CloseSessionAsync(
        ZooClientOptions options, SessionId session, ReadOnlyMemory<byte> password,
        IEnumerable<(string Scheme, byte[] Credential)>? identities = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (session == SessionId.None || password.Length != ConnectResponse.PasswordLength)
            throw new ArgumentException($"Session {session} cannot be closed. Expected: an id other than 0, and a password of 16 bytes.");
        var closer = new ZooClient(options);
        await using var disposing = closer.ConfigureAwait(IsSimulated);
        closer.StateChanged -= closer.Count;   // the meters count this process's own sessions
        closer._client.CloseOnly(session, password.Span);
        foreach (var (scheme, credential) in identities ?? [])
            _ = closer.Present(scheme, credential);
        closer.Process(closer.Tick);
        return await closer.AwaitClose(cancellationToken).ConfigureAwait(IsSimulated);
    }

    private async Task Present(string scheme, byte[] credential)
    {
        try
        {
            await CallTime.WithoutTimeout(() => AddAuthAsync(scheme, credential, CancellationToken.None)).ConfigureAwait(IsSimulated);
        }
        catch (ZooException)
        {
            // The final state of the session says why.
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
            throw new ConnectionLossException(OpCode.CloseSession, null, SilentFolder($"did not close session {Session}") ??
                $"None of {string.Join(", ", _servers.Servers)} closed session {Session} within " +
                $"{_options.ConnectTimeout.TotalSeconds:0.###} s, so it ends by its timeout.{LastFault} Check the network and TLS.");
        }
    }
}
