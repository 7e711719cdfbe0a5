using CsCheck;
using Quorate.Kernel;
using Quorate.Tests.Import;
using static Quorate.Tests.Members.TakeoverWorld;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests a takeover from ZooKeeper servers that have diverged, so that the members import different data for the same zxid
/// (kernel/docs/design/takeover.md#imports-that-differ).
/// </summary>
public class DifferingImportTests
{
    private static readonly Limits Small = new() { FrameBytes = 16 << 10, LogRingBytes = 256 << 10, LogRingEntries = 256 };

    /// <summary>
    /// <paramref name="states"/> has one letter per member, and members with the same letter import the same data. The first member has the
    /// longest log, so it becomes the leader.
    /// </summary>
    [Theory]
    [InlineData("aab", 'a'), InlineData("abb", 'b'), InlineData("abc", 'a'), InlineData("ab", 'a')]
    [InlineData("abbbc", 'b'), InlineData("abbcc", 'a')]
    public void Members_with_differing_imports_adopt_the_majoritys_data_or_else_the_leaders(string states, char expected)
    {
        var world = new TakeoverWorld(Math.Max(3, states.Length), 1, Small);
        var members = states.Select((state, i) => Follow(world, i + 1, state, length: i == 0 ? 140 : 130)).ToArray();
        var majority = Math.Max(3, states.Length) / 2 + 1;
        Array.ForEach(members[..majority], static member => member.TakeOver(1));
        Assert.True(world.Until(() => members[0].Server.Leads));
        Array.ForEach(members[majority..], static member => member.TakeOver(1));

        Assert.True(world.StepUntil(() => HaveServedOnly(expected, members) && world.Agree()));
        foreach (var (member, state) in members.Zip(states))
        {
            Assert.Equal(state == expected ? 0 : 1, member.Warnings.Count(static text => text.Contains("differs from the cluster's")));
            Assert.Equal(state != expected, HasFilesSetAside(member));
        }
    }

    [Theory, InlineData(0), InlineData(1)]
    public void A_late_member_whose_import_differs_saves_a_copy_of_it_and_adopts_the_clusters_data(int observers)
    {
        var world = new TakeoverWorld(3, 1, Small, observers);
        Follow(world, 1, 'a').TakeOver(1);
        Follow(world, 2, 'a').TakeOver(1);
        Assert.True(world.Until(world.Agree));
        var late = Follow(world, 3 + observers, 'b');
        late.TakeOver(1);
        Assert.True(world.StepUntil(() => HaveServedOnly('a', [late]) && world.Agree()));

        // Check that the saved copy is a complete data directory: a server started on it has the originally imported data, and again
        // detects that this differs from the cluster's.
        late.Stop();
        var files = FilesOf(late);
        var copies = files.FindAll(static file => file.IsSetAside && file.Kind != DiskFileKind.SetAsideManifest)
            .ToDictionary(static copy => copy.ToOriginal(), copy => Perform(late, effects => effects.DiskRead(default, copy, 0, 1 << 20)));
        late.Disk.Wipe();
        foreach (var (file, bytes) in copies)
            Perform(late, effects => effects.DiskWrite(default, file, 0, bytes));
        late.Start();
        Assert.Equal("b", DataOf(late));
        Assert.True(world.StepUntil(() => HaveServedOnly('a', [late]) && world.Agree()));
        Assert.Equal(2, late.Warnings.Count);
    }

    [Fact]
    public void A_member_that_catches_up_by_snapshot_warns_that_its_import_could_not_be_compared_with_the_clusters()
    {
        var world = new TakeoverWorld(3, 1, Small);
        Follow(world, 1, 'a', leftToTail: 0).TakeOver(1);
        Follow(world, 2, 'a', leftToTail: 0).TakeOver(1);
        Assert.True(world.Until(world.Agree));
        var late = Follow(world, 3, 'b', length: 10);
        late.TakeOver(1);
        Assert.True(world.StepUntil(() => HaveServedOnly('a', [late]) && world.Agree()));
        Assert.Contains("cannot be compared", Assert.Single(late.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Read_only_mode_does_not_serve_imported_data_until_a_majority_has_agreed_on_it()
    {
        var world = new TakeoverWorld(3, 1, Small) { ReadOnlyMode = true };
        var first = Follow(world, 1, 'a');
        first.TakeOver(1);
        Assert.False(world.Until(() => first.Server.ServesReads));

        var second = Follow(world, 2, 'a');
        second.TakeOver(1);
        Assert.True(world.Until(world.Agree));
        second.Stop();
        Assert.True(world.Until(() => first.Server is { State: ServerState.Looking, ServesReads: true }));
    }

    [Fact]
    public void Members_with_differing_imports_serve_only_one_state_despite_power_failures() =>
        Gen.Select(Gen.ULong[0, 1000], Gen.Int[0, 2], Gen.Select(Gen.Int[0, 120], Gen.Int[0, 2]).Array[1, 3]).Sample(
            static (seed, choice, failures) =>
            {
                var states = ((string[])["aab", "abb", "abc"])[choice];
                var world = new TakeoverWorld(3, seed, Small);
                var members = states.Select((state, i) => Follow(world, i + 1, state)).ToArray();
                Array.ForEach(members, static member => member.TakeOver(1));
                Assert.True(world.StepUntil(() => members.Any(static member => member.Server.Leads)));
                var served = new HashSet<string>();
                foreach (var (steps, victim) in failures)
                {
                    var left = steps;
                    world.StepUntil(() => NoteServed() && left-- == 0);
                    members[victim].Stop();
                    members[victim].Start();
                }
                Assert.True(world.StepUntil(() => NoteServed() && world.Agree()));
                Assert.Contains(Assert.Single(served), states == "abc" ? states : states[1..2], StringComparison.Ordinal);
                Assert.All(members.Zip(states), pair => Assert.True(served.Contains($"{pair.Second}") || HasFilesSetAside(pair.First)));

                bool NoteServed()
                {
                    served.UnionWith(members.Where(static member => member.Server.State == ServerState.Serving).Select(DataOf));
                    return true;
                }
            }, iter: 150);

    /// <summary>The leader, and with five members one more, stops after each number of steps in turn.</summary>
    [Theory, InlineData("abc"), InlineData("abb"), InlineData("aab"), InlineData("abcde"), InlineData("abbcc"), InlineData("aaabb")]
    public void The_others_serve_one_state_and_discard_at_most_one_per_leader_if_the_first_leader_stops_for_good(string states)
    {
        for (var (steps, hasAgreed) = (0, false); !hasAgreed; steps++)
        {
            var world = new TakeoverWorld(states.Length, (ulong)steps, Small);
            var members = states.Select((state, i) => Follow(world, i + 1, state, length: i == 0 ? 12 : 10)).ToArray();
            Array.ForEach(members, static member => member.TakeOver(1));
            Assert.True(world.StepUntil(() => members.Any(static member => member.Server.Leads)));
            var leader = members.First(static member => member.Server.Leads);
            var left = steps;
            world.StepUntil(() => left-- == 0);
            hasAgreed = world.Agree();
            leader.Stop();
            if (states.Length == 5)
                members.First(member => member != leader).Stop();

            Assert.True(world.Until(world.Agree), $"They do not serve if the leader stops after {steps} steps.");
            Assert.All(members, member => Assert.InRange(member.Warnings.Count(static text => text.Contains("differs from")), 0, 2));
        }
    }

    [Theory, InlineData("abc"), InlineData("abcde")]
    public void The_others_serve_if_a_members_disk_gets_stuck_while_it_adopts_the_leaders_state(string states)
    {
        var world = new TakeoverWorld(states.Length, 1, Small);
        var members = states.Select((state, i) => Follow(world, i + 1, state)).ToArray();
        Array.ForEach(members, static member => member.TakeOver(1));
        Assert.True(world.StepUntil(() => members.Any(static member => member.Server.Raft.IsImportRejected)));
        var adopter = members.Single(static member => member.Server.Raft.IsImportRejected);
        adopter.IsDiskStuck = true;
        Assert.True(world.Until(() => Agree([.. members.Except([adopter])])));
    }

    /// <summary>
    /// Transaction 3 creates an ephemeral znode for an unknown session. One member sees it while tailing ZooKeeper's log, and the others
    /// see it during their initial import. Both paths must give the same result.
    /// </summary>
    [Fact]
    public void An_orphaned_ephemeral_is_dropped_whether_it_is_imported_or_read_by_log_tailing()
    {
        var world = new TakeoverWorld(3, 1, Small);
        var members = ((int[])[1, 5, 9]).Select((imported, i) =>
        {
            var source = new ZooKeeperMember();
            Txn[] history = [.. Enumerable.Range(1, 10).Select(static it => new Txn(new(new Term(1), (uint)it), it == 3 ? Txn.Orphan : 3))];
            Array.ForEach(history[..imported], source.Append);
            var member = world.Follow(i + 1, source, leftToTail: 0);
            Array.ForEach(history[imported..], source.Append);
            member.TakeOver(1);
            return member;
        }).ToArray();
        Assert.True(world.Until(world.Agree));
        Assert.All(members, static member => Assert.Equal((0, 0), (member.Warnings.Count, member.Server.Machine.Tree.EphemeralCount)));
    }

    [Fact]
    public void A_restart_while_discarding_an_import_does_not_overwrite_the_saved_copy()
    {
        var world = new TakeoverWorld(3, 1, Small);
        Follow(world, 1, 'a').TakeOver(1);
        Follow(world, 2, 'a').TakeOver(1);
        Assert.True(world.Until(world.Agree));
        var late = Follow(world, 3, 'b');
        late.TakeOver(1);
        Assert.True(world.StepUntil(() => HasFilesSetAside(late)));
        late.Stop();
        var saved = SavedSuperblock();
        late.Start();
        Assert.Equal("b", DataOf(late));
        Assert.True(world.Until(world.Agree));
        Assert.Equal(saved, SavedSuperblock());

        byte[] SavedSuperblock() =>
            Perform(late, static effects => effects.DiskRead(default, new(DiskFileKind.SetAsideSuperblock, 0), 0, 1 << 20));
    }

    /// <summary>
    /// Starts a member that tails a simulated ZooKeeper server. That server's tree has the znode /a, /b or /c, depending on
    /// <paramref name="state"/>. Its later transactions only open and close sessions.
    /// </summary>
    private static Follower Follow(TakeoverWorld world, int id, char state, int length = 130, int leftToTail = 4096)
    {
        var source = new ZooKeeperMember();
        source.Append(new(new(new Term(1), 1), 8 * (state - 'a')));
        source.Snapshot();
        for (var counter = 2u; counter <= length; counter++)
            source.Append(new(new(new Term(1), counter), 5 + (int)counter % 2));
        return world.Follow(id, source, leftToTail);
    }

    private static string DataOf(Follower member) =>
        string.Concat("abc".Where(name => member.Server.Machine.Tree.Find([(byte)'/', (byte)name]) >= 0));

    private static bool HaveServedOnly(char state, Follower[] members)
    {
        foreach (var member in members.Where(static member => member.Server.State == ServerState.Serving))
            Assert.Equal($"{state}", DataOf(member));
        return true;
    }

    private static bool HasFilesSetAside(Follower member) =>
        FilesOf(member).Exists(static file => file.Kind == DiskFileKind.SetAsideSuperblock);

    private static List<DiskFile> FilesOf(Follower member) => [.. Perform(member, static effects => effects.DiskList(default)).Chunk(17)
        .Select(static entry => new DiskFile((DiskFileKind)entry[0], BitConverter.ToUInt64(entry, 1)))];

    private static byte[] Perform(Follower member, Action<Effects> request)
    {
        var (effects, found) = (new Effects(), Array.Empty<byte>());
        request(effects);
        member.Disk.Run(effects, (_, _, bytes, _) => found = bytes.ToArray());
        return found;
    }
}
