using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Importing;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Import;

/// <summary>A generated ZooKeeper transaction. <c>Choice</c> is an arbitrary number that selects its operation and paths.</summary>
internal readonly record struct Txn(Zxid Zxid, int Choice)
{
    private static readonly string[] Paths =
        ["/a", "/b", "/c", "/a/x", "/a/y", "/b/x", "/zookeeper/quota/a", "/zookeeper/quota/a/zookeeper_limits",
            "/zookeeper/quota/a/zookeeper_stats"];

    /// <summary>The <c>Choice</c> value for a transaction so large that log tailing needs more than one read to get it.</summary>
    public const int Large = 100_000;

    /// <summary>
    /// The <c>Choice</c> value that creates an ephemeral znode. The znode is an orphan unless another transaction has created its session.
    /// </summary>
    public const int Orphan = -2;

    public void WriteTo(LogFile log)
    {
        var (zxid, path, other) = (Zxid.Value, Paths[Choice / 8 % Paths.Length], Paths[Choice / 64 % Paths.Length]);
        var session = LogFile.Session + Choice / 8 % 2;
        _ = (Choice == Large ? -1 : Choice % 8) switch
        {
            -1 => log.SetData(zxid, "/a", new('d', 2 * Large), 1),
            Orphan => log.Create(zxid, "/ephemeral", -1, ephemeral: true),
            0 or 1 => log.Create(zxid, path, -1, acl: Choice % 8 == 0 ? "world" : "ip"),
            2 => log.Delete(zxid, path),
            3 => log.SetData(zxid, path, $"data {zxid}", (int)Zxid.Counter),
            4 => log.SetAcl(zxid, path, "ip", (int)Zxid.Counter),
            5 => log.Txn(zxid, OpCode.CreateSession, static writer => writer.Int(4_000_000), session: session),
            6 => log.Txn(zxid, OpCode.CloseSession, static _ => { }, session: session),
            _ => log.Txn(zxid, OpCode.Multi, writer =>
            {
                writer.Int(2);
                foreach (var created in (string[])[path, other])
                {
                    writer.Int((int)OpCode.Create);
                    var record = writer.Gap();
                    ForeignFiles.Create(writer, created, -1, ephemeral: false, "", "world");
                    writer.EndFrame(record);
                }
            }),
        };
    }
}

/// <summary>A model of a running ZooKeeper server that writes, truncates and purges its logs and snapshots as the real one does.</summary>
internal sealed class ZooKeeperMember
{
    private readonly List<List<Txn>> _logs = [];
    private readonly Dictionary<string, byte[]> _snapshots = [];
    private bool _isLogOpen;

    public ZooKeeperMember() => Snapshot();

    /// <summary>All transactions in the server's state, including those that exist only in a snapshot.</summary>
    public List<Txn> History { get; } = [];

    /// <summary>The number of bytes of the last record that have not reached the file yet.</summary>
    public int Unwritten { get; set; }

    public Zxid Last => History.Count == 0 ? Zxid.Zero : History[^1].Zxid;

    public Dictionary<string, byte[]> Files => _logs.Select(log => KeyValuePair.Create($"log.{log[0].Zxid.Value:x}", Bytes(log)))
        .Concat(_snapshots).ToDictionary();

    /// <summary>Returns the state machine that results from applying the given transactions to an empty tree.</summary>
    public static Machine StateOf(IEnumerable<Txn> history)
    {
        var log = new LogFile();
        foreach (var txn in history)
            txn.WriteTo(log);
        return Vectors.Import(new() { ["log.1"] = log.Bytes() }, new() { TrustEmpty = true }).State!.Machine;
    }

    /// <summary>Formats the znodes and session count of the given state machine as lines of text, omitting /zookeeper/config.</summary>
    public static List<string> Lines(Machine machine)
    {
        var (tree, lines) = (machine.Tree, new List<string>());
        for (var slot = 0; slot >= 0; slot = tree.NextInSubtree(slot, 0))
            if (Encoding.UTF8.GetString(tree.PathOf(slot)) is var path and not "/zookeeper/config")
                lines.Add($"{path} {Encoding.UTF8.GetString(tree.DataOf(slot, out _))} {tree.StatOf(slot)}");
        return [.. lines.Order(StringComparer.Ordinal), $"{machine.Sessions.Count} sessions"];
    }

    public void Append(Txn txn)
    {
        if (!_isLogOpen)
            _logs.Add([]);
        (_isLogOpen, Unwritten) = (true, 0);
        _logs[^1].Add(txn);
        History.Add(txn);
    }

    /// <summary>Writes a snapshot, and begins a new log with the next transaction.</summary>
    public void Snapshot()
    {
        (_isLogOpen, Unwritten) = (false, 0);
        WriteSnapshot(Last);
    }

    /// <summary>Deletes older snapshots and the logs that the newest snapshot covers, like ZooKeeper's autopurge.</summary>
    public void Purge()
    {
        var folder = new ZooKeeperFolder(_snapshots.Keys, Files.Keys);
        foreach (var older in folder.Snapshots.Skip(1))
            _snapshots.Remove(older.Name);
        _logs.RemoveRange(0, _logs.Count - folder.LogsAfter(folder.Snapshots[0].Zxid).Count);
    }

    /// <summary>
    /// Discards up to <paramref name="count"/> of the latest transactions, as a follower does when a new leader sends TRUNC. Transactions
    /// that the newest snapshot contains are kept.
    /// </summary>
    public void Truncate(int count)
    {
        (_isLogOpen, Unwritten) = (false, 0);
        for (; count > 0 && Last > NewestSnapshot; count--)
        {
            History.RemoveAt(History.Count - 1);
            _logs[^1].RemoveAt(_logs[^1].Count - 1);
            _logs.RemoveAll(static log => log.Count == 0);
        }
    }

    /// <summary>
    /// Simulates receiving a new leader's snapshot that lacks up to <paramref name="replaced"/> of this server's latest transactions. Those
    /// transactions stay in the log file, and new ones are appended after them.
    /// </summary>
    public void Receive(Term epoch, int replaced)
    {
        for (Unwritten = 0; replaced > 0 && Last > NewestSnapshot; replaced--)
            History.RemoveAt(History.Count - 1);
        WriteSnapshot(new(epoch, 0));
    }

    /// <summary>Runs the initial import of this server's files, as a Quorate member does before it starts tailing the logs.</summary>
    public FolderImport Import(int leftToTail)
    {
        var files = Files;
        var import = new FolderImport(files.Keys, files.Keys, new() { TrustSnapshot = true, LeftToTail = leftToTail });
        while (import.Wanted is { } file)
            import.Give(files[file.Name]);
        Assert.Null(import.Refusal);
        return import;
    }

    /// <summary>Lets <paramref name="tail"/> poll this server's logs until it reaches their end. Yields each poll's transactions.</summary>
    public IEnumerable<byte[]> Read(ZooKeeperTail tail, bool hasEnded)
    {
        var files = Files;
        do
        {
            ReadRound(tail, files, hasEnded);
            if (tail.Interruption is null && tail.Error is null)
                yield return tail.Found.ToArray();
        }
        while (tail is { IsAtEnd: false, Interruption: null, Error: null });
    }

    public static void ReadRound(ZooKeeperTail tail, Dictionary<string, byte[]> files, bool hasEnded)
    {
        tail.Begin(new(files.Keys, files.Keys), hasEnded);
        while (tail.Wanted is var (name, offset, length))
            tail.Give([.. files.GetValueOrDefault(name, []).Skip((int)offset).Take(length)]);
    }

    private Zxid NewestSnapshot => new ZooKeeperFolder(_snapshots.Keys, []).Snapshots[0].Zxid;

    private void WriteSnapshot(Zxid zxid)
    {
        var writer = new ZooKeeperSnapshotWriter(StateOf(History));
        _snapshots[$"snapshot.{zxid.Value:x}"] = [.. writer.Next()];
        Assert.True(writer.Next().IsEmpty);
    }

    private byte[] Bytes(List<Txn> transactions)
    {
        var log = new LogFile();
        transactions.ForEach(txn => txn.WriteTo(log));
        return [.. log.Bytes(padding: 0).AsSpan(..^(transactions == _logs[^1] ? Unwritten : 0)), .. new byte[64]];
    }
}
