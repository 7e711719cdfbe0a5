namespace Quorate.Simulation.Histories;

/// <summary>The outcome of an operation, as far as its client knows.</summary>
internal enum OperationOutcome : byte
{
    /// <summary>There is no outcome yet.</summary>
    Open,
    /// <summary>The client received a reply.</summary>
    Answered,
    /// <summary>
    /// The connection broke before a reply arrived. A write may take effect now, later or never. An operation that was never sent has no
    /// effect.
    /// </summary>
    Unknown,
}

/// <summary>An operation of a client, from its call until its outcome is known.</summary>
internal sealed class Operation
{
    internal Operation(int number, int client, Request request, TrueTime called) =>
        (Number, Client, Request, Called) = (number, client, request, called);

    /// <summary>The number of the operation, from 0, in the order of all calls.</summary>
    public int Number { get; }

    public int Client { get; }

    public Request Request { get; }

    /// <summary>When the client issued the operation.</summary>
    public TrueTime Called { get; }

    /// <summary>When the request was sent.</summary>
    public TrueTime Sent { get; internal set; } = TrueTime.Never;

    /// <summary>The session in which the request was sent.</summary>
    public SessionId Session { get; internal set; }

    /// <summary>The number of the client's connection, from 1, or 0 if the request was not sent.</summary>
    public int Connection { get; internal set; }

    /// <summary>The member at the other end of the connection.</summary>
    public ServerId Server { get; internal set; }

    /// <summary>
    /// Whether the client connected without requesting Quorate's protocol extensions, as an ordinary ZooKeeper client does.
    /// </summary>
    public bool IsOfPlainClient { get; internal set; }

    public OperationOutcome Outcome { get; internal set; }

    /// <summary>The reply, or null unless <see cref="Outcome"/> is <see cref="OperationOutcome.Answered"/>.</summary>
    public Answer? Answer { get; internal set; }

    /// <summary>When the outcome became known.</summary>
    public TrueTime Returned { get; internal set; } = TrueTime.Never;

    /// <summary>Whether the reply came from a server in read-only mode.</summary>
    public bool IsReadOnly { get; internal set; }

    /// <summary>
    /// Whether the member answered without involving the leader, because it was read-only or the client lacked required authentication.
    /// Such a reply has no log entry or quorum confirmation behind it, even for a write, sync or ping.
    /// </summary>
    public bool IsLocal => IsReadOnly || Answer?.Error == ErrorCode.SessionClosedRequireSaslAuth;

    public bool WasSent => Connection != 0;

    /// <inheritdoc/>
    public override string ToString() => $"operation {Number} of client {Client} ({Request}"
        + (WasSent ? $", session {Session}, connection {Connection} to member {Server})" : ", not sent)");
}
