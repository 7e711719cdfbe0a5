namespace Quorate.Kernel.Consensus;

/// <summary>How readily a member runs for leader. It votes in any case.</summary>
internal enum Candidacy : byte
{
    Normal,
    /// <summary>
    /// The member campaigns only after the others have failed to elect a leader. It cannot abstain: if its log is the newest, no other
    /// member of its majority can win.
    /// </summary>
    LastResort,
    /// <summary>The member never campaigns. That is live only while others hold all of its entries.</summary>
    Never,
}
