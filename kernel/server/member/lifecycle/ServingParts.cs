namespace Quorate.Kernel.Members;

/// <summary>Creates and holds the components that decide whether a member serves clients, and warn operators when it cannot.</summary>
internal sealed class ServingParts
{
    public ServingParts(ServerContext context, Lifecycle lifecycle)
    {
        Warnings = new(context, lifecycle);
        Access = new(context);
        FormerStandalone = new(context);
        Rules = new(context, lifecycle, Access, FormerStandalone);
        Leaderless = new(context, lifecycle, Access);
        Readiness = new(context, lifecycle);
    }

    public OperatorWarnings Warnings { get; }

    public AccessPolicy Access { get; }

    public FormerStandalone FormerStandalone { get; }

    public ServingRules Rules { get; }

    public LeaderlessMode Leaderless { get; }

    public Readiness Readiness { get; }

    /// <summary>Starts or stops serving clients as needed, and closes connections that have waited too long for a leader.</summary>
    public void Update(Effects effects)
    {
        Rules.Update(effects);
        Leaderless.UpdateReadOnly(effects);   // must precede CloseConnections, which would otherwise disconnect read-only clients
        Leaderless.CloseConnections(effects);
    }
}
