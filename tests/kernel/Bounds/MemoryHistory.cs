using System.Reflection;
using System.Runtime.CompilerServices;
using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;
using Quorate.Kernel.Trees;
using Quorate.Kernel.Wire;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Bounds;

/// <summary>
/// The workload of one phase of a <see cref="MemoryHistory"/>. Workloads that fill memory continue until they reach a server limit.
/// </summary>
internal enum PhaseKind
{
    Data,
    Names,
    EphemeralNames,
    /// <summary>Creates chains of nested znodes, in which every parent has exactly one child.</summary>
    Parents,
    Acls,
    /// <summary>Deletes znodes, sparing one in every <c>KeptEach</c>.</summary>
    Thin,
    /// <summary>Overwrites the data of znodes with a value of the phase's size, skipping one in every <c>KeptEach</c>.</summary>
    Resize,
    /// <summary>
    /// Sets one in every <c>KeptEach</c> watches on a long-lived connection and the rest on a second connection, which it then closes.
    /// </summary>
    Watches,
    /// <summary>Watches the same paths from many connections, and then closes all but one in every <c>KeptEach</c> connections.</summary>
    SharedWatches,
    /// <summary>Sends requests on many connections, and reads no reply.</summary>
    UnreadRequests,
    /// <summary>
    /// Queues sync requests with invalid UTF-8 paths behind a write on many connections, and then commits the writes together.
    /// </summary>
    SyncBurst,
    /// <summary>Queues getData and getChildren requests behind a write on many connections, and then commits the writes together.</summary>
    ReadBurst,
    /// <summary>Commits writes to many znodes together, while many connections watch the whole tree.</summary>
    EventBurst,
    /// <summary>Sends reads with long paths on many connections, in one batch.</summary>
    LongReads,
    CloseInSnapshot,
    FailingMultiInSnapshot,
    Restart,
}

/// <summary>
/// One phase of a memory test. <c>Bytes</c> is the length of the znode names or data that it uses. A phase that removes or resizes items
/// spares one in every <c>KeptEach</c>.
/// </summary>
internal readonly record struct Phase(PhaseKind Kind, int Bytes = 0, int KeptEach = int.MaxValue)
{
    /// <summary>Generates numbers just above the allocator's block sizes, where rounding up wastes the most memory.</summary>
    private static readonly Gen<int> AnyMagnitude =
        Gen.Select(Gen.Int[0, 15], Gen.Int[0, 8], (top, eighths) => ((8 + eighths) << top) / 8 + 1);

    public static readonly Gen<Phase> Any = Gen.Select(
        Gen.Enum<PhaseKind>(), AnyMagnitude, AnyMagnitude, (kind, bytes, keptEach) => new Phase(kind, bytes, keptEach));

    public override string ToString() => $"{Kind}({Bytes}, {KeptEach})";
}

/// <summary>
/// A test harness that runs a sequence of workload phases on a real server, with the default limits for 64 MiB of memory. After each phase,
/// it asserts that the server retains no more memory than those limits allow (kernel/docs/design/limits.md#memory).
/// </summary>
internal sealed class MemoryHistory
{
    private const int Frame = 128 << 10, Crowd = 40;

    /// <summary>
    /// The bound on buffered effects: the amount that the driver lets accumulate, plus the largest reply (to a setWatches).
    /// </summary>
    private const int EffectBytes = (4 << 20) + 8 * Frame;

    /// <summary>
    /// How many znode slots a snapshot scans per second on an idle server (kernel/docs/design/snapshots.md#moving-cursor).
    /// </summary>
    private const double SnapshotSlotsPerSecond = 128_000;

    private static readonly Limits Limits = MemoryBudgets.Apply(new() { FrameBytes = Frame }, available: 64 << 20);

    /// <summary>
    /// An upper bound on the size of one snapshot write: the in-flight limit plus the cursor's overflow limit, each of which one record may
    /// exceed, plus one chunk.
    /// </summary>
    private static readonly long SnapshotBytes = Limits.SnapshotBytesInFlight + TreeCursor.OverflowBytes + 3 * Frame;

    /// <summary>
    /// An upper bound on the buffers that are not included in the server's own memory accounting. A buffer that grows by doubling is
    /// counted at twice its content.
    /// </summary>
    private static readonly long Buffers = 2 * SnapshotBytes
        + 4 * Limits.LogRingBytes       // the in-memory log, its entry headers, and the journal's write buffers
        + 2 * FileScan.ReadBytes        // the read buffer for recovery
        + 2 * 40 * Limits.EphemeralsPerSession   // the lists of changes and freed blobs when a session's ephemerals are deleted
        + (1 << 20);                    // the undo log, and all small tables

    private readonly SoloWorld _world = SoloWorld.Serving(new() { SnapshotsKept = 1, SegmentBytes = 64 << 10 }, Limits);
    private readonly List<string> _paths = [];
    private WorldClient _client, _keeper;
    private int _names, _largestWrite;

    public MemoryHistory()
    {
        (_client, _keeper) = (Connect(), Connect());
        _world.DiskRequested = request => _largestWrite = Math.Max(_largestWrite, request.Bytes.Length);
    }

    /// <summary>The peak memory usage of the znode tree, as a fraction of its allowed maximum.</summary>
    public double TreeShare { get; private set; }

    /// <summary>The peak memory usage of watches and requests, as a fraction of its allowed maximum.</summary>
    public double ClientShare { get; private set; }

    /// <summary>The peak memory usage outside the server's own accounting, as a fraction of its allowed maximum.</summary>
    public double BufferShare { get; private set; }

    /// <summary>The peak size of the server's effects buffer, as a fraction of its allowed maximum.</summary>
    public double EffectShare => (double)_world.LargestEffects / EffectBytes;

    public static long TreeBound(Limits limits) => (limits.StateBytes + limits.FrameBytes) * 7 / 5 + (4 << 20);

    public static long ClientBound(Limits limits) => limits.ClientBytes + Blobs.SpareBytes;

    public MemoryHistory Run(params Phase[] phases)
    {
        foreach (var phase in phases)
        {
            Perform(phase);
            Measure();
        }
        _world.CheckInvariants();
        return this;
    }

    private void Measure()
    {
        // Measure the server's object graph by reflection, so that the check does not rely on the server's own memory accounting.
        var reachable = ReachableBytes();
        var (counted, tree) = (_world.Server.RetainedBytes, _world.Server.Machine.Tree.RetainedBytes);
        TreeShare = Math.Max(TreeShare, (double)tree / TreeBound(Limits));
        ClientShare = Math.Max(ClientShare, (double)(counted - tree) / ClientBound(Limits));
        BufferShare = Math.Max(BufferShare, (double)(reachable - counted) / Buffers);
        Assert.True(TreeShare <= 1 && ClientShare <= 1 && BufferShare <= 1, $"{reachable} bytes, {counted} counted, {tree} in the tree");
        Assert.InRange(_largestWrite, 0, SnapshotBytes);
        Assert.InRange(_world.LargestEffects, 0, EffectBytes);
    }

    /// <summary>Returns the size of all objects reachable from the server, including the unused capacity of collections.</summary>
    private long ReachableBytes()
    {
        var (seen, unvisited, bytes) = (new HashSet<object>([_world], ReferenceEqualityComparer.Instance), new Stack<object?>(), 0L);
        for (unvisited.Push(_world.Server); unvisited.TryPop(out var value);)
        {
            if (value?.GetType() is not { IsPrimitive: false } type || (!type.IsValueType && !seen.Add(value)))
                continue;
            if (value is Array array)
            {
                bytes += array.LongLength * RuntimeHelpers.SizeOf(type.GetElementType()!.TypeHandle);
                if (HasReferences(type.GetElementType()!))
                    foreach (var item in array)
                        unvisited.Push(item);
            }
            else if (value is string text)
                bytes += text.Length * sizeof(char);
            else
                foreach (var field in FieldsOf(type))
                {
                    bytes += type.IsValueType ? 0 : RuntimeHelpers.SizeOf(field.FieldType.TypeHandle);
                    unvisited.Push(field.GetValue(value));
                }
        }
        return bytes;

        static bool HasReferences(Type type) =>
            !type.IsValueType || (!type.IsPrimitive && FieldsOf(type).Any(static field => HasReferences(field.FieldType)));

        static FieldInfo[] FieldsOf(Type type) => type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic);
    }

    private void Perform(Phase phase)
    {
        var text = new string('x', phase.Bytes);
        var fitting = (int)(Limits.StateBytes / (StateBudget.ZnodeBytes + phase.Bytes) + 1);
        switch (phase.Kind)
        {
            case PhaseKind.Data:
                Repeat(fitting, _ => _client.Create(NewPath(""), text));
                break;
            case PhaseKind.Names or PhaseKind.EphemeralNames:
                Repeat(fitting, _ => _client.Create(NewPath(text), flags: phase.Kind == PhaseKind.Names ? 0 : 1));
                break;
            case PhaseKind.Parents:
                Repeat(fitting, i => _client.Create(i % 8 == 0 ? NewPath("") : RecordPath(_paths[^1] + "/c"), text));
                break;
            case PhaseKind.Acls:
                var entries = Math.Min(phase.Bytes / 16 + 1, Limits.AclEntries - 1);
                var lists = (int)(Limits.StateBytes / StateBudget.BytesOf(1, 0, aclBytes: 16 * (entries + 1)));
                Repeat(lists, _ => _client.Send(RequestFrames.Create(1, NewPath(""), acl: Acl(entries))));
                break;
            case PhaseKind.Thin:
                Repeat(_paths.Count, i => i % phase.KeptEach == 0 ? _client : _client.Delete(_paths[^(i + 1)]));
                break;
            case PhaseKind.Resize:
                Repeat(Math.Min(_paths.Count, 2 * fitting), i => i % phase.KeptEach == 0 ? _client : _client.Set(_paths[i], text));
                break;
            case PhaseKind.Watches:
                var watcher = Connect();
                _keeper = _keeper.IsGone ? Connect() : _keeper;
                for (var i = 0; i < Limits.ClientBytes / (phase.Bytes + 80) && !watcher.IsGone; i++)
                    (i % phase.KeptEach == 0 ? _keeper : watcher).Exists($"/{_names++:x}{text}", watch: true).SendAll();
                Measure();
                _world.Close(watcher);
                break;
            case PhaseKind.SharedWatches:
                WatchTogether(text, phase.KeptEach);
                break;
            case PhaseKind.UnreadRequests:
                SendWithoutReading(text);
                break;
            case PhaseKind.SyncBurst:
                var sync = RequestFrames.Request(1, OpCode.Sync, writer => writer.Buffer([.. Enumerable.Repeat((byte)0xFF, phase.Bytes)]));
                var syncs = Math.Clamp(Limits.ClientBytes * 7 / 16 / Crowd / (2 * phase.Bytes + 200), 1, 200);
                ReleaseAtOnce(client => Enumerable.Range(0, (int)syncs).Aggregate(client.Exists("/"), (_, _) => client.Send(sync)));
                break;
            case PhaseKind.ReadBurst:
                ReleaseAtOnce(client => client.Get(_paths.LastOrDefault("/")).Children("/"));
                break;
            case PhaseKind.EventBurst:
                NotifyAtOnce();
                break;
            case PhaseKind.LongReads:
                SendInOneBatch(RequestFrames.Read(1, OpCode.Exists, "/" + text));
                break;
            case PhaseKind.CloseInSnapshot:
                InSnapshot(_client.CloseSession());
                _client = Connect();
                break;
            case PhaseKind.FailingMultiInSnapshot:
                var sets = _paths.Where(static path => path.Length < 32).TakeLast(2000).Select(path => MultiOperations.Set(path, ""));
                InSnapshot(_client.Multi([.. sets, MultiOperations.Check("/missing")]));
                break;
            case PhaseKind.Restart:
                _world.KillAndRestart();
                (_client, _keeper) = (Connect(), Connect());
                break;
        }
        _paths.RemoveAll(path => _world.Server.Machine.Tree.Find(System.Text.Encoding.UTF8.GetBytes(path)) < 0);
    }

    private void WatchTogether(string text, int keptEach)
    {
        var clients = ConnectCrowd();
        for (var i = 0; i < Limits.ClientBytes / (text.Length + Crowd * WatchTable.WatchBytes); i++)
        {
            var path = $"/{_names++:x}{text}";
            _world.Batch(() => clients.ForEach(client => client.Exists(path, watch: true).SendAll()));
        }
        Measure();
        foreach (var client in clients.Where((_, i) => (i + 1) % keptEach != 0))
            _world.Close(client);
    }

    private void SendWithoutReading(string text)
    {
        var clients = ConnectCrowd();
        foreach (var client in clients)
        {
            _world.Deliver(InputKind.ClientStalled, client.Id.Value, default);
            for (var i = 0; i < Math.Min(Limits.RequestsPerConnection, Limits.RequestBytesPerConnection / (text.Length + 1)); i++)
                client.Exists("/" + text);
            client.SendAll();
        }
        Measure();
        clients.ForEach(_world.Close);
    }

    /// <summary>
    /// Queues the given requests behind a pending write on many connections. Then commits the writes together, so that all replies become
    /// due simultaneously.
    /// </summary>
    private void ReleaseAtOnce(Func<WorldClient, WorldClient> requests)
    {
        var clients = ConnectCrowd();
        _world.SlowDisk = true;
        clients.ForEach(client => requests(client.Delete("/missing")).SendAll());
        CommitAndClose(clients);
    }

    private void NotifyAtOnce()
    {
        var clients = ConnectCrowd();
        clients.ForEach(static client => client.AddWatch("/", mode: 1).SendAll());
        _world.SlowDisk = true;
        Repeat(Math.Min(_paths.Count, 200), i => _client.Set(_paths[^(i + 1)], ""));
        CommitAndClose(clients);
    }

    private void SendInOneBatch(byte[] request)
    {
        var clients = ConnectCrowd();
        clients.ForEach(static client => Enumerable.Range(0, 16).Aggregate(client, static (same, _) => same.Exists("/")).SendAll());
        _world.Batch(() =>
        {
            clients.ForEach(client => Enumerable.Range(0, 16).Aggregate(client, (same, _) => same.Send(request)).SendAll());
            Measure();
        });
        clients.ForEach(_world.Close);
    }

    private void CommitAndClose(List<WorldClient> clients)
    {
        _world.SlowDisk = false;
        _world.Finish();
        clients.ForEach(_world.Close);
    }

    private List<WorldClient> ConnectCrowd() => [.. Enumerable.Range(0, Crowd).Select(_ => Connect())];

    private void InSnapshot(WorldClient sender)
    {
        _world.SlowDisk = true;
        _world.Execute(OperatorRequest.Snapshot);
        sender.SendAll();
        _world.SlowDisk = false;
        _world.Finish();
        Measure();
        _world.Wait(0.2 + _world.Server.Machine.Tree.HighWater / SnapshotSlotsPerSecond);
        Assert.False(_world.Server.Machine.Tree.IsInSnapshot);
    }

    private void Repeat(int count, Func<int, WorldClient> request)
    {
        _client = _client.IsGone ? Connect() : _client;
        for (var i = 0; i < count; i++)
            if (request(i) is var client && (i % 32 == 31 || i == count - 1))
                client.SendAll();
    }

    private Action<JuteWriter> Acl(int entries) => writer => RequestFrames.Acl(
        writer, [(31, "world", "anyone"), .. Enumerable.Range(0, entries).Select(i => (_names * 32, "ip", $"::{i:x}"))]);

    private string NewPath(string name) => RecordPath($"/{_names++:x}{name}");

    private string RecordPath(string path)
    {
        _paths.Add(path);
        return path;
    }

    private WorldClient Connect()
    {
        // Do not assert that the session is granted, because a server at its memory limit may reject it.
        var client = _world.Open().Handshake(0, new byte[16], timeout: 40_000).SendAll();
        client.IgnoresReplies = true;
        return client;
    }
}
