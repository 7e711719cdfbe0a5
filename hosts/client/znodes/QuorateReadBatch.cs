namespace Quorate;

/// <summary>Represents a batch of reads that is sent as one request. Each read has its own result.</summary>
/// <remarks>Chain the reads, then call <see cref="ReadAsync"/> once. This class is not thread-safe.</remarks>
public sealed class QuorateReadBatch
{
    private readonly QuorateSession _session;
    private readonly Arena _record = new();
    private readonly List<(OpCode Op, string Path)> _operations = [];
    private readonly string _chroot;
    private bool _isSent;

    internal QuorateReadBatch(QuorateSession session, string chroot) => (_session, _chroot) = (session, chroot);

    /// <summary>Adds an operation that reads a znode's data and Stat.</summary>
    public QuorateReadBatch GetData(string path) => Add(OpCode.GetData, path);

    /// <summary>Adds an operation that lists a znode's children.</summary>
    public QuorateReadBatch GetChildren(string path) => Add(OpCode.GetChildren, path);

    /// <summary>
    /// Sends the reads and returns their results in order. A failed read reports the error in its result and does not affect the others.
    /// </summary>
    public async ValueTask<IReadOnlyList<ReadResult>> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (_isSent)
            throw new InvalidOperationException("This QuorateReadBatch has already been sent. Create a new one.");
        _isSent = true;
        if (_operations.Count == 0)
            return [];
        MultiHeader.WriteEnd(new(_record));
        var results = await _session.ReadAsync(_record.Written, cancellationToken).ConfigureAwait(IsSimulated);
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

    private QuorateReadBatch Add(OpCode op, string path)
    {
        _operations.Add((op, ZnodePath.Checked(path)));
        var writer = new JuteWriter(_record);
        RequestRecord.Operation(writer, op);
        ZnodePath.Write(writer, _chroot, path);
        writer.Bool(false);   // the protocol has no watches here
        return this;
    }
}

/// <summary>Represents the result of one read in a batch.</summary>
public sealed class ReadResult
{
    private byte[] _data = [];
    private IReadOnlyList<string> _children = [];
    private Stat _stat;

    private ReadResult()
    {
    }

    /// <summary>Gets the error code, or Ok if the read succeeded.</summary>
    public ErrorCode Error { get; private init; }

    /// <summary>Gets the operation: GetData or GetChildren.</summary>
    public OpCode Operation { get; private set; }

    /// <summary>Gets the path of the znode.</summary>
    public string Path { get; private set; } = "";

    /// <summary>Gets the znode's data, or an empty array if the data is <see langword="null"/>.</summary>
    /// <exception cref="QuorateException">The read failed.</exception>
    public byte[] Data => Given(_data);

    /// <summary>Gets the znode's Stat. Available only for GetData reads.</summary>
    /// <exception cref="QuorateException">The read failed.</exception>
    public Stat Stat => Given(_stat);

    /// <summary>Gets the names of the children, in no particular order.</summary>
    /// <exception cref="QuorateException">The read failed.</exception>
    public IReadOnlyList<string> Children => Given(_children);

    internal static ReadResult Of(in MultiResult result) => new()
    {
        Error = result.Op == OpCode.Error ? result.Error : ErrorCode.Ok,
        _data = result.Data.ToArray(),
        _children = QuorateSession.Names(result.Children, chrootBytes: 0, areNames: true),
        _stat = result.Stat,
    };

    internal void Asked(OpCode op, string path) => (Operation, Path) = (op, path);

    private T Given<T>(T value) => Error == ErrorCode.Ok ? value : throw ClientErrors.Of(Error, Operation, Path);
}
