namespace Quorate.Simulation.Actors;

/// <summary>
/// A task that tests a <see cref="DistributedBarrier"/> that no other task uses. It raises the barrier, starts waiting at it, and keeps
/// trying to lift it until the wait completes.
/// </summary>
/// <param name="program">The program.</param>
/// <param name="number">The task's number within its program, which makes the barrier's path unique.</param>
internal sealed class BarrierTask(DotnetProgram program, int number) : DotnetTask(program)
{
    private string Path => $"{ApiPaths.Barriers}/{Client}-{number}";

    protected override async Task Round()
    {
        var barrier = Connection.Barrier(Local(Path));
        await Change(ApiResults.Raise, barrier.RaiseAsync);
        var waiting = Wait(barrier);
        while (!waiting.IsCompleted)
        {
            await Think();
            await Change(ApiResults.Lift, barrier.LiftAsync);
        }
        await waiting;
    }

    private async Task Change(string name, Func<CancellationToken, ValueTask<bool>> change)
    {
        var call = NewWrite(name);
        if (await Call(call, Patience(), change) is not { IsOk: true, Value: var hasChanged })
            return;
        Checkers.Results.Ended(call, hasChanged);
        Checkers.Results.Existed(call, Path, exists: name == ApiResults.Raise);
    }

    private async Task Wait(DistributedBarrier barrier)
    {
        var call = NewCall($"wait at {Path}");
        if (await Do(call, Patience(), barrier.WaitAsync) is null)
            Checkers.Results.Existed(call, Path, exists: false);
    }
}
