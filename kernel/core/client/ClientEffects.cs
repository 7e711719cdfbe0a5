namespace Quorate.Kernel.Clients;

/// <summary>The kinds of effects of a client session: actions for the host, and reports to the caller.</summary>
internal enum ClientEffectKind : byte
{
    /// <summary>Open connection <see cref="ClientEffect.Subject"/> to the server <see cref="ClientEffect.Server"/>.</summary>
    Connect,
    /// <summary>Send whole frames on a connection, with their length prefixes.</summary>
    Send,
    /// <summary>Close a connection after everything sent has been written. No further input from it is expected.</summary>
    Close,
    /// <summary>Request <see cref="ClientEffect.Subject"/> is complete; the bytes are the body of the reply.</summary>
    Completed,
    /// <summary>A watch was triggered; the bytes are the path.</summary>
    Event,
    /// <summary>The state of the session changed.</summary>
    State,
}

/// <summary>An effect of a client session. The kind determines which properties are set.</summary>
internal readonly record struct ClientEffect
{
    public required ClientEffectKind Kind { get; init; }
    /// <summary>The connection number for Connect, Send and Close, or the caller's request number for Completed.</summary>
    public ulong Subject { get; init; }
    /// <summary>Where this effect's payload (frames, a reply body or a path) is stored in the arena of <c>ClientEffects</c>.</summary>
    public Slice Bytes { get; init; }
    /// <summary>The index of the server to connect to, in the host's server list.</summary>
    public int Server { get; init; }
    /// <summary>The operation of the completed request.</summary>
    public OpCode Op { get; init; }
    public RequestOutcome Outcome { get; init; }
    /// <summary>The server's error code, or the reason for a missing reply.</summary>
    public ErrorCode Error { get; init; }
    /// <summary>The zxid in the header of the reply or event; −1 for a missed event that the server delivers after a reconnect.</summary>
    public Zxid Zxid { get; init; }
    /// <summary>The change at the watched path.</summary>
    public WatchEvent Event { get; init; }
    /// <summary>
    /// The kinds of watches that the event triggered. The one-shot watches among them have been removed. A triggered recursive watch may be
    /// on the event's path or on any of its ancestors.
    /// </summary>
    public ClientWatchKinds Watches { get; init; }
    public SessionState State { get; init; }
}

/// <summary>The effects of a client session, in order, and the arena that holds their bytes.</summary>
internal sealed class ClientEffects
{
    private ClientEffect[] _effects = new ClientEffect[16];

    public int Count { get; private set; }

    public ref readonly ClientEffect this[int position] => ref _effects[position];

    /// <summary>The bytes of an effect, valid until the next step.</summary>
    public ReadOnlySpan<byte> Bytes(in ClientEffect effect) => Arena[effect.Bytes];

    /// <summary>Removes all effects after they have been performed.</summary>
    public void Clear()
    {
        Count = 0;
        Arena.Clear();
    }

    internal Arena Arena { get; } = new(4 << 10, 4 << 20);

    internal JuteWriter Writer => new(Arena);

    internal void Connect(ulong link, int server) => Add(new() { Kind = ClientEffectKind.Connect, Subject = link, Server = server });

    /// <summary>Sends the complete frames written to the arena from offset <paramref name="start"/>, if any.</summary>
    internal void Send(ulong link, int start)
    {
        var bytes = new Slice(start, Arena.Length - start);
        if (bytes.Length == 0)
            return;
        if (Count > 0)
        {
            ref var last = ref _effects[Count - 1];
            if (last.Kind == ClientEffectKind.Send && last.Subject == link && last.Bytes.Offset + last.Bytes.Length == start)
            {
                last = last with { Bytes = new(last.Bytes.Offset, last.Bytes.Length + bytes.Length) };
                return;
            }
        }
        Add(new() { Kind = ClientEffectKind.Send, Subject = link, Bytes = bytes });
    }

    internal void Close(ulong link) => Add(new() { Kind = ClientEffectKind.Close, Subject = link });

    internal void Complete(
        ulong ticket, OpCode op, RequestOutcome outcome, ErrorCode error, Zxid zxid = default, ReadOnlySpan<byte> body = default) =>
        Add(new()
        {
            Kind = ClientEffectKind.Completed,
            Subject = ticket,
            Op = op,
            Outcome = outcome,
            Error = error,
            Zxid = zxid,
            Bytes = Arena.Append(body),
        });

    internal void NotifyEvent(WatchEvent what, ReadOnlySpan<byte> path, Zxid zxid, ClientWatchKinds watches) => Add(new()
    {
        Kind = ClientEffectKind.Event,
        Event = what,
        Watches = watches,
        Zxid = zxid,
        Bytes = Arena.Append(path),
    });

    internal void SetState(SessionState state) => Add(new() { Kind = ClientEffectKind.State, State = state });

    private void Add(in ClientEffect effect)
    {
        if (Count == _effects.Length)
            Array.Resize(ref _effects, Count * 2);
        _effects[Count++] = effect;
    }
}
