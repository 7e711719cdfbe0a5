using System.Collections.Immutable;

namespace Quorate.Simulation.Checking;

/// <summary>
/// A small tree as an immutable value, used as the sequential specification for <see cref="WingGong"/>. It has neither zxids nor times. It
/// only defines the result and the next state of an operation.
/// </summary>
internal sealed class IslandModel : ISequentialModel<IslandModel, Operation>
{
    private sealed record Node(byte[]? Data, int Version, int Creates, int Children, ulong Fingerprint);

    public static readonly IslandModel Empty = new(ImmutableDictionary.Create<string, Node>(StringComparer.Ordinal), 0);

    private readonly ImmutableDictionary<string, Node> _nodes;

    private IslandModel(ImmutableDictionary<string, Node> nodes, ulong print) => (_nodes, Fingerprint) = (nodes, print);

    /// <summary>A 64-bit hash of the state. The chance of a collision is negligible.</summary>
    public ulong Fingerprint { get; }

    /// <inheritdoc/>
    public bool TryStep(Operation operation, out IslandModel next) => TryStep(operation.Request, operation.Answer, out next);

    /// <summary>
    /// Returns whether the given request can produce the given reply in this state, and sets <paramref name="next"/> to the resulting
    /// state. A null reply means that the outcome is unknown, and is always accepted.
    /// </summary>
    public bool TryStep(Request request, Answer? answer, out IslandModel next)
    {
        if (request is Request.Multi multi)
            return TryAll(multi, answer, out next);
        var expected = Answer(request, out next);
        return answer is null || (answer.Error == expected.Error && (answer.Error != ErrorCode.Ok || Agrees(expected, answer)));
    }

    /// <summary>Returns the answer to an operation in this state, and the next state.</summary>
    public Answer Answer(Request request, out IslandModel next)
    {
        var error = Step(request, out next, out var answer);
        return error == ErrorCode.Ok ? answer : new(error, Zxid.Zero);
    }

    private bool TryAll(Request.Multi multi, Answer? answer, out IslandModel next)
    {
        next = this;
        for (var i = 0; i < multi.Parts.Count; i++)
        {
            var error = next.Step(multi.Parts[i], out var after, out var expected);
            var given = answer?.Parts?.ElementAtOrDefault(i);
            if (error != ErrorCode.Ok)
            {
                next = this;   // a failed multi rolls back all of its operations
                return answer is null || given?.Error == error;
            }
            if (given is { Error: ErrorCode.Ok } && !Agrees(expected, given))
                return false;
            next = after;
        }
        return answer is null || answer.Parts!.All(part => part.Error == ErrorCode.Ok);
    }

    private ErrorCode Step(Request request, out IslandModel next, out Answer expected)
    {
        (next, expected) = (this, new(ErrorCode.Ok, Zxid.Zero));
        var node = _nodes.GetValueOrDefault(request.Path);
        switch (request)
        {
            case Request.Create create:
                return Create(create, out next, ref expected);
            case Request.Delete delete:
                if (node is null)
                    return ErrorCode.NoNode;
                if (delete.Version != -1 && delete.Version != node.Version)
                    return ErrorCode.BadVersion;
                if (node.Children > 0)
                    return ErrorCode.NotEmpty;
                next = With(delete.Path, null);
                if (next._nodes.GetValueOrDefault(PathRules.Parent(delete.Path)) is { } left)
                    next = next.With(PathRules.Parent(delete.Path), left with { Children = left.Children - 1 });
                return ErrorCode.Ok;
            case Request.SetData set:
                if (node is null)
                    return ErrorCode.NoNode;
                if (set.Version != -1 && set.Version != node.Version)
                    return ErrorCode.BadVersion;
                node = node with { Data = set.Data, Version = node.Version + 1 };
                next = With(set.Path, node);
                expected = expected with { Stat = StatOf(node) };
                return ErrorCode.Ok;
            case Request.Check check:
                return node is null ? ErrorCode.NoNode
                    : check.Version != -1 && check.Version != node.Version ? ErrorCode.BadVersion : ErrorCode.Ok;
            default:
                if (node is null)
                    return ErrorCode.NoNode;
                var lists = request.Op is OpCode.GetChildren or OpCode.GetChildren2;
                expected = expected with { Stat = StatOf(node), Data = node.Data, Names = lists ? NamesBelow(request.Path) : null };
                return ErrorCode.Ok;
        }
    }

    private ErrorCode Create(Request.Create create, out IslandModel next, ref Answer expected)
    {
        next = this;
        var above = PathRules.Parent(create.Path);
        var parent = _nodes.GetValueOrDefault(above);
        if (parent is null && above != PathRules.Root)
            return ErrorCode.NoNode;
        var isSequential = create.Flags is 2 or 3;
        var path = isSequential ? create.Path + parent!.Creates.ToString("D10", CultureInfo.InvariantCulture) : create.Path;
        if (_nodes.ContainsKey(path))
            return ErrorCode.NodeExists;
        var node = new Node(create.Data, 0, 0, 0, 0);
        next = With(path, node);
        if (parent is not null)
            next = next.With(above, parent with { Creates = parent.Creates + 1, Children = parent.Children + 1 });
        expected = expected with { Path = path, Stat = StatOf(node) };
        return ErrorCode.Ok;
    }

    private List<string> NamesBelow(string path) =>
        [.. _nodes.Keys.Where(other => other != path && PathRules.Parent(other) == path)
            .Select(PathRules.Name).Order(StringComparer.Ordinal)];

    private IslandModel With(string path, Node? node)
    {
        var print = Fingerprint - (_nodes.TryGetValue(path, out var old) ? old.Fingerprint : 0);
        if (node is null)
            return new(_nodes.Remove(path), print);
        node = node with { Fingerprint = FingerprintOf(path, node) };
        return new(_nodes.SetItem(path, node), print + node.Fingerprint);
    }

    private static ulong FingerprintOf(string path, Node node)
    {
        var print = Hash64.Bytes(MemoryMarshal.AsBytes(path.AsSpan()), Hash64.Bytes(node.Data, node.Data is null ? 1UL : 2UL));
        print = Hash64.Bits(print ^ ((ulong)node.Version << 32 | (uint)node.Creates));
        return Hash64.Bits(print ^ (uint)node.Children);
    }

    /// <summary>Returns the given znode's Stat. Fields that this model does not track, such as zxids and times, are zero.</summary>
    private static Stat StatOf(Node node) => new()
    {
        Czxid = default,
        Mzxid = default,
        Pzxid = default,
        Ctime = 0,
        Mtime = 0,
        Version = node.Version,
        Cversion = (2 * node.Creates) - node.Children,
        Aversion = 0,
        EphemeralOwner = default,
        DataLength = node.Data?.Length ?? 0,
        NumChildren = node.Children,
    };

    private static bool Agrees(Answer expected, Answer actual) =>
        (actual.Path is null || actual.Path == expected.Path)
        && (actual.Stat is not { } stat || Same(expected.Stat!.Value, stat))
        && (actual.Data is null || actual.Data.AsSpan().SequenceEqual(expected.Data))
        && (actual.Names is null || actual.Names.Order(StringComparer.Ordinal).SequenceEqual(expected.Names!));

    private static bool Same(Stat expected, Stat actual) => (expected.Version, expected.Cversion, expected.NumChildren, expected.DataLength)
        == (actual.Version, actual.Cversion, actual.NumChildren, actual.DataLength);
}
