using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Appends a running ZooKeeper server's transactions to the log, until that server stops (docs/design/takeover.md).</summary>
/// <remarks>The data directory need not be crash-safe during the import, because the host starts the import over after a crash.</remarks>
internal sealed class Takeover(
    ServerContext context, Applier applier, LogWriter logWriter, TermWriter termWriter, Checkpointer checkpointer)
{
    private readonly Raft _raft = context.Raft;
    private byte[] _waiting = [];
    private int _next;
    private bool _hasEnded;

    /// <summary>Creates the initial superblock for a member that will take over from a running ZooKeeper server.</summary>
    /// <remarks>
    /// The members cannot communicate while ZooKeeper holds their ports, and afterwards a majority must be able to start without the rest.
    /// So they cannot exchange disk ids as in a normal bootstrap: the cluster id is provisional, and each member knows only its own disk id
    /// (docs/design/takeover.md#identity-after-a-takeover).
    /// </remarks>
    public static SuperblockState StateOf(Settings settings, Term epoch, SeededRandom random)
    {
        var state = SuperblockState.ForNewDisk(random) with { Term = epoch, Format = settings.NewestFormat };
        var (voters, observers) = (new List<Member>(), new List<Member>());
        foreach (var line in settings.Ensemble)
            (line.IsObserver ? observers : voters).Add(new(line.Id, line.PeerAddress, line.ClientAddress, Member.AnyDiskId));
        var members = voters.Count == 0 ? Membership.Of(settings.Id, Member.AnyDiskId) : new(voters.ToArray(), observers.ToArray());
        return state with
        {
            Ensemble = members.Members.Count == 1 ? random.Next() : EnsembleId.ProvisionalOf(BootstrapAgreement.IdOf(members)),
            Membership = members.WithDiskId(settings.Id, state.DiskId).Encode(),
        };
    }

    /// <summary>Accepts the next length-prefixed transactions. All earlier ones must already be in the log.</summary>
    public void Add(ReadOnlySpan<byte> transactions)
    {
        Invariant.Holds(_next == _waiting.Length && !_hasEnded);
        _waiting = transactions.ToArray();
        _next = 0;
    }

    /// <summary>
    /// Records that ZooKeeper has stopped, and advances the term past ZooKeeper's accepted epoch, so that new zxids are higher than any
    /// that clients have seen.
    /// </summary>
    public void End(ReadOnlySpan<byte> acceptedEpoch)
    {
        _hasEnded = true;
        _raft.Reach(new Term(Math.Max(BinaryPrimitives.ReadUInt32LittleEndian(acceptedEpoch), _raft.Term.Value)).Next, context.Now);
    }

    /// <summary>
    /// Appends and applies as many transactions as fit. Finishes the import once ZooKeeper has stopped and everything is durable.
    /// </summary>
    public void Advance(Effects effects)
    {
        AppendWaiting(effects);
        applier.Apply(effects);
        termWriter.WriteIfChanged(effects);
        var isAllAppended = _hasEnded && _next == _waiting.Length;
        if (isAllAppended && IsFlushed && context.HardState is { IsIdle: true, State.Snapshot.Number: > 0 })
            _raft.EndImport(context.Now, effects);
    }

    private bool IsFlushed => context.Journal.FlushedIndex == _raft.Log.Last;

    private void AppendWaiting(Effects effects)
    {
        while (_next < _waiting.Length)
        {
            var transaction = new JuteReader(_waiting.AsSpan(_next)).NonNull();
            if (!TryAppend(transaction, effects))
                return;
            _next += sizeof(int) + transaction.Length;
        }
    }

    private bool TryAppend(ReadOnlySpan<byte> transaction, Effects effects)
    {
        var zxid = TxnHeader.Of(transaction).Zxid;
        if (zxid.Epoch > _raft.Log.LastTerm && !TryBeginEpoch(zxid.Epoch, effects))
            return false;
        Invariant.Holds(Chain.PositionOf(zxid).Index == _raft.Log.Last.Next);
        var command = new Command { Kind = CommandKind.Imported, Body = transaction };
        var body = _raft.BeginImport(zxid.Epoch, CommandCodec.Length(command));
        if (body.IsEmpty)
            return false;
        CommandCodec.Write(body, command, ReplicatedSettings.None);
        _raft.Log.Seal();
        return true;
    }

    /// <summary>
    /// Moves the log to the start of a new ZooKeeper epoch. Log indexes follow zxids during an import, so they jump here. The journal
    /// cannot contain gaps, so it is restarted, and a new snapshot preserves the earlier state.
    /// </summary>
    private bool TryBeginEpoch(Term epoch, Effects effects)
    {
        _raft.CommitImports();
        if (_raft.Applied < _raft.Log.Last || !IsFlushed)
            return false;
        var position = Chain.PositionOf(new(epoch, 0));
        checkpointer.Abandon(effects);
        checkpointer.Request();
        context.Machine.MoveTo(new(position.Index, epoch, default), new(epoch, 0));
        _raft.Reach(epoch, context.Now);
        _raft.Installed(position, default, _raft.Membership, context.Now);
        context.Journal.Restart(position);
        logWriter.ContinueAfter(position.Index);
        var state = context.HardState.State with { Snapshot = default, OlderSnapshots = [], FirstSegment = context.Journal.NextSegment };
        context.HardState.Write(HardStateChange.Start, state, effects);
        return true;
    }
}
