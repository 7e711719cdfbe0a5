namespace Quorate.Simulation.Checking;

/// <summary>The checkers of the .NET client's public API. They exist only in worlds that run that client.</summary>
/// <remarks>
/// They compare what the API tells a test program with the reference model and with the frames on the program's connections. Other checkers
/// have already validated those frames. All paths are absolute server paths, not relative to a chroot.
/// </remarks>
internal sealed class ApiCheckers
{
    public ApiCheckers(World world)
    {
        Sessions = new(world);
        Results = new(world, Sessions);
        Events = new(world);
        Leases = new(world);
        Registrations = new(world);
        All = [Sessions, Results, Events, Leases, Registrations];
        world.HistoryCheckers.History.Add(All);
    }

    public ApiSessions Sessions { get; }

    public ApiResults Results { get; }

    public ApiEvents Events { get; }

    public ApiLeases Leases { get; }

    public ApiRegistrations Registrations { get; }

    public IReadOnlyList<ApiChecker> All { get; }
}

/// <summary>Base class of the checkers of the .NET client's API.</summary>
internal abstract class ApiChecker(World world) : CommittedHistoryChecker(world.HistoryCheckers.CommittedHistory)
{
    protected World World { get; } = world;

    protected ZnodeModel Model => CommittedHistory.Model;

    /// <summary>Returns whether an entry is a request that has changed the tree.</summary>
    protected static bool HasChangedTree(CommittedEntry entry) =>
        entry is { TookEffect: true, Expected: { Error: ErrorCode.Ok } expected }
        && (expected.Parts ?? []).All(static part => part.Error == ErrorCode.Ok);

    /// <summary>Returns the zxid at which to query the model for the state just before an entry.</summary>
    protected static Zxid Before(CommittedEntry entry) => new(entry.Zxid.Value - 1);

    protected static string Text(byte[]? data) => Encoding.UTF8.GetString(data ?? []);

    /// <summary>Returns the first committed zxid, starting at <paramref name="from"/>, at which a condition holds, or null.</summary>
    protected Zxid? FirstState(Zxid from, Func<Zxid, bool> holds)
    {
        if (holds(from))
            return from;
        foreach (ref readonly var change in Model.Changes[Model.ChangesThrough(from)..])
            if (ApiPaths.IsWithin(change.Path, ApiPaths.Root) && holds(change.Zxid))
                return change.Zxid;
        return null;
    }

    /// <summary>Returns the children of a znode at a zxid, ordered by name. A missing znode has none.</summary>
    protected IEnumerable<(string Path, Znode Znode)> ChildrenOf(string parent, Zxid at) =>
        from name in Model.Find(parent, at)?.Children ?? Znode.NoNames
        let path = PathRules.Child(parent, name)
        select (path, Model.Find(path, at)!);
}
