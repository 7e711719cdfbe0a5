namespace Quorate.Kernel.Discovery;

/// <summary>A service instance's entry in the registry.</summary>
/// <param name="Id">The name of its znode.</param>
/// <param name="Created">The zxid that created the znode; zero if unknown.</param>
/// <param name="Addresses">Host and port of each endpoint.</param>
/// <param name="Status">Its status.</param>
/// <param name="Weight">
/// Its relative share of the calls. An instance with weight 0 is called only if no ready instance has a positive weight.
/// </param>
/// <param name="Zone">Its zone, or null.</param>
/// <param name="Value">The host's data for calling the instance.</param>
internal sealed record Listing<T>(string Id, Zxid Created, string[] Addresses, ServiceStatus Status, int Weight, string? Zone, T Value);

/// <summary>Whether the registry still lists an instance.</summary>
internal enum Presence : byte
{
    Listed,
    /// <summary>
    /// The instance has disappeared from the registry without draining, and gets no calls. If many instances vanish together, the registry
    /// may be at fault, so they become <c>Suspect</c> and can be called again.
    /// </summary>
    Vanished,
    /// <summary>The instance is no longer listed, but may still be running, because the registry may be at fault.</summary>
    Suspect,
}

/// <summary>What a caller knows about an instance: from the registry, and from its own calls.</summary>
internal sealed class Callee<T>(Listing<T> listing)
{
    public Listing<T> Listing { get; set; } = listing;

    /// <summary>The weight, but at least 1, so that instances with weight 0 share calls equally when used as a fallback.</summary>
    public int Share => Math.Max(1, Listing.Weight);

    public Presence Presence { get; set; }

    public Instant VanishedAt { get; set; }

    /// <summary>
    /// Whether the instance has answered a call, or was listed by a server that had a leader. An unconfirmed instance is known only from
    /// the disk cache or a read-only member, and may have shut down long ago.
    /// </summary>
    public bool IsConfirmed { get; set; }

    /// <summary>The number of calls that have begun and not ended.</summary>
    public int Outstanding { get; set; }

    public int Failures { get; set; }

    /// <summary>How many times the instance has been ejected in close succession. The ejection time is multiplied by this count.</summary>
    public int Ejections { get; set; }

    public bool IsEjected { get; set; }

    /// <summary>When an ejected instance is tried again.</summary>
    public Instant TrialAt { get; set; }

    /// <summary>The sequence number of the latest call to this instance.</summary>
    public long LastCall { get; set; }

    /// <summary>The sequence number and completion time of the most recent successful call to this instance.</summary>
    public (long Call, Instant At) LastSuccess { get; set; }

    /// <summary>
    /// The outcomes of calls up to this sequence number are ignored, because those calls started before the instance was last ejected or
    /// restored.
    /// </summary>
    public long IgnoredThrough { get; set; }

    /// <summary>Resets the failure count, and returns the instance to load balancing if it was ejected.</summary>
    public void Restore()
    {
        if (IsEjected)
            IgnoredThrough = LastCall;
        Failures = 0;
        IsEjected = false;
    }
}
