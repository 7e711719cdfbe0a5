namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The size of a state in the units of its limits. The type also describes the limits themselves, with 0 for an unknown limit.
/// </summary>
internal readonly record struct StateSize(long Znodes, long Sessions, long DataBytes, long StateBytes)
{
    public static StateSize Of(Machine machine) =>
        new(machine.Tree.Count, machine.Sessions.Count, machine.Tree.Bytes, StateBudget.BytesOf(machine.Tree));

    public static StateSize Of(in ReplicatedLimits limits) => new(limits.Znodes, limits.Sessions, limits.DataBytes, limits.StateBytes);

    /// <summary>Returns the use of each known limit by this state.</summary>
    public List<LimitUse> Against(StateSize limits) => new List<LimitUse>
    {
        new("quorate.maxZnodes", Znodes, limits.Znodes, StateBudget.Usable(limits.Znodes)),
        new("quorate.maxSessions", Sessions, limits.Sessions, limits.Sessions),
        new("quorate.maxDataBytes", DataBytes, limits.DataBytes, StateBudget.Usable(limits.DataBytes)),
        new("quorate.maxStateBytes", StateBytes, limits.StateBytes, StateBudget.Usable(limits.StateBytes)),
    }.FindAll(static use => use.Limit > 0);

    /// <summary>Returns the limits of which this state uses 99 %, not counting their reserves.</summary>
    public List<LimitUse> Reached(StateSize limits) => Against(limits).FindAll(static use => use.Used >= use.Usable - use.Usable / 100);
}

/// <summary>A limit with its configuration key, its current usage, and the amount that is usable without the reserve.</summary>
internal readonly record struct LimitUse(string Key, long Used, long Limit, long Usable);
