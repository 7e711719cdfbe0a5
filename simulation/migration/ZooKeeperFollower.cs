using Quorate.Kernel.Importing;

namespace Quorate.Simulation;

/// <summary>
/// Simulates <c>quorate import --follow</c> on a member's machine: it imports at each start, forwards ZooKeeper's new transactions, and
/// tells the server to take over once ZooKeeper has stopped (kernel/docs/design/takeover.md).
/// </summary>
internal sealed class ZooKeeperFollower(MemberComputer member, ZooKeeperEnsemble ensemble, ZooKeeperServer source) : IEventTarget
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    private RandomStream _seeds = new(member.World.Seed, $"import {member.Id}");
    private ZooKeeperTail _tail = null!;

    /// <summary>The number of active faults that delay the operator's takeover command.</summary>
    public int Delays { get; set; }

    private World World => member.World;

    /// <summary>
    /// Erases the member's disk and fills it with a fresh import of ZooKeeper's files. Called just before the member's process starts.
    /// </summary>
    public void Import()
    {
        var import = source.FilesAt(ensemble.LoggedBy(World.Now)).Import(member.Limits, Raft.UncommittedImports);
        if (import.Refusal is { } refusal)
            throw new InvalidOperationException($"Member {member.Id} refuses the intact files of its ZooKeeper: {refusal}");
        member.Disk.Wipe();
        member.Disk.PerformAtOnce(effects => _tail = import.BeginFollowing(_seeds.Next(), member.Settings, effects), import.Completed);
        World.Events.Add(World.Now + LookInterval, this, 0, member.ProcessNumber + 1);
    }

    /// <inheritdoc/>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (member.Server is not { } server || member.ProcessNumber != subject)
            return;
        var isReady = server.State != ServerState.Recovering && server.LogEnd == Chain.PositionOf(_tail.Last).Index;
        if (isReady && member.PausedUntil <= World.Now && Look())
            return;
        World.Events.Add(World.Now + LookInterval, this, 0, subject);
    }

    /// <summary>
    /// Polls ZooKeeper's transaction logs once, and forwards new transactions to the server. Returns true if the server was told to take
    /// over.
    /// </summary>
    private bool Look()
    {
        var takesOver = Delays == 0 && ensemble.HasEnded(World.Now);
        source.FilesAt(ensemble.LoggedBy(World.Now)).ReadRound(_tail, hasEnded: takesOver);
        if ((_tail.Error?.ToString() ?? _tail.Interruption) is { } problem)
            World.Checkers.Report(nameof(TakeoverRule), $"Member {member.Id} cannot follow the intact logs of its ZooKeeper: {problem}");
        if (!_tail.Found.IsEmpty)
        {
            member.Request(OperatorRequest.Import, _tail.Found);
            return false;
        }
        if (!takesOver || !_tail.IsAtEnd)
            return false;
        Span<byte> epoch = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(epoch, source.AcceptedEpoch);
        member.Request(OperatorRequest.TakeOver, epoch);
        return true;
    }
}
