using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>What the autopilot knows of the servers that it may accept: whether they are at their addresses, empty, and stable.</summary>
internal sealed class Newcomers(Settings settings, InputClock clock, Bootstrap bootstrap)
{
    /// <summary>An empty server sends a hello in each election timeout. It is not stable if this many timeouts pass in silence.</summary>
    private const int SilentElectionTimeouts = 4;

    /// <summary>A time in which all frames on a link came from one empty disk; the default if the last frame did not.</summary>
    private readonly record struct EmptyPeriod(ulong DiskId, Instant First, Instant Last);

    private readonly EmptyPeriod[] _periods = new EmptyPeriod[byte.MaxValue + 1];
    private readonly bool[] _isAtAddress = new bool[byte.MaxValue + 1];

    /// <summary>Takes the ids of the linked servers that the host has reached at their addresses.</summary>
    public void Reached(ReadOnlySpan<byte> ids)
    {
        Array.Clear(_isAtAddress);
        foreach (var id in ids)
            _isAtAddress[id] = true;
    }

    /// <summary>Forgets a server. The next link may lead to another one.</summary>
    public void LinkChanged(ServerId id)
    {
        _isAtAddress[id.Value] = false;
        Restart(id);
    }

    /// <summary>Lets the time for which a server must be stable begin again.</summary>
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
