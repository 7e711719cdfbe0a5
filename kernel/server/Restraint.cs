namespace Quorate.Kernel;

/// <summary>Why a member does not serve the clients that its own settings would admit.</summary>
internal enum Restraint : byte
{
    None,
    /// <summary>It serves no clients until a majority of the voters in its server lines has joined it.</summary>
    FormerStandalone,
    /// <summary>It serves no clients, because it has joined with laxer access rules than the leader's.</summary>
    LaxerRules,
    /// <summary>It serves only verified clients, because the cluster is closed.</summary>
    ClosedWithoutKey,
}
