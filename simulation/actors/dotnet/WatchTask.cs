using Kinds = Quorate.Simulation.Checking.WatchModel.Kinds;

namespace Quorate.Simulation.Actors;

/// <summary>A task that sets watches of all kinds on the znodes that other tasks change, and sometimes removes them.</summary>
internal sealed class WatchTask(DotnetProgram program) : DotnetTask(program)
{
    protected override async Task Round()
    {
        if (await GetSession() is not { } session)
            return;
        var path = OneIn(3) ? ApiPaths.Data : Any<string>(CallTask.Paths);
        var type = Any(WatcherType.Data, WatcherType.Children, WatcherType.Persistent, WatcherType.Recursive, WatcherType.Any);
        await (Random.Below(12) switch
        {
            < 2 => WatchOnce(session, OpCode.Exists, path, token => session.WatchExistsAsync(Local(path), token), AnswerOf),
            < 4 => WatchOnce(session, OpCode.GetData, path, token => session.WatchDataAsync(Local(path), token), AnswerOf),
            < 6 => WatchOnce(session, OpCode.GetChildren2, path, token => session.WatchChildrenAsync(Local(path), token), AnswerOf),
            < 10 => Follow(session, path, isRecursive: OneIn(2)),
            < 11 => Remove(session, path, type),
            _ => Send(
                new Request.Watches(OpCode.CheckWatches, path, (int)type), token => session.HasWatchAsync(Local(path), type, token),
                static exists => exists ? Ok : new(ErrorCode.NoWatcher, default)),
        });
    }

    private async Task WatchOnce<T>(
        QuorateSession session, OpCode op, string path, Func<CancellationToken, ValueTask<Watched<T>>> watch, Func<T, Answer> asAnswer)
    {
        var call = NewCall(new Request.Read(op, path, Watch: true));
        var result = await Send(call, Patience(), watch, watched => asAnswer(watched.Value));
        if (!result.IsOk)
            return;
        var kinds = op == OpCode.GetChildren2 ? Kinds.Child : Kinds.Data;
        Checkers.Events.Set(new(call, session, kinds, RepliesTo(call, session), Program.Absolute) { Changed = result.Value.Changed });
    }

    private async Task Follow(QuorateSession session, string path, bool isRecursive)
    {
        var call = NewCall(new Request.AddWatch(path, isRecursive));
        var result = await Send(call, Patience(), token => session.WatchAsync(Local(path), isRecursive, token), static _ => Ok);
        if (result.Value is not { } watch)
            return;
        var kinds = isRecursive ? Kinds.Recursive : Kinds.Persistent;
        var tracked = new ApiWatch(call, session, kinds, RepliesTo(call, session), Program.Absolute);
        List<ZnodeEvent> queued = [];
        while (watch.TryRead(out var next))
            queued.Add(WithChroot(next));
        Checkers.Events.Set(tracked, queued, mayOverflow: Program.HasFewEvents);
        var problem = await Do(NewCall($"follow the watch on {path}"), AWhile(), async token =>
        {
            await foreach (var next in watch.WithCancellation(token))
                Checkers.Events.Delivered(tracked, WithChroot(next));
        });
        Checkers.Events.Ended(tracked, problem);
        await Do(NewCall($"dispose of the watch on {path}"), patience: null, _ => watch.DisposeAsync());
    }

    private async Task Remove(QuorateSession session, string path, WatcherType type)
    {
        var removal = new WatchRemoval(session.Id, path, WatchModel.KindsOf((int)type));
        Checkers.Events.Removing(removal);
        await Send(
            NewCall(new Request.Watches(OpCode.RemoveWatches, path, (int)type)), patience: null,
            token => WithResult(session.RemoveWatchesAsync(Local(path), type, token)), static _ => Ok);
        removal.EndedAt = World.Now;
    }

    private List<Operation> RepliesTo(ApiCall call, QuorateSession session) =>
        Checkers.Results.RepliesTo(call).FindAll(reply => reply.Session == session.Id);

    private ZnodeEvent WithChroot(ZnodeEvent delivered) => delivered with { Path = Program.Absolute(delivered.Path) };
}
