namespace Quorate.Simulation.Actors;

/// <summary>
/// Generates random requests of all kinds. They use only a few paths, so that the requests of different clients conflict.
/// </summary>
/// <remarks>
/// Requests depend only on the random numbers of the current step and on the names of sequential znodes that the client has learnt. A step
/// that is removed from a scenario therefore changes the other steps very little.
/// </remarks>
internal sealed partial class RequestGenerator
{
    private const int SequentialPathsMax = 8;
    private static readonly string[] Names = ["a", "b", "c"];
    private static readonly Acl Shared =
        new([new(Permissions.Read | Permissions.Create | Permissions.Delete | Permissions.Admin, "world", "anyone")]);
    private static readonly Acl Mine =
        new([new(Permissions.All, "auth", ""), new(Permissions.Read | Permissions.Delete, "world", "anyone")]);
    private static readonly Acl Hidden =
        new([new(Permissions.All, "auth", ""), new(Permissions.All & ~Permissions.Read, "world", "anyone")]);
    private static readonly Acl Empty = new([]);

    private readonly Workload _workload;
    private readonly int _client, _frameBytes;
    private readonly List<(int Weight, Func<SeededRandom, Request> Draw)> _kinds = [];
    private readonly List<string> _sequentialPaths = [];
    private readonly int _weights;
    private int _nextSequential, _deepCreates, _bulkRequests;
    private int _step;
    private bool _hasSynced;

    public RequestGenerator(Workload workload, int client, int frameBytes)
    {
        (_workload, _client, _frameBytes) = (workload, client, frameBytes);
        _kinds.AddRange(
        [
            (180, Create),
            (100, random => new Request.Delete(AnyPath(random), Version(random))),
            (120, random => new Request.SetData(AnyPath(random), Data(random), Version(random))),
            (110, random => Read(OpCode.GetData, random)),
            (80, random => Read(OpCode.Exists, random)),
            (50, random => Read(OpCode.GetChildren, random)),
            (50, random => Read(OpCode.GetChildren2, random)),
            (40, random => new Request.Sync(Path(random))),
            (80, random => new Request.Multi(Several(random, Part))),
            (30, random =>
                new Request.MultiRead(
                    [.. Several(random, d => new Request.Read(One(d, 2) ? OpCode.GetData : OpCode.GetChildren, Path(d)))])),
            (15, random => new Request.Read(OpCode.GetAcl, AnyPath(random))),
            (15, random =>
                new Request.Read(
                    OpCode.GetEphemerals, workload.KeepsToOneIsland ? Island(random) + "/" : One(random, 2) ? "/" : Island(random))),
            (15, random => new Request.Read(OpCode.GetAllChildrenNumber, Path(random))),
            (10, _ => new Request.Plain(OpCode.WhoAmI)),
        ]);
        if (workload.Misuses)
            _kinds.AddRange(
            [
                (5, random => new Request.DeleteContainer(AnyPath(random))),
                // A check is valid only inside a multi, so the server rejects this request and closes the connection.
                (4, random => new Request.Check(AnyPath(random), Version(random))),
                (5, random => new Request.Create(OpCode.Create, Island(random) + "//wrong/", null, Acl.Open)),
            ]);
        if (workload.Watches)
            _kinds.AddRange(
            [
                (20, random => new Request.AddWatch(Path(random), One(random, 2))),
                (15, random => new Request.Watches(OpCode.RemoveWatches, Path(random), 1 + (int)random.Below(5))),
                (10, random => new Request.Watches(OpCode.CheckWatches, Path(random), 1 + (int)random.Below(5))),
            ]);
        if (workload.Acls)
            _kinds.AddRange(
            [
                (20, random => new Request.SetAcl(PathBelowRoot(random), List(random), Version(random))),
                (8, random => new Request.Auth("digest", Encoding.UTF8.GetBytes($"user{random.Below(2)}:secret"))),
                (1, _ => new Request.Auth("unheard-of", [])),
            ]);
        AddUnusualKinds();
        _weights = _kinds.Sum(kind => kind.Weight);
    }

    public Request Draw(SeededRandom random, int step)
    {
        _step = step;
        if (_workload.Syncs && One(random, 2))
            return new Request.Sync(Path(random));
        if (_workload.OnlyReads)
            return Read(random.Below(3) switch { 0 => OpCode.GetData, 1 => OpCode.Exists, _ => OpCode.GetChildren2 }, random);
        if (step < (_workload.KeepsToOneIsland ? 1 : _workload.Islands))
            return new Request.Create(
                OpCode.Create, _workload.KeepsToOneIsland ? Island(random) : IslandOf(_client + step), Data(random), Acl.Open);
        if (_workload.Lists && !One(random, 3))
            return One(random, 4) ? Read(OpCode.Exists, random) : new Request.Read(OpCode.GetChildren2, Island(random), Watch: true);
        if (_workload.KeepsEphemerals || _workload.Lists)
            return One(random, 32)
                ? new Request.Read(OpCode.GetEphemerals, "/")
                : new Request.Create(OpCode.Create, $"{Island(random)}/s-", Data(random), Acl.Open, (int)ZnodeKind.EphemeralSequential);
        if (_workload.KeepsToOneIsland && _hasSynced)
        {
            // Follow each sync with a read. Only such reads must be linearizable, so only they can be checked for linearizability.
            _hasSynced = false;
            return Read(One(random, 2) ? OpCode.GetData : OpCode.Exists, random);
        }
        var request = Draw(random);
        _hasSynced = request is Request.Sync;
        return request;
    }

    /// <summary>
    /// Remembers the path from the reply to a successful sequential create, so that later requests can target that znode.
    /// </summary>
    public void Learn(Request request, ReadOnlySpan<byte> answer)
    {
        if (request is not Request.Create { Flags: 2 or 3 or 6 })
            return;
        var path = Encoding.UTF8.GetString(new JuteReader(answer).NonNull());
        if (_sequentialPaths.Count < SequentialPathsMax)
            _sequentialPaths.Add(path);
        else
            _sequentialPaths[_nextSequential++ % SequentialPathsMax] = path;
    }

    private Request Draw(SeededRandom random)
    {
        var place = (int)random.Below((ulong)_weights);
        foreach (var (weight, draw) in _kinds)
            if ((place -= weight) < 0)
                return draw(random);
        throw new InvalidOperationException("The weights do not add up.");
    }

    private static bool One(SeededRandom random, ulong of) => random.Below(of) == 0;

    private static T[] Several<T>(SeededRandom random, Func<SeededRandom, T> draw) =>
        [.. Enumerable.Range(0, 1 + (int)random.Below(4)).Select(_ => draw(random))];

    private static int Version(SeededRandom random) => One(random, 3) ? (int)random.Below(4) : -1;

    private string IslandOf(int number) => $"/{(_workload.KeepsToOneIsland ? "isle" : "i")}{number % _workload.Islands}";

    private string Island(SeededRandom random) =>
        IslandOf(_workload.KeepsToOneIsland ? _client : (int)random.Below((ulong)_workload.Islands));

    /// <summary>Returns a random path. Its znode need not exist.</summary>
    private string Path(SeededRandom random)
    {
        if (!_workload.KeepsToOneIsland && One(random, 32))
            return "/";
        var island = Island(random);
        return random.Below(8) switch
        {
            0 => island,
            < 6 => $"{island}/{Name(random)}",
            _ => $"{island}/{Name(random)}/{Name(random)}",
        };
    }

    /// <summary>Returns a random path, or the path of a sequential znode that the client created.</summary>
    private string AnyPath(SeededRandom random) =>
        _sequentialPaths.Count > 0 && One(random, 5) ? _sequentialPaths[(int)random.Below((ulong)_sequentialPaths.Count)]
        : Path(random);

    /// <summary>
    /// Returns a random path other than the root, for setACL. <c>Probe</c> clients create their znodes under the root, so its ACL must stay
    /// open.
    /// </summary>
    private string PathBelowRoot(SeededRandom random) => AnyPath(random) is var path && path == "/" ? IslandOf(_client) : path;

    private string Name(SeededRandom random) => random.Below((ulong)_workload.KnownNames) is var name && name < (ulong)Names.Length
        ? Names[name]
        : $"n{name}";

    private byte[]? Data(SeededRandom random) => random.Below(64) switch
    {
        0 => new byte[2000],
        < 4 => null,
        < 8 => [],
        _ => Encoding.UTF8.GetBytes($"{_client}.{_step}.{random.Below(100)}"),
    };

    private Acl? List(SeededRandom random) => random.Below(16) switch
    {
        0 => Empty,
        1 => null,
        < 4 => Mine,
        < 6 => Shared,
        < 8 => Hidden,
        _ => Acl.Open,
    };

    private Request.Read Read(OpCode op, SeededRandom random) =>
        new(op, AnyPath(random), _workload.Watches && (_workload.WatchesReads || One(random, 3)));

    private Request.Create Create(SeededRandom random)
    {
        var acl = _workload.Acls && One(random, 8) ? List(random) : Acl.Open;
        var op = One(random, 2) ? OpCode.Create : OpCode.Create2;
        var kind = random.Below(20) switch
        {
            < 4 when _workload.Ephemerals => ZnodeKind.Ephemeral,
            < 6 when _workload.Ephemerals => ZnodeKind.EphemeralSequential,
            < 9 => ZnodeKind.PersistentSequential,
            9 when _workload.Containers => ZnodeKind.Container,
            10 when _workload.Containers => ZnodeKind.PersistentTtl,
            11 when _workload.Containers => ZnodeKind.PersistentSequentialTtl,
            _ => ZnodeKind.Persistent,
        };
        var path = kind is ZnodeKind.EphemeralSequential or ZnodeKind.PersistentSequential or ZnodeKind.PersistentSequentialTtl
            ? $"{Path(random).TrimEnd('/')}/s-"
            : Path(random);
        return kind switch
        {
            ZnodeKind.Container => new(OpCode.CreateContainer, path, Data(random), acl, (int)kind),
            ZnodeKind.PersistentTtl or ZnodeKind.PersistentSequentialTtl =>
                new(OpCode.CreateTtl, path, Data(random), acl, (int)kind, 1000 + (long)random.Below(20_000)),
            _ => new(op, path, Data(random), acl, (int)kind),
        };
    }

    /// <summary>Returns an operation for a multi. A null ACL is not used, since it would make the whole request malformed.</summary>
    private Request Part(SeededRandom random) => random.Below(8) switch
    {
        < 3 => Create(random) switch { { Acl: null } create => create with { Acl = Empty }, var create => create },
        < 5 => new Request.Delete(AnyPath(random)),
        < 7 => new Request.SetData(AnyPath(random), Data(random)),
        _ => new Request.Check(AnyPath(random), Version(random)),
    };
}
