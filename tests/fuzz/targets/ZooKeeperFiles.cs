using System.Buffers.Binary;
using Quorate.Kernel.Importing;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;
using Quorate.Kernel.Wire;

namespace Quorate.Fuzz;

/// <summary>
/// Fuzzes the readers of ZooKeeper's snapshot and transaction log. The files are imported and served, and the log is also tailed, as it is
/// during a takeover from a running ZooKeeper.
/// </summary>
/// <remarks>
/// The first input record holds the snapshot's zxid in one byte, followed by the snapshot up to its first checksum. The other records are
/// transactions. The target adds valid checksums, and the import ignores ZooKeeper's digests, which no mutated input would match.
/// </remarks>
internal sealed class ZooKeeperFiles : FuzzTarget
{
    private const string Log = "log.1";

    public override string Name => "zookeeper";

    /// <summary>Builds the seed inputs from snapshots and a log that a real ZooKeeper wrote.</summary>
    public override IEnumerable<byte[]> Seeds()
    {
        var folder = Path.Combine(Repository.Root, "tests", "kernel", "Import", "vectors");
        var transactions = TransactionsOf(File.ReadAllBytes(Path.Combine(folder, Log)));
        foreach (var zxid in (byte[])[0, 0x16])
        {
            var snapshot = File.ReadAllBytes(Path.Combine(folder, SnapshotName(zxid)));
            var end = Enumerable.Range(1, snapshot.Length).First(offset => IsChecksumAt(snapshot, offset));
            yield return Records.Join([[zxid, .. snapshot[..end]], .. transactions]);
        }
    }

    protected override string? Read(byte[] input)
    {
        if (Records.Split(input) is not [[var zxid, .. var content], .. var transactions])
            return "The input has no snapshot.";
        var files = new Dictionary<string, byte[]>
        {
            [SnapshotName(zxid)] = new JuteBytes().Raw(content).Long(Adler32.Of(content)).Text("/").ToArray(),
            [Log] = LogOf(transactions),
        };
        Follow(files);

        var import = Import(files, leftToTail: null);
        if (import.Refusal is null)
            SmallServers.ExerciseNewFolder(effects => import.Begin(7, import.CutoverAt(SmallServers.WallTime), effects), import.Completed);
        return import.Refusal;
    }

    private static FolderImport Import(Dictionary<string, byte[]> files, int? leftToTail)
    {
        var import = new FolderImport(files.Keys, files.Keys, Options(leftToTail));
        while (import.Wanted is { } file)
            import.Give(files[file.Name]);
        return import;
    }

    /// <summary>
    /// Imports as few transactions as possible, and applies the rest as log entries, as a takeover does. Those transactions bypass the
    /// import's consistency audit.
    /// </summary>
    private static void Follow(Dictionary<string, byte[]> files)
    {
        var folder = new ZooKeeperFolder(files.Keys, files.Keys);
        var import = new ZooKeeperImport(folder, Options(leftToTail: int.MaxValue));
        while (import.Wanted is { } file)
            import.Give(files[file.Name]);
        if (import.State is not { } state)
            return;
        var tail = import.Tail();
        tail.Begin(folder, hasEnded: true);
        while (tail.Wanted is var (name, offset, length))
            tail.Give(SealedBlock.At(files[name], (int)offset, length));

        var machine = state.Machine;
        var position = Chain.PositionOf(state.LastZxid);
        machine.MoveTo(new(position.Index, position.Term, default), state.LastZxid);
        for (var found = new JuteReader(tail.Found); !found.Rest.IsEmpty;)
        {
            var command = new Command { Kind = CommandKind.Imported, Body = found.NonNull() };
            machine.Apply(new(machine.AppliedIndex.Next, position.Term, default), command, new(), new(new Arena()));
        }
        machine.Tree.CheckInvariants();
    }

    private static ImportOptions Options(int? leftToTail) => new() { IgnoreDigests = true, TrustSnapshot = true, LeftToTail = leftToTail };

    private static string SnapshotName(byte zxid) => $"snapshot.{zxid:x}";

    private static bool IsChecksumAt(byte[] snapshot, int offset) =>
        BinaryPrimitives.ReadInt64BigEndian(snapshot.AsSpan(offset)) == Adler32.Of(snapshot.AsSpan(0, offset));

    private static List<byte[]> TransactionsOf(byte[] file)
    {
        var transactions = new List<byte[]>();
        for (var log = new ZooKeeperLog(Log, file); log.MoveNext();)
            transactions.Add(log.Current.Transaction.ToArray());
        return transactions;
    }

    private static byte[] LogOf(List<byte[]> transactions)
    {
        var log = new JuteBytes().Raw("ZKLG"u8).Int(ZooKeeperSnapshot.FormatVersion).Long(0);
        foreach (var transaction in transactions)
            log.Long(Adler32.Of(transaction)).Buffer(transaction).Raw("B"u8);
        return log.ToArray();
    }
}
