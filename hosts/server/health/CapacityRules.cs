using Quorate.Kernel.StateMachine;

namespace Quorate.Hosts.Embedded;

/// <summary>The memory used by a member's connections and watches, and its limit, in bytes.</summary>
internal readonly record struct ClientLoad(long Bytes, long LimitBytes);

/// <summary>
/// The status rules that warn when a resource limit is nearly reached, before clients are rejected. These problems have severity Note.
/// </summary>
internal static class CapacityRules
{
    private const int NearPercent = 80;

    /// <summary>
    /// Returns a note for each limit on the replicated state, such as the znode count, that is at least 80% used. Limits that are already
    /// reached are reported separately.
    /// </summary>
    public static IEnumerable<Problem> CheckState(StateSize used, StateSize limits) =>
        from use in used.Against(limits).Except(used.Reached(limits))
        where IsNear(use.Used, use.Limit)
        select ProblemKinds.StateNearLimit.With(
            $"{use.Key} is {use.Limit}, and {100 * use.Used / use.Limit}% is in use.",
            "Look for a leak, or increase capacity on all members.");

    /// <summary>Finds the members whose memory for clients is nearly full.</summary>
    public static IEnumerable<Problem> CheckClients(IEnumerable<MemberStatus> members)
    {
        foreach (var member in members)
            if (member.Host?.ClientLoad is { } load && IsNear(load.Bytes, load.LimitBytes))
                yield return ProblemKinds.ClientsNearLimit.At(
                    member.Id,
                    $"Connections and watches use {100 * load.Bytes / load.LimitBytes}% of their memory budget on member {member.Id}.",
                    "Look for a client that leaks them, or give the member more memory.");
    }

    /// <summary>
    /// Returns a note if, after losing the member with the largest client memory budget, the remaining members could not hold all current
    /// connections and watches.
    /// </summary>
    public static Problem? CheckLossOfMember(IEnumerable<MemberStatus> members)
    {
        var serving = members.Where(static member => member.Mode is "leader" or "follower" or "observer").ToList();
        var loads = serving.Select(static member => member.Host?.ClientLoad).OfType<ClientLoad>().ToList();
        if (loads.Count < 2 || loads.Count < serving.Count)
            return null;
        var needed = loads.Sum(static load => load.Bytes);
        var room = loads.Sum(static load => load.LimitBytes) - loads.Max(static load => load.LimitBytes);
        if (needed <= room)
            return null;
        return ProblemKinds.ClientsNeedAllMembers.With(
            $"Connections and watches use {needed} bytes, but losing one member would leave capacity for only {room}.",
            "Add an observer, or give the members more memory.");
    }

    private static bool IsNear(long used, long limit) => limit > 0 && used >= limit * (NearPercent / 100.0);
}
