namespace Quorate.Kernel;

/// <summary>Specifies a member's role.</summary>
public enum Role : byte
{
    /// <summary>Follows a leader, or waits for one.</summary>
    Follower,
    /// <summary>Has started an election.</summary>
    Candidate,
    /// <summary>Is the leader for its term.</summary>
    Leader,
}
