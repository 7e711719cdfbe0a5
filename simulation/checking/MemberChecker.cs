namespace Quorate.Simulation.Checking;

/// <summary>Base class of the checkers that also see the inputs and effects of each member.</summary>
/// <remarks>These notifications are frequent, so the other checkers do not get them.</remarks>
internal abstract class MemberChecker : Checker
{
    /// <summary>Called before a frame of another member enters the inbox of a member.</summary>
    public virtual void Receives(MemberComputer member, ServerId from, ReadOnlySpan<byte> frame) { }

    /// <summary>Called before a server reads an input.</summary>
    public virtual void Reads(MemberComputer member, in Input input) { }

    /// <summary>Called whenever a server has processed an input or ended a batch.</summary>
    public virtual void Stepped(MemberComputer member) { }

    /// <summary>Called when a server has read an input, after <see cref="Stepped"/>.</summary>
    public virtual void InputRead(MemberComputer member, in Input input) { }

    /// <summary>Called when a member has ended a batch, after <see cref="Stepped"/>.</summary>
    public virtual void BatchEnded(MemberComputer member) { }

    /// <summary>Called when a server has finished recovering from its disk.</summary>
    public virtual void Recovered(MemberComputer member) { }

    /// <summary>Called when a member sends a frame to another member.</summary>
    public virtual void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame) { }

    /// <summary>
    /// Called when a member sends frames to a client. <paramref name="link"/> is null if the connection is already closed.
    /// </summary>
    public virtual void Replies(MemberComputer member, ClientLink? link, ReadOnlySpan<byte> frames) { }

    /// <summary>Called before a member closes the connection of a client.</summary>
    public virtual void Closes(MemberComputer member, ClientLink link) { }

    /// <summary>Called before a member's disk request is passed to its simulated disk.</summary>
    public virtual void DiskRequested(MemberComputer member, in Effect request, ReadOnlySpan<byte> bytes) { }

    /// <summary>Called when the disk of a member has completed a request.</summary>
    public virtual void DiskDone(MemberComputer member, DiskTicket ticket, DiskOutcome outcome) { }

    /// <summary>See <see cref="ITrace.HandsOver"/>.</summary>
    public virtual void HandsOver(ServerId member, ServerId to) { }

    /// <summary>See <see cref="ITrace.HandsOverForLinks"/>.</summary>
    public virtual void HandsOverForLinks(ServerId member, ServerId to) { }

    /// <summary>See <see cref="ITrace.SessionTimedOut"/>.</summary>
    public virtual void SessionTimedOut(MemberComputer leader, SessionId session) { }
}
