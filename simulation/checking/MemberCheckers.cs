namespace Quorate.Simulation.Checking;

/// <summary>Passes the inputs and effects of members to each <see cref="MemberChecker"/> of a run.</summary>
/// <param name="checkers">The checkers in calling order. The order matters because a run reports only its first violation.</param>
internal sealed class MemberCheckers(MemberChecker[] checkers)
{
    public void Receives(MemberComputer member, ServerId from, ReadOnlySpan<byte> frame)
    {
        foreach (var checker in checkers)
            checker.Receives(member, from, frame);
    }

    public void Reads(MemberComputer member, in Input input)
    {
        foreach (var checker in checkers)
            checker.Reads(member, input);
    }

    public void Stepped(MemberComputer member)
    {
        foreach (var checker in checkers)
            checker.Stepped(member);
    }

    public void InputRead(MemberComputer member, in Input input)
    {
        foreach (var checker in checkers)
            checker.InputRead(member, input);
    }

    public void BatchEnded(MemberComputer member)
    {
        foreach (var checker in checkers)
            checker.BatchEnded(member);
    }

    public void Recovered(MemberComputer member)
    {
        foreach (var checker in checkers)
            checker.Recovered(member);
    }

    public void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame)
    {
        foreach (var checker in checkers)
            checker.Sends(member, to, frame);
    }

    public void Replies(MemberComputer member, ClientLink? link, ReadOnlySpan<byte> frames)
    {
        foreach (var checker in checkers)
            checker.Replies(member, link, frames);
    }

    public void Closes(MemberComputer member, ClientLink link)
    {
        foreach (var checker in checkers)
            checker.Closes(member, link);
    }

    public void DiskRequested(MemberComputer member, in Effect request, ReadOnlySpan<byte> bytes)
    {
        foreach (var checker in checkers)
            checker.DiskRequested(member, request, bytes);
    }

    public void DiskDone(MemberComputer member, DiskTicket ticket, DiskOutcome outcome)
    {
        foreach (var checker in checkers)
            checker.DiskDone(member, ticket, outcome);
    }

    public void HandsOver(ServerId member, ServerId to)
    {
        foreach (var checker in checkers)
            checker.HandsOver(member, to);
    }

    public void HandsOverForLinks(ServerId member, ServerId to)
    {
        foreach (var checker in checkers)
            checker.HandsOverForLinks(member, to);
    }

    public void SessionTimedOut(MemberComputer leader, SessionId session)
    {
        foreach (var checker in checkers)
            checker.SessionTimedOut(leader, session);
    }
}
