using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The frontend's interface to consensus, for proposing commands and requesting read indexes.</summary>
internal interface IProposer
{
    /// <summary>Whether a proposal would be accepted now: there is a leader, and no limit is reached.</summary>
    bool MayPropose { get; }

    /// <summary>
    /// Proposes a command. Once its entry is applied, it is reported through <see cref="Front.Applied"/> in log order, unless the member
    /// stops first.
    /// </summary>
    void Propose(in Command command);

    /// <summary>
    /// Requests a read index: returns the number of a confirmation round that begins no earlier than now. <see cref="Front.Confirmed"/>
    /// reports when it has completed.
    /// </summary>
    ulong RequestReadIndex();

    /// <summary>Whether this member is the leader and has applied the no-op entry of its term.</summary>
    bool Leads { get; }

    /// <summary>
    /// Leader only: proposes an entry that marks the given session as active again after the log recorded it as silent. Returns false if
    /// the log is full.
    /// </summary>
    bool TryEndSilence(SessionId session);
}
