namespace Quorate.Simulation.Drawing;

/// <summary>A change of a member's role, term or leader.</summary>
/// <param name="Node">The node of the member in the network.</param>
/// <param name="At">The time of the change.</param>
/// <param name="Role">The new role, or null while the member recovers or is down.</param>
/// <param name="IsUp">Whether a server runs on the member.</param>
/// <param name="Term">The term.</param>
/// <param name="Leader">The leader, as far as the member knows.</param>
internal sealed record RoleChange(int Node, TrueTime At, Role? Role, bool IsUp, Term Term, ServerId Leader);

/// <summary>A range of entries that a member committed at the same instant, with descriptions of the first few.</summary>
internal sealed record RecordedCommit(int Node, TrueTime At, LogIndex First)
{
    public const int TextsMax = 8;

    public LogIndex Last { get; set; } = First;

    /// <summary>Descriptions of the first entries, added when they are applied.</summary>
    public List<string> Texts { get; } = [];
}

/// <summary>A write or flush on a member's disk.</summary>
internal sealed record RecordedDiskRequest(int Node, TrueTime Begun, EffectKind Kind, DiskPlace Place, DiskTicket Ticket)
{
    /// <summary>When the request completed, or when its server stopped if that came first.</summary>
    public TrueTime Ended { get; set; } = TrueTime.Never;

    /// <summary>The result, or null if the request is still pending or the server stopped before it completed.</summary>
    public DiskOutcome? Outcome { get; set; }
}

/// <summary>
/// A fault as drawn in the diagram, with symbolic targets such as "leader" resolved to nodes. <c>Kind</c> and <c>Text</c> use the scenario
/// file's syntax.
/// </summary>
internal sealed record FaultSpan(
    TrueTime Begun, string Kind, string Text, IReadOnlyList<int> Targets, IReadOnlyList<(int From, int To)> Directions)
{
    /// <summary>When the fault ended, or <see cref="TrueTime.Never"/> while it lasts.</summary>
    public TrueTime Ended { get; set; } = TrueTime.Never;
}

/// <summary>The time during which a client held a lock or led.</summary>
internal sealed record LockSpan(int Node, TrueTime Begun, HeldLock Lock)
{
    /// <summary>When the holder released the lock or learnt that it was lost, or <see cref="TrueTime.Never"/>.</summary>
    public TrueTime Ended { get; set; } = TrueTime.Never;

    /// <summary>Why the lease ended, or null if it has not ended or the holder's process has exited.</summary>
    public LeaseEndReason? Reason { get; set; }

    /// <summary>The holder's fence (the deadline for relying on its session) at the moment the lease ended.</summary>
    public TrueTime Fence { get; set; } = TrueTime.Never;
}

/// <summary>A log message of a member.</summary>
internal sealed record MemberNote(int Node, TrueTime At, LogSeverity Level, string Text);
