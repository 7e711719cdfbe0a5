namespace Quorate;

/// <summary>Several reads in one request, each with its own result.</summary>
/// <remarks>Chain the reads, then call <see cref="ReadAsync"/> once. Not thread-safe.</remarks>
public sealed class ZooReadBatch
{
    private readonly ZooClient _client;
    private readonly Arena _record = new();
    private readonly List<(OpCode Op, string Path)> _operations = [];
    private readonly string _chroot;
    private bool _isSent;

    internal ZooReadBatch(ZooClient client, string chroot) => (_client, _chroot) = (client, chroot);

    /// <summary>Adds a read of a znode's data and Stat.</summary>
    public ZooReadBatch GetData(string path) => Add(OpCode.GetData, path);

    /// <summary>Adds a read of the names of a znode's children.</summary>
    public ZooReadBatch GetChildren(string path) => Add(OpCode.GetChildren, path);

    /// <summary>Sends the reads, and returns their results in order. A failed read has its error there, and affects no other.</summary>
    public async ValueTask<IReadOnlyList<ReadResult>> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (_isSent)
            throw new InvalidOperationException("This ZooReadBatch was sent already. Create a new one.");
        _isSent = true;
        if (_operations.Count == 0)
            return [];
        MultiHeader.WriteEnd(new(_record));
        var results = await _client.ReadAsync(_record.Written, cancellationToken).ConfigureAwait(IsSimulated);
        for (var i = 0; i < Math.Min(results.Count, _operations.Count); i++)
            results[i].Asked(_operations[i].Op, _operations[i].Path);
        return results.Count == _operations.Count ? results : throw ClientErrors.Undecodable(OpCode.MultiRead, null, null);
    }

    internal static IReadOnlyList<ReadResult> Read(in ServerReply answer, ref JuteReader reader)
    {
        var results = new List<ReadResult>();
        var reply = new MultiReply(answer.Body);
        while (reply.MoveNext())
            results.Add(ReadResult.Of(reply.Current));
        if (reply.Failed)
            reader.Fail();
        return results;
    }

    private ZooReadBatch Add(OpCode op, string path)
    {
        _operations.Add((op, ZnodePath.Checked(path)));
        var writer = new JuteWriter(_record);
        RequestRecord.Operation(writer, op);
        ZnodePath.Write(writer, _chroot, path);
        writer.Bool(false);   // the protocol has no watches here
        return this;
    }
}

/// <summary>The result of one read.</summary>
public sealed class ReadResult
{
    private byte[] _data = [];
    private IReadOnlyList<string> _children = [];
    private Stat _stat;

    private ReadResult()
    {
    }

    /// <summary>The error of the read, or Ok.</summary>
    public ErrorCode Error { get; private init; }

    /// <summary>The operation: GetData or GetChildren.</summary>
    public OpCode Operation { get; private set; }

    /// <summary>The path of the znode.</summary>
    public string Path { get; private set; } = "";

    /// <summary>The data of the znode; empty if it has null.</summary>
    /// <exception cref="ZooException">The read failed.</exception>
    public byte[] Data => Given(_data);

    /// <summary>The Stat of the znode. Only reads of data have it.</summary>
    /// <exception cref="ZooException">The read failed.</exception>
    public Stat Stat => Given(_stat);

    /// <summary>The names of the children, in no particular order.</summary>
    /// <exception cref="ZooException">The read failed.</exception>
    public IReadOnlyList<string> Children => Given(_children);

    internal static ReadResult Of(in MultiResult result) => new()
    {
        Error = result.Op == OpCode.Error ? result.Error : ErrorCode.Ok,
        _data = result.Data.ToArray(),
        _children = ZooClient.Names(result.Children, chrootBytes: 0, areNames: true),
        _stat = result.Stat,
    };

    internal void Asked(OpCode op, string path) => (Operation, Path) = (op, path);

    private T Given<T>(T value) => Error == ErrorCode.Ok ? value : throw ClientErrors.Of(Error, Operation, Path);
}
