namespace Quorate.Cli.Operating;

/// <summary>quorate leader: moves the leadership to another member.</summary>
internal static class Leader
{
    private const int Anyone = 0;

    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RepeatEvery = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public static Command Command() => new("leader", "Transfers leadership to another member.") { Move() };

    private static Command Move()
    {
        var id = new Argument<int>("ID")
        {
            Description = "The new leader. Default: the most up-to-date of the members with the highest priority.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return OperatorCommand.Create(
            "move", "Transfers leadership to another member. Clients keep their connections. Priorities apply again after 10 minutes.",
            [id],
            async (member, parsed, output, cancel) =>
            {
                var to = parsed.GetValue(id);
                var status = await member.Status(cancel);
                if (status.Leader is not { } old)
                    return await OperatorCommand.Refuse("There is no leader. See: quorate status");
                if (to == old)
                {
                    output.Line($"Member {to} is already the leader.");
                    return 0;
                }
                string?[] obstacles = [.. status.Members.Where(one => to == Anyone ? one.Id != old : one.Id == to).Select(one => one switch
                {
                    { IsObserver: true } => $"Member {one.Id} is an observer.",
                    { Mode: null } or { HasOtherDisk: true } => MemberRules.Explain(one, status),
                    _ => one.Host?.IsStuck() == true ? $"The disk on member {one.Id} is full or failing: see quorate status." : null,
                })];
                if (!obstacles.Contains(null))
                    return await OperatorCommand.Refuse("Cannot transfer leadership. " + (obstacles is not [] ? string.Join(' ', obstacles)
                        : to == Anyone ? "There is no other member." : $"Server {to} is not a member."));
                if (status.Members.FirstOrDefault(one => one.Id == to) is { NotConnectedTo: [_, ..] } cut)
                    return await OperatorCommand.Refuse($"Cannot transfer leadership. {MemberRules.Explain(cut, status)}");
                var nextRequest = TimeSpan.Zero;
                for (var waited = TimeSpan.Zero; waited < Timeout; waited += LookEvery)
                {
                    // Repeat the request periodically: a new leader ignores it until the first entry of its term is committed, and a leader
                    // abandons a transfer that takes too long.
                    if (waited >= nextRequest && status.Leader is not null)
                    {
                        await member.MoveLeadership(to, cancel);
                        nextRequest = waited + RepeatEvery;
                    }
                    status = await member.Status(cancel);
                    if (status.Leader is { } leader && (to == Anyone ? leader != old : leader == to))
                    {
                        output.Line($"Member {leader} is now the leader (previously member {old}).");
                        return 0;
                    }
                    await Task.Delay(LookEvery, cancel);
                }
                return await OperatorCommand.Refuse(
                    "The leadership transfer timed out: the target member needs to catch up, or its disk is slow. "
                    + "See its log for details.");
            });
    }
}
