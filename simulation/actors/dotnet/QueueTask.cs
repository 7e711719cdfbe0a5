namespace Quorate.Simulation.Actors;

/// <summary>A task that adds items to a <see cref="DistributedQueue"/>, counts them, and takes them.</summary>
internal sealed class QueueTask(DotnetProgram program) : DotnetTask(program)
{
    private readonly DistributedQueue _queue = program.Connection.Queue(program.Local(ApiPaths.Queue));

    public override void CheckIdle()
    {
        if (Program is { IsClosing: false, Connection.Current: { } session })
            Checkers.Results.CheckNoItemLost(Client, session.Id);
    }

    public override void CheckSettled(SessionId session, Zxid seen) => Checkers.Results.CheckReceipts(Client, session);

    protected override Task Round() => Random.Below(8) switch
    {
        < 3 => Enqueue(NewText()),
        < 5 => Dequeue(Patience(), _queue.TryDequeueAsync),
        < 7 => Dequeue(AWhile(), async token => await _queue.DequeueAsync(token)),
        _ => Count(),
    };

    private async Task Enqueue(string item)
    {
        var call = NewWrite(ApiResults.Enqueue(item));
        if (await Call(call, Patience(), token => _queue.EnqueueAsync(Encoding.UTF8.GetBytes(item), token)) is not { IsOk: true } result)
            return;
        Checkers.Results.Ended(call, hadEffect: true);
        Checkers.Results.Existed(call, Program.Absolute(result.Value), exists: true);
    }

    private async Task Dequeue(TimeSpan? patience, Func<CancellationToken, ValueTask<byte[]?>> dequeue)
    {
        var call = NewWrite(ApiResults.Dequeue) with { CancelsCleanly = true };
        MayOwnEphemeral = true;   // A consumer that waits for an item contends for a lock, which creates an ephemeral znode.
        Checkers.Results.DequeueBegan(call);
        var result = await Call(call, patience, dequeue);
        Checkers.Results.DequeueEnded(call);
        MayOwnEphemeral = false;
        if (!result.IsOk)
            return;
        Checkers.Results.Ended(call, hadEffect: result.Value is not null);
        if (result.Value is { } item)
            Checkers.Results.Dequeued(call, item);
        else
            Checkers.Results.FoundNoItem(call);
    }

    private async Task Count()
    {
        var call = NewCall("count the items");
        if (await Call(call, Patience(), _queue.CountAsync) is { IsOk: true, Value: var count })
            Checkers.Results.QueueHad(call, count);
    }
}
