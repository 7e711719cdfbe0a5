namespace Quorate.Kernel.Consensus;

/// <summary>A member's value of quorate.closed, which its responses carry to the leader. Consensus does not depend on it.</summary>
internal enum AccessWish : byte
{
    /// <summary>The key is not set, or the member has not reported it.</summary>
    None = 0,
    Closed = ResponseFlags.WantsClosed,
    Open = ResponseFlags.WantsOpen,
}
