using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>The part of the state machine that creates sessions, attaches them to connections, and closes or expires them.</summary>
internal sealed partial class Machine
{
    private Outcome CreateSession(in Command command)
    {
        var status = _members.AdvanceIfNext(command.Origin, command.Incarnation, command.Sequence);
        if (status != ApplyStatus.Applied)
            return Skipped(status, SessionId.None);
        if (RecordIfExceeded(Sessions.Count + 1L, _limits.Sessions, "quorate.maxSessions"))
            return new(ApplyStatus.Applied, ErrorCode.SessionExpired, TakeZxid(), SessionId.None, 0, default);
        // A new session's id is the next zxid, which may collide with the id of a session imported from ZooKeeper. In that case, reject the
        // request and consume the zxid. The client retries and gets a different id.
        if (Sessions.Find(new(Zxid.Value + 1)) != Sessions.None)
            return new(ApplyStatus.Applied, ErrorCode.SessionExpired, TakeZxid(), SessionId.None, 0, default);
        var request = SessionCommand.Read(command.Body);
        var zxid = TakeZxid();
        // Use the zxid as the session id, because zxids are unique. A zxid also never has the high bits that mark an ephemeralOwner as a
        // container or TTL znode.
        var id = new SessionId(zxid.Value);
        var isInRollbackWindow = (command.ReplicatedSettings & ReplicatedSettings.RollbackWindow) != 0;
        var password = isInRollbackWindow ? ZooKeeperPassword.Of(id) : request.Password;
        Sessions.Open(Session.New(id, request.TimeoutMilliseconds, password));
        return new(ApplyStatus.Applied, ErrorCode.Ok, zxid, id, 1, default);
    }

    /// <summary>
    /// Moves a session to the connection that requested it. A wrong password or an unknown session changes nothing
    /// (docs/design/requests.md#handshake-order).
    /// </summary>
    private Outcome Attach(in Command command)
    {
        var request = SessionCommand.Read(command.Body);
        var row = Sessions.Find(command.Session);
        var isOwner = row != Sessions.None && Sessions[row].Password == request.Password;
        if (isOwner)
            Sessions.EndSilence(row);
        var status = _members.AdvanceIfNext(command.Origin, command.Incarnation, command.Sequence);
        if (status != ApplyStatus.Applied)
            return Skipped(status, command.Session);
        if (!isOwner)
            return new(ApplyStatus.Applied, ErrorCode.SessionExpired, Zxid.Zero, command.Session, 0, default);
        var session = Sessions[row];
        session.TimeoutMilliseconds = request.TimeoutMilliseconds;
        session.OwnerTimeoutMilliseconds = Math.Max(session.OwnerTimeoutMilliseconds, request.TimeoutMilliseconds);
        Invariant.Holds(session.OwnerTimeoutMilliseconds >= session.TimeoutMilliseconds);
        session.Attachment++;
        session.NextSequence = 1;
        Sessions.Update(row, session);
        return new(ApplyStatus.Applied, ErrorCode.Ok, Zxid.Zero, command.Session, session.Attachment, default);
    }

    private Outcome CloseSession(in Command command, Changes changes)
    {
        var refusal = AdvanceSequence(command, out var row);
        if (refusal is not null)
            return refusal.Value;
        var zxid = TakeZxid();
        EndSession(row, zxid, changes);
        return new(ApplyStatus.Applied, ErrorCode.Ok, zxid, command.Session, 0, default);
    }

    /// <summary>Ends a session that has expired. If it does not exist any more, an earlier copy of the command ended it.</summary>
    private Outcome ExpireSession(SessionId id, Changes changes)
    {
        var row = Sessions.Find(id);
        if (row == Sessions.None)
            return Skipped(ApplyStatus.Duplicate, id);
        var zxid = TakeZxid();
        EndSession(row, zxid, changes);
        return new(ApplyStatus.Applied, ErrorCode.Ok, zxid, id, 0, default);
    }

    /// <summary>
    /// Records how long a session's client has been silent, or that it has been heard from again. A future leader uses this to continue the
    /// session's timeout instead of restarting it.
    /// </summary>
    private Outcome Silence(in Command command)
    {
        var row = Sessions.Find(command.Session);
        if (row != Sessions.None)
            Sessions.Silence(row, command.Kind == CommandKind.Silent ? BinaryPrimitives.ReadInt32LittleEndian(command.Body) : 0);
        return new(ApplyStatus.Applied, ErrorCode.Ok, Zxid.Zero, command.Session, 0, default);
    }

    /// <summary>
    /// Records that the leader has postponed a session's expiry. Stores how long the client has been silent and increments the postponement
    /// count, so that future leaders know both.
    /// </summary>
    private Outcome Postpone(in Command command)
    {
        var row = Sessions.Find(command.Session);
        if (row != Sessions.None)
            Sessions.Silence(row, BinaryPrimitives.ReadInt32LittleEndian(command.Body), (byte)(Sessions[row].Postponements + 1));
        return new(ApplyStatus.Applied, ErrorCode.Ok, Zxid.Zero, command.Session, 0, default);
    }

    /// <summary>
    /// Deletes all ephemeral znodes of a session, and then the session. This cannot fail and is never rolled back, so it runs outside a
    /// tree transaction.
    /// </summary>
    private void EndSession(int row, Zxid zxid, Changes changes)
    {
        Invariant.Holds(zxid == Zxid);
        var id = Sessions[row].Id;
        for (var slot = Tree.FirstEphemeral(id); slot != Tree.None; slot = Tree.FirstEphemeral(id))
            Remove(slot, zxid, changes);
        Sessions.Close(row);
    }

    /// <summary>
    /// If the command has its session's next sequence number, advances that number and returns null. Otherwise returns the outcome that
    /// rejects or skips the command.
    /// </summary>
    /// <remarks>
    /// Refusals because the session has expired or moved take a zxid, like failed writes; skipped entries take none
    /// (docs/design/statemachine.md#zxids). The leader has touched the session when it appended the entry. So the entry ends the session's
    /// silence in the log, even if it is refused.
    /// <para>
    /// A session's writes must take effect in order, at most once, and only from its current connection (docs/design.md#the-apply-rule).
    /// The log alone guarantees none of this, and a check in the leader's memory would not survive a leader change:
    /// - A follower forwards a sequential create. The leader replicates it and fails, and the follower resends it to the next leader.
    ///   Both copies commit. Without the sequence check, the client gets a second lock znode that it never releases.
    /// - A follower forwards writes 1 and 2, and the first frame is lost. Applying write 2 would reorder the session's writes.
    /// - A client moves to another member, sees that its unanswered create had no effect, and repeats it. The first member's copy then
    ///   reaches the log. Without the attachment check, that copy could take effect as well.
    /// Guarded by ApplyRuleTests, and the planted bugs DuplicatesApply, GapsApply and MovedWritesApply.
    /// </para>
    /// </remarks>
    private Outcome? AdvanceSequence(in Command command, out int row)
    {
        row = Sessions.Find(command.Session);
        if (row == Sessions.None)
            return new(ApplyStatus.Applied, ErrorCode.SessionExpired, TakeZxid(), command.Session, 0, default);
        Sessions.EndSilence(row);
        ref readonly var session = ref Sessions[row];
        if (command.Attachment < session.Attachment)
            return new(ApplyStatus.Applied, ErrorCode.SessionMoved, TakeZxid(), command.Session, 0, default);
        if (command.Attachment > session.Attachment)
            // This should not happen: a member learns an attachment number only by applying the entry that creates it, so a write cannot
            // precede that entry in the log.
            return Skipped(ApplyStatus.Gap, command.Session);
        if (command.Sequence != session.NextSequence)
            return Skipped(command.Sequence < session.NextSequence ? ApplyStatus.Duplicate : ApplyStatus.Gap, command.Session);
        Sessions.Advance(row);
        return null;
    }

    private static Outcome Skipped(ApplyStatus status, SessionId session) => new(status, ErrorCode.Ok, Zxid.Zero, session, 0, default);
}
