using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Health;

/// <summary>
/// Test data for the health rules: the status of a healthy three-member cluster as seen by its leader, member 1, and variations of it.
/// </summary>
internal static class Facts
{
    public static MemberStatus Follower => Member(2, "follower");

    public static MemberStatus Absent => Follower with { IsConnected = false, Mode = null, Host = null };

    public static ServerStatus Healthy => WithSecond(Follower);

    public static ServerStatus WithSecond(MemberStatus second) => new()
    {
        Id = 1,
        Leader = 1,
        FailuresSurvived = 1,
        DataDir = "/data",
        Members = [Member(1, "leader"), second, Member(3, "follower")],
    };

    /// <summary>Returns one follower status per given dictionary, which that follower reports as its settings.</summary>
    public static MemberStatus[] WithSettings(params Dictionary<string, string>[] settings) =>
        [.. settings.Select(static (own, i) => Member(i + 1, "follower") with { Host = new(null, null, [], Settings: own) })];

    /// <summary>Returns one follower status per given client load, with ids starting at 1.</summary>
    public static MemberStatus[] WithLoads(params ClientLoad[] loads) =>
        [.. loads.Select(static (load, i) => Member(i + 1, "follower") with { Host = new(null, null, []) { ClientLoad = load } })];

    private static MemberStatus Member(int id, string mode) => new()
    {
        Id = id,
        PeerAddress = $"host{id}:2888:3888",
        ClientAddress = "0.0.0.0:2181",
        IsConnected = true,
        Mode = mode,
        Host = new(FreeBytes: 1 << 30, null, []),
    };
}
