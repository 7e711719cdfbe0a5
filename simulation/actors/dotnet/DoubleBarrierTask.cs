namespace Quorate.Simulation.Actors;

/// <summary>A task that enters and leaves a <see cref="DistributedDoubleBarrier"/>. It gives up if no partner comes.</summary>
internal sealed class DoubleBarrierTask(DotnetProgram program) : DotnetTask(program)
{
    private const int Participants = 2;

    protected override async Task Round()
    {
        var party = $"party-{Checkers.Results.NextNumber()}";
        var barrier = Connection.DoubleBarrier(Local(ApiPaths.DoubleBarrier), Participants, party);
        var entering = NewCall($"enter the double barrier as {party}");
        MayOwnEphemeral = true;
        if (await Do(entering, AWhile(), barrier.EnterAsync) is null)
        {
            Checkers.Results.Entered(entering, party, Participants);
            await Think();
            var leaving = NewCall($"leave the double barrier as {party}");
            if (await Do(leaving, AWhile(), barrier.LeaveAsync) is null)
                Checkers.Results.Left(leaving, party);
        }
        MayOwnEphemeral = false;
    }
}
