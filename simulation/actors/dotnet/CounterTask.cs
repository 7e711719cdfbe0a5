namespace Quorate.Simulation.Actors;

/// <summary>
/// A task that reads and changes a <see cref="SharedCounter"/>. Each change adds a unique amount, so that the checker can tell which calls
/// took effect.
/// </summary>
internal sealed class CounterTask(DotnetProgram program) : DotnetTask(program)
{
    private long _lastRead;

    protected override Task Round()
    {
        var counter = Connection.Counter(Local(ApiPaths.Counter));
        return Random.Below(3) switch
        {
            0 => Get(counter),
            1 => Add(counter, Checkers.Results.NextNumber()),
            _ => TrySet(counter, Checkers.Results.NextNumber()),
        };
    }

    private async Task Get(SharedCounter counter)
    {
        var call = NewCall("get the counter");
        if (await Call(call, Patience(), counter.GetAsync) is not { IsOk: true, Value: var value })
            return;
        Checkers.Results.CounterWas(call, value);
        _lastRead = value;
    }

    private async Task Add(SharedCounter counter, int difference)
    {
        var call = NewWrite(ApiResults.Add(difference));
        if (await Call(call, Patience(), token => counter.AddAsync(difference, token)) is not { IsOk: true, Value: var sum })
            return;
        Checkers.Results.Ended(call, hadEffect: true);
        Checkers.Results.CounterWas(call, sum - difference);
        Checkers.Results.CounterWas(call, sum);
        _lastRead = sum;
    }

    private async Task TrySet(SharedCounter counter, int difference)
    {
        var call = NewWrite(ApiResults.Add(difference));
        var result = await Call(call, Patience(), token => counter.TrySetAsync(_lastRead, _lastRead + difference, token));
        if (!result.IsOk)
            return;
        Checkers.Results.Ended(call, hadEffect: result.Value);
        if (result.Value)
            Checkers.Results.CounterWas(call, _lastRead + difference);
        else
            Checkers.Results.CounterWasNot(call, _lastRead);
    }
}
