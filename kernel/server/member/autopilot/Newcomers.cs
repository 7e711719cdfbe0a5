using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Tracks whether the servers that the autopilot may accept are reachable at their addresses, empty, and stable.</summary>
internal sealed class Newcomers(Settings settings, InputClock clock, Bootstrap bootstrap)
{
    /// <summary>An empty server sends a hello in each election timeout. It is not stable if this many timeouts pass in silence.</summary>
    private const int SilentElectionTimeouts = 4;

    /// <summary>A time in which all frames on a link came from one empty disk; the default if the last frame did not.</summary>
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

    /// <summary>Forgets a server, since the next connection with its id may come from a different one.</summary>
    public void LinkChanged(ServerId id)
    {
        _isAtAddress[id.Value] = false;
        Restart(id);
    }

    /// <summary>Restarts a server's stability period.</summary>
    public void Restart(ServerId id) => _periods[id.Value] = default;

    /// <summary>Records the sender of a frame.</summary>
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

    /// <summary>Returns whether a server with another, empty disk has run at the address of a member for long enough.</summary>
    public bool HasStableNewDisk(Member member)
    {
        var period = _periods[member.Id.Value];
        var isNewDisk = period.DiskId != 0 && period.DiskId != member.DiskId && !bootstrap.HasInitialState(member.Id);
        return isNewDisk && IsRecent(period) && period.Last - period.First >= settings.NewDiskStableTime;
    }

    private bool IsRecent(EmptyPeriod period) =>
        clock.Now.Instant - period.Last <= SilentElectionTimeouts * settings.ElectionTimeout;
}
