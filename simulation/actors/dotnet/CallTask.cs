namespace Quorate.Simulation.Actors;

/// <summary>
/// A task that reads and writes a few znodes, either through the <c>QuorateConnection</c> or directly through its current session.
/// </summary>
internal sealed class CallTask(DotnetProgram program) : DotnetTask(program)
{
    private const int PipelineMax = 5;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromMilliseconds(500);

    /// <summary>The znodes that are created and deleted.</summary>
    public static readonly string[] Paths =
        [.. ((string[])["/a", "/a", "/b", "/ab", "/a/a", "/a/b"]).Select(static it => ApiPaths.Data + it)];

    protected override async Task Round()
    {
        var path = Any<string>(Paths);
        // Use both APIs, because they differ once the session has ended: a call on the session must fail, whereas a call on the connection
        // waits for a new session.
        var session = OneIn(2) ? Connection.Current : null;
        await (Random.Below(16) switch
        {
            < 3 => Create(session, path),
            < 5 => Delete(session, path),
            < 8 => SetData(session, OneIn(4) ? ApiPaths.Data : path),
            < 10 => Transaction(session),
            < 11 => Pipeline(Connection.Current!),
            < 14 => Read(session, path),
            _ => CallSession(Connection.Current!, path),
        });
    }

    private static Acl AclOf(IReadOnlyList<AclRule> rules) =>
        new([.. rules.Select(static rule => new AclItem(rule.Permissions, rule.Scheme, rule.Id))]);

    private static Answer AnswerOf(ReadResult read) => read switch
    {
        { Error: not ErrorCode.Ok } => new(read.Error, default),
        { Operation: OpCode.GetData } => Ok with { Data = read.Data, Stat = read.Stat },
        _ => Ok with { Names = read.Children },
    };

    private byte[] NewData() => Encoding.UTF8.GetBytes(NewText());

    private int AnyVersion() => OneIn(4) ? (int)Random.Below(3) : QuorateSession.AnyVersion;

    private Request.Create NewCreate(string path)
    {
        var kind = OneIn(3) ? Any(ZnodeKind.Ephemeral, ZnodeKind.Container, ZnodeKind.PersistentTtl) : ZnodeKind.Persistent;
        // No task deletes sequential znodes, so keep them rare and ephemeral.
        if (OneIn(30))
            return new(OpCode.Create2, ApiPaths.Data + "/s", NewData(), AclOf(Program.DefaultAcl), (int)ZnodeKind.EphemeralSequential);
        var create = new Request.Create(OpCode.Create2, path, NewData(), AclOf(Program.DefaultAcl), (int)kind);
        return kind switch
        {
            ZnodeKind.Container => create with { Op = OpCode.CreateContainer },
            ZnodeKind.PersistentTtl => create with { Op = OpCode.CreateTtl, Ttl = (long)TimeToLive.TotalMilliseconds },
            _ => create,
        };
    }

    private Task<CallResult<CreatedZnode>> Create(QuorateSession? session, string path)
    {
        var create = NewCreate(path);
        var kind = (ZnodeKind)create.Flags;
        TimeSpan? life = create.Op == OpCode.CreateTtl ? TimeToLive : null;
        return Send(
            create,
            token => session?.CreateAsync(Local(create.Path), create.Data, kind, null, life, token)
                ?? Connection.CreateAsync(Local(create.Path), create.Data, kind, null, life, token),
            created => Ok with { Path = Program.Absolute(created.Path), Stat = created.Stat });
    }

    private Task<CallResult<bool>> Delete(QuorateSession? session, string path)
    {
        var version = AnyVersion();
        return Send(
            new Request.Delete(path, version),
            token => WithResult(session?.DeleteAsync(Local(path), version, token) ?? Connection.DeleteAsync(Local(path), version, token)),
            static _ => Ok);
    }

    private Task<CallResult<Stat>> SetData(QuorateSession? session, string path)
    {
        var write = new Request.SetData(path, NewData(), AnyVersion());
        return Send(
            write,
            token => session?.SetDataAsync(Local(path), write.Data, write.Version, token)
                ?? Connection.SetDataAsync(Local(path), write.Data, write.Version, token),
            static stat => AnswerOf(stat));
    }

    private Task Transaction(QuorateSession? session)
    {
        var transaction = session?.Transaction() ?? Connection.Transaction();
        List<Request> parts = [];
        for (var left = 1 + Random.Below(3); left > 0; left--)
            parts.Add(AddOperation(transaction, Any<string>(Paths)));
        return Commit(transaction, parts);
    }

    private Request AddOperation(QuorateTransaction transaction, string path)
    {
        var version = AnyVersion();
        switch (Random.Below(5))
        {
            case 0:
                var create = NewCreate(path);
                transaction.Create(
                    Local(create.Path), create.Data, (ZnodeKind)create.Flags, null, create.Op == OpCode.CreateTtl ? TimeToLive : null);
                return create;
            case 1:
                transaction.Delete(Local(path), version);
                return new Request.Delete(path, version);
            case 2:
                transaction.Check(Local(path), version);
                return new Request.Check(path, version);
            default:
                var write = new Request.SetData(OneIn(2) ? path : ApiPaths.Data, NewData());
                transaction.SetData(Local(write.Path), write.Data);
                return write;
        }
    }

    /// <summary>
    /// Pipelines several unconditional writes, which a server has no reason to reject, and has the checker verify their outcomes.
    /// </summary>
    private async Task Pipeline(QuorateSession session)
    {
        var writes = Enumerable.Range(0, 2 + (int)Random.Below(PipelineMax - 1)).Select(_ => new Request.SetData(ApiPaths.Data, NewData()));
        var calls = writes.Select(NewCall).ToList();
        var results = await Task.WhenAll(calls.ConvertAll(call => Send(
            call, patience: null,
            token => session.SetDataAsync(Local(ApiPaths.Data), ((Request.SetData)call.Request!).Data, cancellationToken: token),
            static stat => AnswerOf(stat))));
        // Leave writes that hit the client's request limit out of the check: they are rejected locally, without affecting the rest of the
        // pipeline.
        Checkers.Results.CheckPipeline([.. calls.Where((_, i) => results[i].Problem is not TooManyRequestsException)]);
    }

    private Task Read(QuorateSession? session, string path) => Random.Below(4) switch
    {
        0 => Send(
            new Request.Read(OpCode.Exists, path),
            token => session?.ExistsAsync(Local(path), token) ?? Connection.ExistsAsync(Local(path), token), AnswerOf),
        1 => Send(
            new Request.Read(OpCode.GetData, path),
            token => session?.GetDataAsync(Local(path), token) ?? Connection.GetDataAsync(Local(path), token), AnswerOf),
        2 => Send(
            new Request.Read(OpCode.GetChildren2, path),
            token => session?.GetChildrenAsync(Local(path), token) ?? Connection.GetChildrenAsync(Local(path), token), AnswerOf),
        _ => Send(
            new Request.Sync(Program.Absolute("/")), token => WithResult(session?.SyncAsync(token) ?? Connection.SyncAsync(token)),
            _ => Ok with { Path = Program.Absolute("/") }),
    };

    /// <summary>Calls a random method that exists on <c>QuorateSession</c> but not on <c>QuorateConnection</c>.</summary>
    private Task CallSession(QuorateSession session, string path) => Random.Below(6) switch
    {
        0 => Send(
            new Request.Read(OpCode.GetAllChildrenNumber, path), token => session.CountDescendantsAsync(Local(path), token),
            static count => Ok with { Count = count }),
        1 => Send(
            new Request.Read(OpCode.GetEphemerals, ApiPaths.Data), token => session.GetEphemeralsAsync(Local(ApiPaths.Data), token),
            paths => Ok with { Names = [.. paths.Select(Program.Absolute)] }),
        2 => Send(
            new Request.Read(OpCode.GetAcl, path), token => session.GetAclAsync(Local(path), token),
            static read => Ok with { Acl = AclOf(read.Entries), Stat = read.Stat }),
        3 => Send(
            new Request.SetAcl(path, AclOf(Program.DefaultAcl)),
            token => session.SetAclAsync(Local(path), Program.DefaultAcl, cancellationToken: token), static stat => AnswerOf(stat)),
        4 => Send(
            new Request.Plain(OpCode.WhoAmI), session.WhoAmIAsync,
            static identities => Ok with { Names = [.. identities.Select(static it => $"{it.Scheme}:{it.Id}")] }),
        _ => Send(
            new Request.MultiRead([new(OpCode.GetData, path), new(OpCode.GetChildren, ApiPaths.Data)]),
            session.ReadBatch().GetData(Local(path)).GetChildren(Local(ApiPaths.Data)).ReadAsync,
            static reads => Ok with { Parts = [.. reads.Select(AnswerOf)] }),
    };
}
