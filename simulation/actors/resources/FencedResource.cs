namespace Quorate.Simulation.Resources;

/// <summary>
/// A simulated external resource protected by a lock, such as a ledger or a file store. It rejects an action whose fencing token is older
/// than the newest that it has accepted, and records every action with the simulator's global time.
/// </summary>
/// <param name="name">The name of the resource.</param>
/// <param name="now">Returns the true time.</param>
/// <param name="acted">Called for each action.</param>
internal sealed class FencedResource(string name, Func<TrueTime> now, Action<Act> acted)
{
    private readonly List<Act> _acts = [];

    public string Name => name;

    public bool ComparesTokens { get; init; } = true;

    /// <summary>The newest token accepted so far.</summary>
    public Zxid Highest { get; private set; }

    /// <summary>All actions in the order of true time, including refused ones.</summary>
    public IReadOnlyList<Act> Acts => _acts;

    /// <summary>Detects two programs that act as the holder simultaneously.</summary>
    internal StaleMaster StaleMaster { get; } = new();

    /// <summary>Detects an action that was accepted although its fencing token is older than that of an earlier accepted action.</summary>
    internal TokenOrder TokenOrder { get; } = new();

    /// <summary>
    /// Reports an action that is sent now but will reach the resource later. Mutual exclusion is checked now, when the program decides to
    /// act. The fencing token is checked on arrival, in <c>Act</c>.
    /// </summary>
    internal void Sent(string who, Zxid token, bool mayAct, string what) =>
        StaleMaster.Acted(new(Name, who, token, mayAct, Accepted: true, what, now()));

    /// <summary>Records an action. Returns false if the resource has seen a newer token and refuses.</summary>
    internal bool Act(string who, Zxid token, bool mayAct, string what, bool isLate = false)
    {
        var accepted = token >= Highest || !ComparesTokens;
        if (accepted && token > Highest)
            Highest = token;
        var act = new Act(Name, who, token, mayAct, accepted, what, now()) { IsLate = isLate };
        _acts.Add(act);
        acted(act);
        StaleMaster.Acted(act);
        TokenOrder.Acted(act);
        return accepted;
    }
}
