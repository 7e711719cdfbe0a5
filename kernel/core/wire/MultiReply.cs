namespace Quorate.Kernel.Wire;

/// <summary>A result of a multi or multiRead, as a view of the reply (docs/protocol.md#multi-results).</summary>
internal readonly ref struct MultiResult
{
    /// <summary>
    /// The opcode of the result, which can differ from that of the request: servers before ZooKeeper 3.9 answer a create2 as a create.
    /// </summary>
    public OpCode Op { get; private init; }
    /// <summary>
    /// The error code, if <see cref="Op"/> is <see cref="OpCode.Error"/>. Ok then means that this operation was rolled back because a later
    /// operation in the multi failed.
    /// </summary>
    public ErrorCode Error { get; private init; }
    /// <summary>The path created by a create.</summary>
    public ReadOnlySpan<byte> Path { get; private init; }
    /// <summary>The data read by getData.</summary>
    public ReadOnlySpan<byte> Data { get; private init; }
    /// <summary>The names listed by getChildren.</summary>
    public PathList Children { get; private init; }
    /// <summary>The Stat, for results that have it.</summary>
    public Stat Stat { get; private init; }

    internal static MultiResult Read(scoped ref JuteReader reader, MultiHeader header)
    {
        switch (header.Op)
        {
            case OpCode.Error:
                return new() { Op = header.Op, Error = (ErrorCode)reader.Int() };
            case OpCode.Create or OpCode.Create2:
                var created = CreateReply.Read(ref reader, header.Op);
                return new() { Op = header.Op, Path = created.Path, Stat = created.Stat };
            case OpCode.SetData:
                return new() { Op = header.Op, Stat = Stat.Read(ref reader) };
            case OpCode.GetData:
                var found = DataReply.Read(ref reader);
                return new() { Op = header.Op, Data = found.Data, Stat = found.Stat };
            case OpCode.GetChildren:
                return new() { Op = header.Op, Children = PathList.Read(ref reader) };
            case OpCode.Delete or OpCode.Check:
                return new() { Op = header.Op };
            default:
                reader.Fail();
                return default;
        }
    }
}

/// <summary>The results of a multi or multiRead, in the order of its operations.</summary>
internal ref struct MultiReply(ReadOnlySpan<byte> body)
{
    private JuteReader _reader = new(body);

    /// <summary>Whether the body could not be decoded.</summary>
    public readonly bool Failed => _reader.Failed;

    public MultiResult Current { get; private set; }

    /// <summary>Returns this instance, which is its own enumerator.</summary>
    public readonly MultiReply GetEnumerator() => this;

    public bool MoveNext()
    {
        var header = MultiHeader.Read(ref _reader);
        if (_reader.Failed || header.Done)
            return false;
        Current = MultiResult.Read(ref _reader, header);
        return !_reader.Failed;
    }
}
