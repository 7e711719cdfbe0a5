namespace Quorate.Simulation.Checking;

/// <summary>Runs the internal invariant checks of servers and clients (kernel/docs/design/invariants.md).</summary>
/// <remarks>
/// A broken invariant is logged immediately, but reported only at the end of the run. If the bug also breaks a guarantee, that guarantee's
/// checker reports it first, so each planted bug still tests the checker that it was written for.
/// </remarks>
internal sealed class StateInvariants(World world) : MemberChecker
{
    /// <summary>
    /// How many state items the invariant checks may visit per server batch or client step, on average. This bounds the checks' share of a
    /// run's CPU time.
    /// </summary>
    private const int ItemsPerTurn = 8;

    /// <summary>The fixed overhead charged for each invariant check, expressed as a number of visited items.</summary>
    private const int FixedItems = 32;

    /// <summary>
    /// The CPU budget for checking a server's tree, in bytes: the credit earned per batch, and the fixed charge for each znode or session.
    /// </summary>
    private const int ContentBytesPerBatch = 64, BytesPerItem = 256;

    // Each node's accumulated CPU budget. A node's invariants are checked once its budget covers the cost of the check.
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

    /// <summary>Returns the given exception's message, followed by the kernel methods in its stack trace, innermost first.</summary>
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
            // Catch more than invariant exceptions, because an inconsistent index can also make a check read out of bounds.
            _broken = ($"The state of {computer.Name} is inconsistent. {Describe(e)}", world.Now);
            world.Checkers.Write($"the state of {computer.Name} is inconsistent. {e.Message}");
        }
    }
}
