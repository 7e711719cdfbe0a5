namespace Quorate.Simulation;

// The server's trace callbacks, which feed the checkers.
internal sealed partial class MemberComputer : ITrace
{
    bool ITrace.SeesEntries => true;

    bool ITrace.SeesCommits => true;

    bool ITrace.SeesRequests => World.Scenario.HasAuditLog;

    void ITrace.Requested(in AuditedRequest request)
    {
        if (AccessRules.PasswordOrHash().IsMatch(request.User))
            World.Checkers.Report("AuditSecrecy", $"Member {Id} reports a password or its hash for the audit log: {request.User}");
    }

    void ITrace.Log(LogSeverity level, ulong subject, string text) => World.Checkers.Noted(Id, level, text);

    void ITrace.RoleChanged(Role role, Term term, ServerId leader)
    {
        var isElected = role == Role.Leader && (Role, Term) != (role, term);
        (Role, Term, KnownLeader) = (role, term, leader);
        World.Checkers.Became(Id, role, term, leader);
        if (isElected)
            World.Elected(this);
        World.QuorumHealth.Update();
    }

    void ITrace.Committed(LogIndex index, Term term, ulong chain)
    {
        if (!IsImporting)
            World.Checkers.Committed(Id, index, term, chain);
    }

    void ITrace.Installed(LogIndex index, Zxid zxid, Digest digest)
    {
        (AppliedIndex, _snapshotUntil) = (index, default);
        ProgressedAt = World.Now;
        World.Checkers.Installed(Id, index, zxid, digest);
    }

    void ITrace.Truncated(LogIndex keep) => World.Checkers.Truncated(Id, keep);

    void ITrace.HandsOver(ServerId successor) => World.MemberCheckers.HandsOver(Id, successor);

    void ITrace.HandsOverForLinks(ServerId successor) => World.MemberCheckers.HandsOverForLinks(Id, successor);

    void ITrace.SessionTimedOut(SessionId session) => World.MemberCheckers.SessionTimedOut(this, session);

    void ITrace.Applied(in AppliedEntry entry)
    {
        (AppliedIndex, _idleCalls) = (entry.Index, 0);
        ProgressedAt = World.Now;
        IsWiped &= World.Cutovers.Count == 0;
        if (entry.Command.Kind == CommandKind.Imported)
            World.Checkers.Imported(Id, entry.Index, entry.Zxid, entry.Digest);
        else
            World.Checkers.Applied(Id, entry);
    }
}
