using Quorate.Kernel.Wire;

namespace Quorate.Hosts.Tcp;

/// <summary>Evaluates clients' SASL packets in the background, and passes the results to the kernel.</summary>
/// <remarks>
/// Kerberos blocks on file reads, so it runs on a dedicated thread, where it cannot stall the kernel thread or the thread pool that serves
/// TLS. A client's later frames wait until its SASL packet is evaluated, so request order is preserved. The number of concurrent
/// evaluations is limited.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "Only tasks wait for the semaphore, so it holds nothing to dispose of.")]
internal sealed class SaslExchanges(SaslOptions options, int concurrencyMax, Mailbox<QueuedInput> mailbox, ILogger log)
{
    /// <summary>The size of the largest token. Kerberos tickets of Windows domains have up to 64 KB.</summary>
    public const int TokenBytesMax = 68 << 10;

    private const int NonceBytes = 24;

    private readonly SemaphoreSlim _turns = new(concurrencyMax);

    /// <summary>
    /// The SASL users and the Kerberos service key. An exchange that is in progress during a reload keeps using the previous values.
    /// </summary>
    public Reloadable<SaslAccounts> Accounts { get; } = SaslAccounts.Read(options);

    /// <summary>Begins to evaluate a sasl packet. Its result follows as <see cref="InputKind.ClientSasl"/>. Kernel thread only.</summary>
    /// <returns>False if the frame is not a well-formed SASL request, in which case the kernel handles it like any other frame.</returns>
    public bool TryBegin(ClientSocket client, ReadOnlySpan<byte> frame)
    {
        if (!RequestHeader.TryRead(frame, out var header, out var record) || header.Op != OpCode.Sasl)
            return false;
        var reader = new JuteReader(record);
        var token = reader.Buffer(out _);
        if (reader.Failed)
            return false;
        var copy = token.Length <= TokenBytesMax ? token.ToArray() : null;
        _ = Task.Run(() => Evaluate(client, header.Xid, copy));
        return true;
    }

    private async Task Evaluate(ClientSocket client, int xid, byte[]? token)
    {
        await _turns.WaitAsync();
        var answer = token is null ? SaslAnswer.Failed("its token is too long")
            : Accounts.Current.Kerberos is null ? Evaluate(client, token) : await HostConnector.OnOwnThread(() => Evaluate(client, token));
        _turns.Release();
        var step = new Arena(256);
        if (answer.Fault is { } fault)
            SaslStep.WriteFailure(step, xid, Encoding.UTF8.GetBytes(fault), Encoding.UTF8.GetBytes(answer.Claimed ?? ""));
        else
            SaslStep.Write(step, xid, answer.Token, Encoding.UTF8.GetBytes(answer.Identity ?? ""));
        mailbox.PutUrgent(QueuedInput.Of(InputKind.ClientSasl, client).WithCopyOf(step.Written));
    }

    private SaslAnswer Evaluate(ClientSocket client, byte[] token)
    {
        try
        {
            return (client.Sasl ??= Begin(token)).Evaluate(token);
        }
        catch (Exception e)
        {
            // Catch everything, because .NET reports Kerberos library and configuration errors with several exception types.
            HostLog.SaslBroke(log, client.Remote, e.Message);
            return SaslAnswer.Failed("the server could not process its token");
        }
    }

    /// <summary>
    /// Starts a GSSAPI or DIGEST-MD5 exchange, depending on the client's first token. ZooKeeper's protocol does not name the SASL
    /// mechanism, but only DIGEST-MD5 begins with an empty token.
    /// </summary>
    private ISaslExchange Begin(byte[] token)
    {
        var accounts = Accounts.Current;
        return accounts.Kerberos is { } service && (token.Length > 0 || accounts.Passwords.Count == 0)
            ? new GssapiExchange(service)
            : new DigestMd5Exchange(accounts.Passwords, Convert.ToBase64String(RandomNumberGenerator.GetBytes(NonceBytes)));
    }
}
