namespace Quorate.Kernel.Clients;

/// <summary>The settings and limits of a client session. They do not change while it exists.</summary>
internal sealed record ClientSettings
{
    /// <summary>The number of servers. The client numbers them from 0; the host knows their addresses.</summary>
    public int Servers { get; init; } = 1;

    /// <summary>Whether the host knows a server's address. False while the first DNS lookup of its name is pending.</summary>
    public Predicate<int> HasAddress { get; init; } = static _ => true;

    /// <summary>The requested session timeout. The server may grant another.</summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The assumed maximum clock drift, in parts per million. If a clock drifts more, the session may expire before the client reaches its
    /// fence.
    /// </summary>
    public int ClockDrift { get; init; } = 1000;

    /// <summary>How long after <see cref="ClientInput.CalledAt"/> a request times out.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>A safety margin that is subtracted from the fence, for a host whose timers can fire late.</summary>
    public TimeSpan FenceLead { get; init; }

    /// <summary>
    /// Whether a member without a leader may serve the session. Such a session can only read, and may see arbitrarily stale data.
    /// </summary>
    public bool AcceptsReadOnly { get; init; }

    /// <summary>The maximum number of outstanding requests. Further requests are rejected.</summary>
    public int MaxOutstandingRequests { get; init; } = 10_000;

    /// <summary>The maximum total size of the requests waiting for a connection. Further requests are rejected.</summary>
    public int WaitingBytesMax { get; init; } = 8 << 20;

    /// <summary>The maximum number of watched paths. A request that would exceed it is rejected.</summary>
    public int WatchesMax { get; init; } = 100_000;

    /// <summary>The maximum number of credentials kept for reconnects. Further credentials are rejected.</summary>
    public int CredentialsMax { get; init; } = 64;

    /// <summary>
    /// The largest frame that servers accept (jute.maxbuffer). The client refuses larger requests, because a server would close the
    /// connection.
    /// </summary>
    public int FrameBytes { get; init; } = 1_048_575;

    /// <summary>
    /// The maximum size of a setWatches2 frame in bytes. Watches that do not fit are split over several frames, so that a client with many
    /// watches does not exceed the server's frame limit when it reconnects.
    /// </summary>
    public int SetWatchesBytes { get; init; } = 128 << 10;

    /// <summary>Checks that the settings are valid and consistent.</summary>
    /// <exception cref="ArgumentException">A setting is invalid. The message names it.</exception>
    public ClientSettings Validated()
    {
        Demand(Servers >= 1, "Servers must be at least 1");
        Demand(SessionTimeout > TimeSpan.Zero && SessionTimeout.TotalMilliseconds <= int.MaxValue,
            "SessionTimeout must fit in 31 bits of milliseconds");
        Demand(ClockDrift is >= 0 and < 1_000_000, "ClockDrift must be below a million");
        Demand(MaxOutstandingRequests is >= 1 and <= 1 << 30, "MaxOutstandingRequests must be 1 to 1,073,741,824");
        Demand(WaitingBytesMax >= 0 && WatchesMax >= 0 && CredentialsMax >= 0, "bounds must not be negative");
        Demand(FrameBytes >= 1024 && SetWatchesBytes >= 64 && SetWatchesBytes <= FrameBytes,
            "SetWatchesBytes must be 64 to FrameBytes, FrameBytes at least 1024");
        return this;
    }

    private static void Demand(bool holds, string rule)
    {
        if (!holds)
            throw new ArgumentException("ClientSettings: " + rule + ".");
    }
}
