using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests a rolling change of jute.maxbuffer, during which some members accept requests that are too large for others.</summary>
public class RollingLimitTests
{
    // Larger than the log buffer, peer frames and snapshot chunks of a member that has the small limits.
    private const int BigLength = 600_000;

    private static readonly Limits s_small = new()
    {
        FrameBytes = 1024,
        IdentityBytes = 256,
        LogRingBytes = 64 << 10,
        LogRingEntries = 16,
        PeerFrameBytes = 64 << 10,
    };

    private static readonly Limits s_large = s_small with { FrameBytes = 1 << 20, LogRingBytes = 4 << 20, PeerFrameBytes = 2 << 20 };

    private readonly List<string> _output = [];

    /// <summary>Starts a cluster with the small limits, restarts the given member with the large limits, and elects member 1.</summary>
    private ServerWorld World(int enlarged)
    {
        var world = new ServerWorld(
            3, 0, new Settings { SegmentBytes = 4096 }, s_small, (id, text) => _output.Add($"{id} {text}"), _output.Add);
        world.End(enlarged, keeps: null);
        world[enlarged].Limits = s_large;
        world.Restart(enlarged);
        world.Settle();
        world.Elect(1);
        return world;
    }

    private IEnumerable<string> AnswersTo(string client) =>
        _output.Where(line => line.StartsWith($"{client} <- ", StringComparison.Ordinal));

    [Fact]
    public void Only_requests_above_the_leaders_size_limit_are_rejected_when_a_follower_allows_more()
    {
        var world = World(enlarged: 2);
        world.Connect("c", 2);
        world.Connect("d", 2);
        world.Client("c").Create("/before", "x");
        world.Client("c").Create("/big", new string('x', 5000));
        world.Client("c").Create("/after", "x");
        world.Client("c").Get("/after");
        world.Client("d").Create("/other", "x");
        world.Client("c").Set("/after", new string('x', 5000));
        world.Run(2 * world.Settings.ElectionTimeout);
        Assert.Equal(
            ["create /before Ok", "create /big MarshallingError", "create /after Ok", "get /after Ok", "set /after MarshallingError"],
            AnswersTo("c").Select(line => string.Join(' ', line.Split(' ')[2..5])));
        Assert.Single(AnswersTo("d"), line => line.Contains("Ok", StringComparison.Ordinal));
        // The leader and the follower each log the rejection only once, although two requests were rejected.
        Assert.Single(_output, line => line.StartsWith("1 logs: Rejected a request of", StringComparison.Ordinal));
        Assert.Single(_output, line => line.StartsWith("2 logs: The leader rejected a request", StringComparison.Ordinal));
    }

    [Fact]
    public void Members_with_smaller_size_limits_still_replicate_a_large_write_that_the_leader_accepted()
    {
        var world = World(enlarged: 1);
        world.Connect("c", 1);
        world.Client("c").Create("/big", new string('x', BigLength));
        world.Run(4 * world.Settings.HeartbeatInterval);
        Assert.Contains("create /big Ok", string.Join('\n', AnswersTo("c")), StringComparison.Ordinal);

        // Now make member 2 the leader and have it send the large znode to member 3 in a snapshot. Both have the small limits.
        world.End(3, keeps: null);
        for (var i = 0; i < 400; i++)
        {
            world.Client("c").Set("/big", $"{new string('y', i == 0 ? BigLength : 1)}");
            world.Settle();
        }
        world.Client("c").Set("/big", new string('z', BigLength));
        world.Run(4 * world.Settings.HeartbeatInterval);
        world[1].Step(InputKind.Operator, (ulong)OperatorRequest.TransferLeadership, default);
        world.Settle();
        Assert.True(world[2].Server.Leads);
        world[2].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        world.Run(TimeSpan.FromSeconds(1));
        world.Restart(3);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.All(world.All, member => Assert.Equal(world[2].Server.Machine.Digest, member.Server.Machine.Digest));
    }

    [Fact]
    public void Startup_fails_with_advice_if_the_uncommitted_entries_no_longer_fit_in_the_log_buffer()
    {
        var world = new ServerWorld(3, 0, new(), new(), static (_, _) => { }, static _ => { });
        world.Elect(1);
        world.Connect("c", 1);
        world.Isolate(1);
        for (var i = 0; i < 200; i++)
            world.Client("c").Set("/", new string('x', 900));
        world.Run(2 * world.Settings.ElectionTimeout);
        world.End(1, keeps: null);
        world[1].Limits = s_small;
        world.Restart(1);
        world.Settle();
        Assert.Contains("Start the server with the previous jute.maxbuffer", world[1].Server.Failure, StringComparison.Ordinal);
    }
}
