namespace Quorate.Hosts.Tcp;

/// <summary>The connection state for one peer: its addresses, and at most one link to it.</summary>
/// <remarks>
/// A member connects only if it has no link. So if a connection arrives while a link exists, either the peer has lost its end, or it is
/// another process. If it is the same process, the new connection replaces the old link. If it is another process, the old link is pinged.
/// If the old process answers neither the ping nor a probe of the member's address, it is gone, and its link is replaced. Otherwise two
/// members have the same id, and the new one is refused, so that a configuration error does not disturb the running member. But if only
/// the new one listens at the member's address, it is the member, and replaces the other. Two simultaneous connects can close each other;
/// then the higher id connects first.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "Only tasks wait for the semaphore, so it holds nothing to dispose of.")]
internal sealed class PeerSlot(ServerId id)
{
    private static readonly TimeSpan ReplaceTimeout = TimeSpan.FromMilliseconds(500);

    private readonly SemaphoreSlim _gate = new(1);
    private volatile PeerSocket? _link;
    private volatile PeerAddress[] _addresses = [];
    private volatile bool _isClosed;

    public ServerId Id { get; } = id;

    /// <summary>The peer's known addresses. If there are several, some may be out of date, so the dialer tries each in turn.</summary>
    public PeerAddress[] Addresses
    {
        get => _addresses;
        set => _addresses = value;
    }

    /// <summary>The peer's address on the current link; null if there is none.</summary>
    public string? LinkedAddress => _link is { Ended.IsCompleted: false } link ? link.RemoteAddress : null;

    /// <summary>The id of the peer's process on the current link; null if there is none.</summary>
    public ulong? LinkedProcess => _link is { Ended.IsCompleted: false } link ? link.ProcessId : null;

    /// <summary>Why the last attempt to connect failed; null if a link has been established since.</summary>
    public LinkFailure? Failure { get; set; }

    /// <summary>
    /// The source address and time of the last connection that had a trusted certificate, but was rejected because no member has this
    /// server id.
    /// </summary>
    public UnlistedCall? Unlisted { get; set; }

    /// <summary>
    /// The id of the peer process that last connected with a wrong secret; null if a link has been established since. Address probes do not
    /// verify secrets, so they use this to report the mismatch.
    /// </summary>
    public ulong? WithWrongSecret { get; set; }

    /// <summary>Whether the member's last answer to a probe came from a non-loopback address.</summary>
    public bool IsRemote { get; set; }

    /// <summary>The local address on which the linked member's last probe arrived.</summary>
    public IPAddress? ProbedAt { get; set; }

    /// <summary>The check for each address. The dictionary is replaced, never mutated.</summary>
    public Dictionary<PeerAddress, AddressCheck> Checks { get; set; } = [];

    /// <summary>Completes when there is no link.</summary>
    public Task LinkEnded => _link?.Ended ?? Task.CompletedTask;

    /// <summary>
    /// Establishes a new link, closing any existing one first. Fails if the existing link belongs to another process that should keep it.
    /// </summary>
    /// <param name="processId">The id of the peer's process.</param>
    /// <param name="connect">Creates the link; called if nothing prevents it.</param>
    /// <param name="isAtAddress">Finds out whether a process listens at the member's address.</param>
    /// <returns>The link, or the fault that prevents it.</returns>
    public async Task<(PeerSocket? Link, PeerFault Fault)> Link(
        ulong processId, Func<Task<PeerSocket>> connect, Func<ulong, Task<bool>>? isAtAddress = null)
    {
        await _gate.WaitAsync();
        try
        {
            if (_link is { Ended.IsCompleted: false } current)
            {
                if (await KeepsLink(current, processId, isAtAddress))
                    return (null, PeerFault.AlreadyLinked);
                current.Abort("a newer connection replaced it");
                await current.Ended;
            }
            var link = await connect();
            _link = link;
            Failure = null;
            WithWrongSecret = null;
            if (_isClosed)
                link.Abort();
            return (link, PeerFault.None);
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Closes the link immediately. Later links are closed as well.</summary>
    public void Close()
    {
        _isClosed = true;
        _link?.Abort();
    }

    /// <summary>Returns true to keep the current link and reject the new connection, or false to replace the link.</summary>
    private static async Task<bool> KeepsLink(PeerSocket current, ulong newProcess, Func<ulong, Task<bool>>? isAtAddress)
    {
        if (current.ProcessId == newProcess)
            return false;
        if (!await current.Answers(ReplaceTimeout))
            return isAtAddress is not null && await AnswersProbe(current, isAtAddress);
        var isNewProcessTheMember = isAtAddress is not null && await isAtAddress(newProcess);
        return !isNewProcessTheMember;
    }

    /// <summary>
    /// Returns whether the linked process, which has missed a ping, still answers a probe at its address. A missed ping does not prove that
    /// it is dead: a ping needs both kernel threads, which may be busy with a long batch, whereas a probe needs neither.
    /// </summary>
    private static async Task<bool> AnswersProbe(PeerSocket link, Func<ulong, Task<bool>> isAtAddress)
    {
        if (link.Ended.IsCompleted)
            return false;
        var probe = isAtAddress(link.ProcessId);
        return await Task.WhenAny(link.Ended, probe) == probe && await probe;
    }
}
