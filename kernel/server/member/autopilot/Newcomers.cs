using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Tracks the servers that the autopilot might admit: whether each is reachable at its configured address, and how long it has been running
/// with the same empty disk.
/// </summary>
internal sealed class Newcomers(Settings settings, InputClock clock, Bootstrap bootstrap)
{
    /// <summary>
    /// A server with an empty disk sends a hello once per election timeout. After this many timeouts without a frame from it, its stability
    /// period starts over.
    /// </summary>
    private const int SilentElectionTimeouts = 4;

    /// <summary>
    /// An uninterrupted period during which a peer's frames all named the same empty disk. The default value means that the peer is in no
    /// such period.
    /// </summary>
    private readonly record struct EmptyPeriod(ulong DiskId, Instant First, Instant Last);

    private readonly EmptyPeriod[] _periods = new EmptyPeriod[byte.MaxValue + 1];
    private readonly bool[] _isAtAddress = new bool[byte.MaxValue + 1];

    /// <summary>Records which connected servers the host has also reached at their configured addresses.</summary>
    public void Reached(ReadOnlySpan<byte> ids)
    {
        Array.Clear(_isAtAddress);
        foreach (var id in ids)
            _isAtAddress[id] = true;
    }

    /// <summary>
    /// Resets a peer's address check and stability period, since the next connection with this id may come from another machine.
    /// </summary>
    public void LinkChanged(ServerId id)
    {
        _isAtAddress[id.Value] = false;
        Restart(id);
    }

    /// <summary>Restarts the period for which a server must run with the same empty disk before the autopilot accepts that disk.</summary>
    public void Restart(ServerId id) => _periods[id.Value] = default;

    /// <summary>Updates, on each received frame, how long the sender has been running with the same empty disk.</summary>
    public void Heard(ServerId from, in PeerIdentity sender)
    {
        ref var period = ref _periods[from.Value];
        var now = clock.Now.Instant;
        if (sender.Ensemble != 0 || !IsAtAddress(from))
            period = default;
        else if (sender.DiskId == period.DiskId && IsRecent(period))
            period = period with { Last = now };
        else
            period = new(sender.DiskId, First: now, Last: now);
    }

    public bool IsAtAddress(ServerId id) => _isAtAddress[id.Value];

    /// <summary>Returns whether the given server is empty, and is not the one that is registered for the member.</summary>
    public bool HasNewDisk(Member member, in PeerIdentity server) =>
        server.Ensemble == 0 && member.HasOtherDisk(server) && !bootstrap.HasInitialState(member.Id);

    /// <summary>
    /// Returns whether the server at the given member's address has been running with a new, empty disk for at least
    /// <c>NewDiskStableTime</c>.
    /// </summary>
    public bool HasStableNewDisk(Member member)
    {
        var period = _periods[member.Id.Value];
        var isNewDisk = HasNewDisk(member, new(Ensemble: 0, period.DiskId));
        return isNewDisk && IsRecent(period) && period.Last - period.First >= settings.NewDiskStableTime;
    }

    private bool IsRecent(EmptyPeriod period) =>
        clock.Now.Instant - period.Last <= SilentElectionTimeouts * settings.ElectionTimeout;
}
