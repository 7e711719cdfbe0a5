using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Importing;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Import;

/// <summary>A transaction: its zxid, and a number that decides what it does.</summary>
internal readonly record struct Txn(Zxid Zxid, int Choice)
{
    private static readonly string[] Paths =
        ["/a", "/b", "/c", "/a/x", "/a/y", "/b/x", "/zookeeper/quota/a", "/zookeeper/quota/a/zookeeper_limits",
            "/zookeeper/quota/a/zookeeper_stats"];

    /// <summary>The choice for a transaction that is larger than the first read of a tailed log.</summary>
    public const int Large = 100_000;

    /// <summary>The choice for an ephemeral. Its session is unknown, unless another transaction has created it.</summary>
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

/// <summary>The files of a ZooKeeper server, which change as those of the real one do.</summary>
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

    /// <summary>Returns the state after some transactions.</summary>
    public static Machine StateOf(IEnumerable<Txn> history)
    {
        var log = new LogFile();
        foreach (var txn in history)
            txn.WriteTo(log);
        return Vectors.Import(new() { ["log.1"] = log.Bytes() }, new() { TrustEmpty = true }).State!.Machine;
    }

    /// <summary>Describes the znodes and sessions of a state, without the list of members.</summary>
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

    /// <summary>Deletes everything that the newest snapshot makes unnecessary.</summary>
    public void Purge()
    {
        var folder = new ZooKeeperFolder(_snapshots.Keys, Files.Keys);
        foreach (var older in folder.Snapshots.Skip(1))
            _snapshots.Remove(older.Name);
        _logs.RemoveRange(0, _logs.Count - folder.LogsAfter(folder.Snapshots[0].Zxid).Count);
    }

    /// <summary>Removes transactions after the newest snapshot from history and log, as a new leader orders it.</summary>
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

    /// <summary>Replaces the newest transactions by the snapshot of a new leader. The log keeps them, and continues.</summary>
    public void Receive(Term epoch, int replaced)
    {
        for (Unwritten = 0; replaced > 0 && Last > NewestSnapshot; replaced--)
            History.RemoveAt(History.Count - 1);
        WriteSnapshot(new(epoch, 0));
    }

    /// <summary>Imports the files for a member that will then tail ZooKeeper's logs.</summary>
    public FolderImport Import(int leftToTail)
    {
        var files = Files;
        var import = new FolderImport(files.Keys, files.Keys, new() { TrustSnapshot = true, LeftToTail = leftToTail });
        while (import.Wanted is { } file)
            import.Give(files[file.Name]);
        Assert.Null(import.Refusal);
        return import;
    }

    /// <summary>Reads the logs to their end. Returns the transactions found in each round.</summary>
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
