using System.Text;
using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Trees;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Import;

/// <summary>
/// Tests the features for migrating back to ZooKeeper: the rollback window, during which new sessions get passwords that ZooKeeper accepts,
/// and stopping all writes before an export.
/// </summary>
public class WayBackTests
{
    /// <summary>The time at which a <see cref="MemoryTrio"/> starts.</summary>
    private static readonly long Start = new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    [Fact]
    public void Only_sessions_opened_in_the_rollback_window_get_ZooKeeper_passwords_and_are_counted_as_guessable() =>
        Gen.Select(Gen.Bool, Gen.Int[1, 4]).Sample(static (hasRollbackWindow, count) =>
        {
            using var trio = new MemoryTrio(settings: hasRollbackWindow ? new() { RollbackWindowEnd = new(Start + 10_000) } : new());
            for (var i = 0; i < count; i++)
                Assert.Equal(hasRollbackWindow, IsGuessable(trio, trio.Connect(trio.Members[i % 3], timeout: 15_000)));
            trio.Advance(TimeSpan.FromSeconds(10));
            Assert.False(IsGuessable(trio, trio.Connect(trio.Follower, timeout: 40_000)));
            trio.Leader.Ask(OperatorRequest.Snapshot);
            trio.Leader.Restart();
            trio.Until(trio.Agree);
            Assert.All(trio.Members, member => Assert.Equal(hasRollbackWindow ? count : 0, member.Server.GuessableSessionCount));
            trio.Until(() => trio.Members.All(static member => member.Server is { GuessableSessionCount: 0, SessionCount: 1 }));
        }, iter: 4);

    [Fact]
    public void StopWrites_keeps_every_acknowledged_write_and_freezes_the_tree_even_across_restarts() =>
        Gen.Select(Gen.Int[0, 2], Gen.Int[0, 8], Gen.Int[0, 2], Gen.Bool).Sample(static (asked, stopAt, slow, snapshots) =>
        {
            using var trio = new MemoryTrio();
            var clients = trio.Members.Select(member => trio.Connect(member, timeout: 4_000)).ToArray();
            trio.Until(() => clients.All(static client => client.IsConnected));
            var (writes, member) = (new List<(MemoryClient Client, int Xid, string Path)>(), trio.Members[asked]);
            trio.Members[slow].HangDisk();
            for (var i = 0; i < 9; i++)
            {
                if (i == stopAt)
                    member.Ask(OperatorRequest.StopWrites);
                if (!clients[i % 3].IsClosed)
                    writes.Add((clients[i % 3], clients[i % 3].BeginCreate($"/n{i}"), $"/n{i}"));
            }
            trio.Members[slow].ReleaseDisk();
            trio.Until(() => member.Server.WritesAreStopped);
            var (zxid, tree) = (member.Server.Machine.Zxid, member.Server.Machine.Tree.Digest);
            trio.Until(() => clients.All(static client => client.IsClosed));

            if (snapshots)
                member.Ask(OperatorRequest.Snapshot);
            trio.Leader.Restart();
            member.Restart();
            trio.Until(trio.Agree);
            trio.Advance(TimeSpan.FromSeconds(6));
            foreach (var (client, xid, path) in writes)
                Assert.True(client.Find(xid) is null || member.Server.Machine.Tree.Find(Encoding.UTF8.GetBytes(path)) != Tree.None);
            Assert.All(trio.Members, it => Assert.Equal(
                (true, tree, 3), (it.Server.WritesAreStopped, it.Server.Machine.Tree.Digest, it.Server.SessionCount)));
            Assert.True(member.Server.Machine.Zxid.Epoch > zxid.Epoch);
        }, iter: 12);

    private static bool IsGuessable(MemoryTrio trio, MemoryClient client)
    {
        trio.Until(() => client.IsConnected);
        return client.Password.AsSpan().SequenceEqual(ImportedTree.PasswordOf(new(client.Session)));
    }
}
