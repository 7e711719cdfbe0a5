using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonNumberHandling;

namespace Quorate.Simulation.Live;

/// <summary>
/// The state of a simulation at one instant, for display. Times are in milliseconds. A node is an index into <c>Machines</c>.
/// </summary>
/// <param name="Time">The true time since the start.</param>
/// <param name="Machines">The members, then the clients.</param>
/// <param name="Znodes">The committed tree without the root and /zookeeper: parents first, siblings in the order of their creation.</param>
/// <param name="Sessions">The open sessions, oldest first.</param>
/// <param name="Messages">The messages sent within <see cref="MessageWindow"/>.</param>
/// <param name="Ledgers">The resources on which clients have acted.</param>
/// <param name="Violation">What a checker has found, or null.</param>
internal sealed record WorldSnapshot(
    int Time, MachineView[] Machines, ZnodeView[] Znodes, SessionView[] Sessions, MessageView[] Messages, LedgerView[] Ledgers,
    string? Violation)
{
    /// <summary>A snapshot includes the messages that were sent within this period before it.</summary>
    public static readonly TimeSpan MessageWindow = TimeSpan.FromMilliseconds(100);
}

/// <summary>
/// The displayed state of one machine and its process. See <see cref="ActorStatus"/> for the properties that are not documented here.
/// </summary>
/// <param name="Node">The node.</param>
/// <param name="Kind"><see cref="Member"/>, or the workload of a client.</param>
/// <param name="Activity">What the process is doing.</param>
/// <param name="CutFrom">The nodes from which the computer is cut off in at least one direction.</param>
internal sealed record MachineView(int Node, string Kind, Activity Activity, int[] CutFrom)
{
    /// <summary>The <c>Kind</c> of a cluster member.</summary>
    public const string Member = "member";

    /// <summary>For a client, the node of the member that it is connected or connecting to.</summary>
    public int? Server { get; init; }

    /// <summary>
    /// Whether the witness (a helper process on the client's machine) is currently closing the session of the killed client.
    /// </summary>
    public bool IsWitnessClosing { get; init; }

    /// <summary>The number of log entries that a member has applied.</summary>
    public int? Applied { get; init; }

    public bool IsDiskFull { get; init; }

    public int? Place { get; init; }

    public int? Lease { get; init; }

    public long? Token { get; init; }

    public int? Confirmed { get; init; }

    /// <summary>For a service discovery client, the nodes of the service instances that it knows.</summary>
    public int[]? Instances { get; init; }

    /// <summary>For a service discovery client, the nodes of the instances that it temporarily avoids after failed calls.</summary>
    public int[]? Ejected { get; init; }

    /// <summary>For a service discovery client, its most recent service calls, oldest first.</summary>
    public CallView[]? Calls { get; init; }
}

/// <summary>A call to the service instance on a node.</summary>
internal sealed record CallView(int At, int Node, bool IsAnswered);

/// <summary>A znode, with the session that owns it if it is ephemeral.</summary>
internal sealed record ZnodeView(string Path, int Version, [property: JsonNumberHandling(WriteAsString)] long? Session);

/// <summary>An open session. <c>Remaining</c> is the time until the leader would expire it, or null if there is no leader.</summary>
internal sealed record SessionView([property: JsonNumberHandling(WriteAsString)] long Id, int Node, int Timeout, int? Remaining);

/// <summary>The purpose of a message.</summary>
internal enum MessageKind { Heartbeat, Data, Notification, Vote }

/// <summary>A message between two nodes. <c>Arrives</c> is null if the message is lost or is blocked by a partition.</summary>
internal sealed record MessageView(int From, int To, MessageKind Kind, int Sent, int? Arrives);

/// <summary>
/// A <see cref="Ledger"/>'s totals and newest entries, oldest first. The latest duplicate or rejected entry is always included.
/// </summary>
internal sealed record LedgerView(string Name, int Duplicates, int Refusals, LedgerEntry[] Entries);

/// <summary>Whether a lock-protected resource accepted a work item, accepted it a second time, or rejected it.</summary>
internal enum EntryResult { Accepted, Duplicate, Refused }

/// <summary>A numbered work item that a lock holder has sent to a protected resource.</summary>
internal sealed record LedgerEntry(
    int At, int Node, int Item, [property: JsonNumberHandling(WriteAsString)] long Token, EntryResult Result);
