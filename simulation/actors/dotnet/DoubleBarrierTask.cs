namespace Quorate.Simulation.Actors;

/// <summary>A task that enters and leaves a <see cref="DistributedDoubleBarrier"/>. It gives up if no partner comes.</summary>
internal sealed class DoubleBarrierTask(DotnetProgram program) : DotnetTask(program)
{
    private const int Participants = 2;

    private string? _party;

    protected override async Task Round()
    {
        // Usually reuse the participant name, to cover the case in which its znode from an earlier round still exists.
        if (_party is null || OneIn(4))
            _party = $"party-{Checkers.Results.NextNumber()}";
        var party = _party;
        var barrier = Connection.DoubleBarrier(Local(ApiPaths.DoubleBarrier), Participants, party);
        var entering = NewCall($"enter the double barrier as {party}");
        MayOwnEphemeral = true;
        if (await Do(entering, AWhile(), barrier.EnterAsync) is null)
        {
            Checkers.Results.Entered(entering, party, Participants);
            await Think();
            if (!Program.HasLostSession && !Program.IsClosing)
                Checkers.Results.IsInside(entering, party);
            var leaving = NewCall($"leave the double barrier as {party}");
            if (await Do(leaving, AWhile(), barrier.LeaveAsync) is null)
                Checkers.Results.Left(leaving, party);
        }
        MayOwnEphemeral = false;
    }
}
