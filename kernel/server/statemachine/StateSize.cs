namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The size of the replicated state, in each of the four quantities that have a limit. The same type also holds the limits themselves,
/// where 0 means unknown.
/// </summary>
internal readonly record struct StateSize(long Znodes, long Sessions, long DataBytes, long StateBytes)
{
    public static StateSize Of(Machine machine) =>
        new(machine.Tree.Count, machine.Sessions.Count, machine.Tree.Bytes, StateBudget.BytesOf(machine.Tree));

    public static StateSize Of(in ReplicatedLimits limits) => new(limits.Znodes, limits.Sessions, limits.DataBytes, limits.StateBytes);

    /// <summary>Pairs each of the given limits with the current usage. Unknown limits (0) are omitted.</summary>
    public List<LimitUse> Against(StateSize limits) => new List<LimitUse>
    {
        new("quorate.maxZnodes", Znodes, limits.Znodes, StateBudget.Usable(limits.Znodes)),
        new("quorate.maxSessions", Sessions, limits.Sessions, limits.Sessions),
        new("quorate.maxDataBytes", DataBytes, limits.DataBytes, StateBudget.Usable(limits.DataBytes)),
        new("quorate.maxStateBytes", StateBytes, limits.StateBytes, StateBudget.Usable(limits.StateBytes)),
    }.FindAll(static use => use.Limit > 0);

    /// <summary>
    /// Returns the limits that are effectively reached: usage is at least 99 % of the capacity available to ordinary writes.
    /// </summary>
    public List<LimitUse> Reached(StateSize limits) => Against(limits).FindAll(static use => use.Used >= use.Usable - use.Usable / 100);
}

/// <summary>
/// A limit with its configuration key, its current usage, and the amount available to ordinary writes, which excludes the reserve.
/// </summary>
internal readonly record struct LimitUse(string Key, long Used, long Limit, long Usable);
