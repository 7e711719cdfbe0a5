namespace Quorate.Kernel.Members;

/// <summary>
/// Tracks the current leader, which may be this member. A leader counts only once this member has applied the no-op entry that starts its
/// term.
/// </summary>
internal sealed class FollowedLeader(ServerId self)
{
    private Term _term;

    /// <summary>The leader's id; the default if no leader is established.</summary>
    public ServerId Id { get; private set; }

    /// <summary>When this member last began to follow a leader, or to lead.</summary>
    public Instant Since { get; private set; }

    /// <summary>Whether there is a leader, and it is another member.</summary>
    public bool IsAnother => Id != default && Id != self;

    /// <summary>Returns whether this leader and this term were the last that <see cref="Follow"/> has recorded.</summary>
    public bool Is(ServerId leader, Term term) => Id == leader && _term == term;

    /// <summary>Records the leader of a term; the default if the term has none yet.</summary>
    public void Follow(ServerId leader, Term term, Instant now)
    {
        Id = leader;
        _term = term;
        if (leader != default)
            Since = now;
    }

    /// <summary>Clears the recorded leader, so that the next step runs the leader-change handling even if the leader is the same.</summary>
    public void Forget()
    {
        Id = default;
        _term = default;
    }
}
