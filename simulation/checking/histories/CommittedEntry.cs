namespace Quorate.Simulation.Checking;

/// <summary>A decoded log entry, with the client's request and the result of applying it.</summary>
internal sealed class CommittedEntry
{
    public required LogIndex Index { get; init; }
    public required Term Term { get; init; }
    public WallTime Time { get; init; }
    public required CommandKind Kind { get; init; }
    public ServerId Origin { get; init; }
    public ReplicatedSettings Rules { get; init; }
    public SessionId Session { get; init; }
    public uint Attachment { get; set; }
    public ulong Sequence { get; init; }
    public IReadOnlyList<ProvenIdentity> ProvenIdentities { get; init; } = AccessRules.NoIdentities;

    /// <summary>The client's request, or null if the entry has none.</summary>
    public Request? Request { get; init; }

    /// <summary>The path of the container or TTL znode that a <c>DeleteUnused</c> entry deletes.</summary>
    public string Path { get; init; } = "";

    /// <summary>The czxid of the znode that a <see cref="CommandKind.DeleteUnused"/> entry deletes.</summary>
    public Zxid? Czxid { get; init; }

    /// <summary>The replicated limits that a <see cref="CommandKind.Limits"/> entry sets.</summary>
    public ReplicatedLimits Limits { get; init; }

    /// <summary>The negotiated session timeout, if the entry creates or attaches a session.</summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>
    /// The result of applying the entry, or null if it was skipped because its sequence number was not the next one expected.
    /// </summary>
    public ErrorCode? Answer { get; init; }

    /// <summary>The state machine's zxid after applying this entry.</summary>
    public required Zxid Zxid { get; init; }

    /// <summary>
    /// The reply that the model expects, or null if it expects none in particular. It is set when the entry is added to the committed
    /// history.
    /// </summary>
    public Answer? Expected { get; set; }

    /// <summary>Whether the entry is a client request that was executed, even if it returned an error such as NoNode.</summary>
    public bool TookEffect => Request is not null && Answer is not (null or ErrorCode.SessionExpired or ErrorCode.SessionMoved);

    /// <summary>Decodes an entry reported by a member.</summary>
    /// <param name="applied">The entry.</param>
    /// <param name="proofs">The client's authenticated identities in the entry, decoded by <see cref="IdentitiesOf"/>.</param>
    public static CommittedEntry Of(in AppliedEntry applied, IReadOnlyList<ProvenIdentity> proofs)
    {
        var command = applied.Command;
        var isSession = command.Kind is CommandKind.CreateSession or CommandKind.Attach;
        return new()
        {
            Index = applied.Index,
            Term = applied.Term,
            Time = applied.Time,
            Kind = command.Kind,
            Origin = command.Origin,
            Rules = command.ReplicatedSettings,
            Session = command.Kind == CommandKind.CreateSession ? new(applied.Zxid.Value) : command.Session,
            Attachment = command.Attachment,
            Sequence = command.Sequence,
            ProvenIdentities = proofs,
            Request = command.Kind switch
            {
                CommandKind.Write => RequestReader.Read(command.Op, command.Body),
                CommandKind.CloseSession => new Request.Plain(OpCode.CloseSession),
                _ => null,
            },
            Path = command.Kind switch
            {
                CommandKind.DeleteUnused => RequestReader.Text(UnusedZnode.Read(command.Body).Path),
                _ => "",
            },
            Czxid = command.Kind == CommandKind.DeleteUnused ? UnusedZnode.Read(command.Body).Czxid : null,
            Limits = command.Kind == CommandKind.Limits ? ReplicatedLimits.Read(command.Body) : default,
            Timeout = isSession ? TimeSpan.FromMilliseconds(SessionCommand.Read(command.Body).TimeoutMilliseconds) : default,
            Answer = applied.Answer,
            Zxid = applied.Zxid,
        };
    }

    /// <inheritdoc/>
    public override string ToString() => $"entry {Index} ({Request?.ToString() ?? Kind.ToString()}, session {Session}, zxid {Zxid})";

    /// <summary>Decodes the authenticated identities of the client.</summary>
    public static List<ProvenIdentity> IdentitiesOf(ReadOnlySpan<byte> identities)
    {
        var proofs = new List<ProvenIdentity>();
        foreach (var identity in new Identities(identities))
            proofs.Add(new(RequestReader.Text(identity.Scheme), RequestReader.Text(identity.Id)));
        return proofs;
    }
}
