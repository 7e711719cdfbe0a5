using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Importing;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Import;

/// <summary>
/// Tests tailing the transaction logs of a running ZooKeeper server across writes, leader elections, log truncations and purges of old
/// files.
/// </summary>
public class TailTests
{
    private enum Step
    {
        Write, WriteLarge, WritePartly, Read, Snapshot, Elect, Restart, Purge, Truncate, ReceiveSnapshot,
    }

    private static Gen<(Step, int)[]> Steps(Step last) =>
        Gen.Frequency((4, Gen.Const(Step.Write)), (2, Gen.Const(Step.Read)), (4, Gen.Int[0, (int)last].Select(static it => (Step)it)))
            .Select(Gen.Int[0, 600]).Array[1, 30];

    [Fact]
    public void Log_tailing_reproduces_ZooKeepers_state_after_any_sequence_of_file_changes() =>
        Steps(Step.ReceiveSnapshot).Sample(static steps => Follow(steps), iter: 150);

    [Fact]
    public void The_import_restarts_if_ZooKeeper_purges_a_leaders_snapshot_before_tailing_sees_it() => Assert.Equal(1, Follow([
        (Step.Write, 0), (Step.Write, 8), (Step.Read, 0), (Step.ReceiveSnapshot, 1), (Step.Write, 16), (Step.Snapshot, 0), (Step.Purge, 0),
    ]));

    [Fact]
    public void Log_tailing_continues_through_writes_snapshots_and_elections_without_restarting_the_import() =>
        Steps(Step.Restart).Sample(static steps => Assert.Equal(0, Follow(steps)), iter: 60);

    [Theory, InlineData(true, "truncated"), InlineData(false, "to replace its log")]
    public void Log_tailing_is_interrupted_if_ZooKeeper_discards_transactions_already_read(bool truncates, string reason)
    {
        var member = new ZooKeeperMember();
        var tail = TailOf(member.Import(0));
        member.Append(new(new(new Term(1), 1), 0));
        member.Append(new(new(new Term(1), 2), 8));
        _ = member.Read(tail, hasEnded: false).Count();
        if (truncates)
            member.Truncate(1);
        else
            member.Receive(new(2), 1);
        member.Append(new(new(new Term(2), 1), 16));
        Assert.All(member.Read(tail, hasEnded: false), Assert.Empty);
        Vectors.Says(reason, tail.Interruption);
    }

    [Fact]
    public void Log_tailing_reports_a_corrupt_record_only_after_ZooKeeper_has_stopped()
    {
        var tail = TailOf(new ZooKeeperMember().Import(0));
        var log = new LogFile().Create(1, "/a", 1).Create(2, "/b", 2).Bytes();
        log[40] ^= 1;
        foreach (var hasEnded in (bool[])[false, true])
        {
            tail.Begin(new([], ["log.1"]), hasEnded);
            tail.Give(log);
            Assert.Equal(hasEnded, tail.Error is not null);
        }
    }

    /// <summary>
    /// Test cases in which a run of zeros follows a truncated record. Some runs fit into a single read of the log, and others span several
    /// reads.
    /// </summary>
    public static MatrixTheoryData<int, bool, bool> Holes =>
        new([0, 65_400, 70_000, (1 << 20) + 65_400, 3 << 20], [false, true], [false, true]);

    [Theory, MemberData(nameof(Holes))]
    public void A_torn_record_in_a_finished_log_is_an_error_if_a_valid_record_follows(int zeros, bool isFollowed, bool hasNextLog)
    {
        var tail = TailOf(new ZooKeeperMember().Import(0));
        var nextEpoch = new Zxid(new Term(1), 1).Value;
        var cut = new LogFile().Create(1, "/a", 1).Create(2, "/b", 2).Bytes(padding: 0)[..^20];
        var record = new LogFile().Create(3, "/c", 3).Bytes()[16..];
        var logs = new Dictionary<string, byte[]> { ["log.1"] = [.. cut, .. new byte[zeros], .. isFollowed ? record : []] };
        if (hasNextLog)
            logs[$"log.{nextEpoch:x}"] = new LogFile().Create(nextEpoch, "/d", 2).Bytes();
        while (tail is { IsAtEnd: false, Error: null, Interruption: null })
            ZooKeeperMember.ReadRound(tail, logs, hasEnded: !hasNextLog);
        Assert.Equal((isFollowed, null), (tail.Error is not null, tail.Interruption));
        Assert.Equal(hasNextLog && !isFollowed ? nextEpoch : 1, tail.Last.Value);
    }

    [Fact]
    public void Log_tailing_reads_a_maximum_size_transaction_without_restarting_the_import()
    {
        var tail = TailOf(new ZooKeeperMember().Import(0));
        var log = new LogFile().SetData(1, "/", new('d', new Limits().FrameBytes - 21), 1).Bytes();
        tail.Begin(new([], ["log.1"]), hasEnded: false);
        while (tail.Wanted is var (_, _, length))
            tail.Give(log.AsSpan(0, Math.Min(length, log.Length)));
        Assert.Null(tail.Interruption);
        Assert.Equal(1, tail.Last.Value);
    }

    private static ZooKeeperTail TailOf(FolderImport import) => import.BeginFollowing(1, new(), new());

    /// <summary>
    /// Tails a simulated ZooKeeper server through the given steps, and asserts that the resulting state matches the server's. Returns how
    /// many times the import had to restart.
    /// </summary>
    private static int Follow((Step, int)[] steps)
    {
        var (member, next, restarts) = (new ZooKeeperMember(), new Zxid(new Term(1), 1), 0);
        var (tail, state) = Import(0);
        foreach (var (step, number) in steps)
        {
            if (step is Step.Write or Step.WriteLarge or Step.WritePartly)
            {
                member.Append(new(next, step == Step.WriteLarge && number < 100 ? Txn.Large : number));
                (member.Unwritten, next) = (step == Step.WritePartly ? 1 + number % 40 : 0, new(next.Value + 1));
            }
            if (step is Step.Elect or Step.Truncate or Step.ReceiveSnapshot)
                next = new(next.Epoch.Next, 1);
            if (step == Step.Read)
                Read(hasEnded: false, number);
            else if (step == Step.Snapshot)
                member.Snapshot();
            else if (step == Step.Purge)
                member.Purge();
            else if (step is Step.Restart or Step.Truncate)
                member.Truncate(step == Step.Truncate ? number % 4 : 0);
            else if (step == Step.ReceiveSnapshot)
                member.Receive(next.Epoch, number % 4);
        }
        member.Unwritten = 0;
        Read(hasEnded: true, 3);
        Assert.Equal(ZooKeeperMember.Lines(ZooKeeperMember.StateOf(member.History)), ZooKeeperMember.Lines(state));
        return restarts;

        (ZooKeeperTail, Machine) Import(int leftToTail)
        {
            var import = Vectors.Import(member.Files, new() { LeftToTail = leftToTail });
            Assert.Null(import.Error);
            return (import.Tail(), import.State!.Machine);
        }

        void Read(bool hasEnded, int number)
        {
            for (var imports = 0; ; imports++, restarts++)
            {
                foreach (var found in member.Read(tail, hasEnded))
                    for (var reader = new JuteReader(found); !reader.Rest.IsEmpty;)
                        Assert.True(new ZooKeeperReplay(state).TryApply(reader.NonNull(), out _));
                Assert.Null(tail.Error);
                if (tail.Interruption is null)
                    return;
                Assert.True(imports == 0, $"A new import does not help: {tail.Interruption}");
                (tail, state) = Import(number % 8);
            }
        }
    }
}
