using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The frontend's interface to consensus, for proposing commands and requesting read indexes.</summary>
internal interface IProposer
{
    /// <summary>Whether a proposal would be accepted now: there is a leader, and no limit is reached.</summary>
    bool MayPropose { get; }

    /// <summary>Proposes a command. Its entry returns through <see cref="Front.Applied"/>, in log order, unless the member stops.</summary>
    void Propose(in Command command);

    /// <summary>
    /// Requests a read index: returns the number of a confirmation round that begins no earlier than now. <see cref="Front.Confirmed"/>
    /// reports when it has completed.
    /// </summary>
    ulong RequestReadIndex();

    /// <summary>Whether this member is an established leader.</summary>
    bool Leads { get; }

    /// <summary>For a leader, proposes the entry that ends a session's silence. Returns false if the log has no space for it.</summary>
    bool TryEndSilence(SessionId session);
}
