using Quorate.Simulation.Live;

namespace Quorate.Simulation.Stories;

/// <summary>Decides which moves the player can make, and translates them into the start or end of faults.</summary>
internal sealed class MoveRules(LiveWorld world, Scenario scenario)
{
    /// <summary>
    /// How long the Pause move lasts. It exceeds the session timeouts in the stories, so a paused client's session expires.
    /// </summary>
    public static readonly TimeSpan PauseTime = TimeSpan.FromSeconds(8);

    private const int SlowDrift = -600_000;

    public int NodeCount => scenario.Servers + scenario.Clients.Count;

    /// <summary>The nodes that a Split move has cut off from the rest, or an empty array if no split is active.</summary>
    public int[] SplitOff => world.ActiveFaults.FirstOrDefault(static fault => fault.Targets.Count > 1) is { } split
        ? [.. Enumerable.Range(0, NodeCount).Where(node => split.Targets.Contains(TargetOf(node)))]
        : [];

    /// <summary>Returns the moves that the player can currently make on the given node.</summary>
    public MoveKind[] MovesOf(int node)
    {
        var faults = world.ActiveFaults.Where(fault => IsOf(fault, node)).Select(static fault => fault.Kind).ToList();
        List<MoveKind> moves = faults.Contains(FaultKind.Kill) ? [MoveKind.Start]
            : faults.Contains(FaultKind.Pause) ? []
            : [MoveKind.Kill, MoveKind.Pause];
        moves.Add(faults.Contains(FaultKind.Cut) ? MoveKind.Connect : MoveKind.Cut);
        if (node < scenario.Servers)
            moves.Add(faults.Contains(FaultKind.Full) ? MoveKind.Free : MoveKind.Fill);
        else if (LockWorkload.Of(scenario.Clients[node - scenario.Servers].Workload) is not null)
            moves.Add(faults.Contains(FaultKind.Rate) ? MoveKind.Correct : MoveKind.Slow);
        return [.. moves];
    }

    /// <summary>Applies the given move, skipping any target nodes on which it is not currently possible.</summary>
    public void Make(Move move)
    {
        if (move.Kind == MoveKind.Repair)
            world.End(static _ => true);
        else if (move is { Kind: MoveKind.Split, Nodes.Length: > 1 } && SplitOff.Length == 0)
            world.Begin(FaultOf(FaultKind.Cut, move.Nodes));
        else
            foreach (var node in move.Nodes.Where(node => MovesOf(node).Contains(move.Kind)))
                Make(move.Kind, node);
    }

    private void Make(MoveKind move, int node)
    {
        var kind = move switch
        {
            MoveKind.Kill or MoveKind.Start => FaultKind.Kill,
            MoveKind.Cut or MoveKind.Connect => FaultKind.Cut,
            MoveKind.Slow or MoveKind.Correct => FaultKind.Rate,
            MoveKind.Fill or MoveKind.Free => FaultKind.Full,
            _ => FaultKind.Pause,
        };
        if (move is MoveKind.Start or MoveKind.Connect or MoveKind.Correct or MoveKind.Free)
            world.End(fault => fault.Kind == kind && IsOf(fault, node));
        else
            world.Begin(FaultOf(kind, [node]));
    }

    private Fault FaultOf(FaultKind kind, int[] nodes) => new()
    {
        At = world.Now,
        Kind = kind,
        Targets = [.. nodes.Select(TargetOf)],
        Duration = kind == FaultKind.Pause ? PauseTime : LiveWorld.UntilEnded,
        Receivers = kind == FaultKind.Cut ? [FaultTarget.Others, FaultTarget.Clients] : [],
        BothWays = kind == FaultKind.Cut,
        Amount = kind == FaultKind.Rate ? SlowDrift : 0,
    };

    private bool IsOf(Fault fault, int node) => fault.Targets is [var only] && only == TargetOf(node);

    private FaultTarget TargetOf(int node) =>
        node < scenario.Servers ? new(FaultTargetKind.Member, node + 1) : FaultTarget.Client(node - scenario.Servers + 1);
}
