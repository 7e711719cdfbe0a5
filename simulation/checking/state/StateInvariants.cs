namespace Quorate.Simulation.Checking;

/// <summary>The checker that makes servers and clients check their own state (kernel/docs/design/invariants.md).</summary>
/// <remarks>
/// A broken invariant is logged immediately, but the run continues. If the bug also breaks a promise, that promise's checker reports it,
/// so each planted bug still tests the checker that it was written for.
/// </remarks>
internal sealed class StateInvariants(World world) : MemberChecker
{
    /// <summary>The items that the checks may visit per batch or step, on average. It bounds their share of a run's CPU time.</summary>
    private const int ItemsPerTurn = 8;

    /// <summary>The cost of checking an empty state, in items.</summary>
    private const int FixedItems = 32;

    /// <summary>The per-batch budget for checking the tree, and the fixed cost of each znode or session, in bytes.</summary>
    private const int ContentBytesPerBatch = 64, BytesPerItem = 256;

    // The credit that each node has saved for its next check.
    private readonly long[] _items = new long[world.Scenario.Servers + world.Scenario.Clients.Count];
    private readonly long[] _contentBytes = new long[world.Scenario.Servers];
    private (string Text, TrueTime At)? _broken;

    /// <inheritdoc/>
    public override void BatchEnded(MemberComputer member)
    {
        var server = member.Server!;
        if (!server.Lifecycle.IsActive)
            return;
        if (TrySpend(ref _items[member.Node], ItemsPerTurn, cost: FixedItems + server.CheckedItems))
            Check(member, member, static member => member.CheckInvariants());
        var tree = server.Machine.Tree;
        var contentBytes = tree.Bytes + (long)BytesPerItem * (FixedItems + tree.Count + server.SessionCount);
        if (TrySpend(ref _contentBytes[member.Node], ContentBytesPerBatch, cost: contentBytes))
            Check(member, server, static server => server.CheckContent());
    }

    public void ClientStepped(Computer computer, Kernel.Clients.ClientSession client)
    {
        if (TrySpend(ref _items[computer.Node], ItemsPerTurn, cost: FixedItems + client.Outstanding + client.WatchedPaths))
            Check(computer, client, static client => client.CheckInvariants());
    }

    public void ContenderStepped(Computer computer, Contender contender) =>
        Check(computer, contender, static contender => contender.CheckInvariants());

    public void SessionIdle(Computer computer, QuorateSession session) =>
        Check(computer, session, static session => session.CheckInvariants());

    /// <summary>Reports the first broken invariant with its time. Call it after all other checkers have had their turn.</summary>
    public void ReportBroken()
    {
        if (_broken is { } broken)
            world.Checkers.Report(Name, broken.Text, broken.At);
    }

    /// <summary>Returns the condition that failed, and the kernel's checks that led to it, innermost first.</summary>
    public static string Describe(Exception failure)
    {
        var methods = (failure.StackTrace ?? "").Split('\n').Select(static frame => frame.Trim().Split('(')[0]);
        var inKernel = methods.Where(static method => method.Contains("Quorate.Kernel.", StringComparison.Ordinal));
        return string.Join("; ", inKernel.Prepend(failure.Message));
    }

    private static bool TrySpend(ref long credit, int earned, long cost)
    {
        credit += earned;
        if (credit < cost)
            return false;
        credit = 0;
        return true;
    }

    private void Check<TPart>(Computer computer, TPart part, Action<TPart> check)
    {
        if (_broken is not null)
            return;
        try
        {
            check(part);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // An inconsistent index can also make a check read out of bounds.
            _broken = ($"The state of {computer.Name} is inconsistent. {Describe(e)}", world.Now);
            world.Checkers.Write($"the state of {computer.Name} is inconsistent. {e.Message}");
        }
    }
}
