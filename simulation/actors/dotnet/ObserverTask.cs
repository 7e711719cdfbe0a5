namespace Quorate.Simulation.Actors;

/// <summary>A task that queries or watches who leads the election, without being a candidate.</summary>
internal sealed class ObserverTask(DotnetProgram program) : DotnetTask(program)
{
    private (ApiCall Call, LeaderStatus Status)? _following;

    public override void CheckSettled(SessionId session, Zxid seen)
    {
        if (_following is (var call, { IsConfirmed: true } status))
            Checkers.Leases.CheckObserver(call, TokenOf(status.Leader), seen);
    }

    protected override async Task Round()
    {
        await using var election = Connection.Election(Local(ApiPaths.Election));
        if (OneIn(2))
        {
            var question = NewCall("get the leader");
            if (await Call(question, Patience(), election.GetLeaderAsync) is { IsOk: true, Value: var leader })
                Checkers.Leases.Confirmed(question, TokenOf(leader));
            return;
        }
        var call = NewCall("watch the leader");
        await Do(call, AWhile(), async token =>
        {
            await foreach (var status in election.WatchLeaderAsync(token))
            {
                _following = (call, status);
                if (status.IsConfirmed)
                    Checkers.Leases.Confirmed(call, TokenOf(status.Leader));
            }
        });
        _following = null;
    }

    private static Zxid? TokenOf(ElectedLeader? leader) => leader is null ? null : new Zxid(leader.FencingToken);
}
