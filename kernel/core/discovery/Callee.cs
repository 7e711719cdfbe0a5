namespace Quorate.Kernel.Discovery;

/// <summary>An instance as the registry lists it.</summary>
/// <param name="Id">The name of its znode.</param>
/// <param name="Created">The zxid that created the znode; zero if unknown.</param>
/// <param name="Addresses">Host and port of each endpoint.</param>
/// <param name="Status">Its status.</param>
/// <param name="Weight">Its share of the calls. With 0, it is called only if no ready instance has a weight.</param>
/// <param name="Zone">Its zone, or null.</param>
/// <param name="Value">The host's data for calling the instance.</param>
internal sealed record Listing<T>(string Id, Zxid Created, string[] Addresses, ServiceStatus Status, int Weight, string? Zone, T Value);

/// <summary>Whether the registry still lists an instance.</summary>
internal enum Presence : byte
{
    Listed,
    /// <summary>
    /// The instance has disappeared from the registry without draining, and gets no calls. It becomes a suspect if enough other instances
    /// vanish too.
    /// </summary>
    Vanished,
    /// <summary>The instance is no longer listed, but may still be running, because the registry may be at fault.</summary>
    Suspect,
}

/// <summary>What a caller knows about an instance: from the registry, and from its own calls.</summary>
internal sealed class Callee<T>(Listing<T> listing)
{
    public Listing<T> Listing { get; set; } = listing;

    public Presence Presence { get; set; }

    public Instant VanishedAt { get; set; }

    /// <summary>
    /// Whether a server with a leader has listed the instance, or the instance has answered. If not, it may be long gone.
    /// </summary>
    public bool IsConfirmed { get; set; }

    /// <summary>The number of calls that have begun and not ended.</summary>
    public int Outstanding { get; set; }

    public int Failures { get; set; }

    /// <summary>The number of ejections that have followed each other closely.</summary>
    public int Ejections { get; set; }

    public bool IsEjected { get; set; }

    /// <summary>When an ejected instance is tried again.</summary>
    public Instant TrialAt { get; set; }

    /// <summary>The number of the latest call to this instance.</summary>
    public long LastCall { get; set; }

    /// <summary>The number of the call that succeeded last, and when it did.</summary>
    public (long Call, Instant At) LastSuccess { get; set; }

    /// <summary>
    /// The number of the newest call whose outcome is ignored, because it began before the last ejection or before the end of that
    /// ejection.
    /// </summary>
    public long IgnoredThrough { get; set; }

    /// <summary>Forgets the failures, and ends an ejection.</summary>
    public void Restore()
    {
        if (IsEjected)
            IgnoredThrough = LastCall;
        Failures = 0;
        IsEjected = false;
    }
}
