namespace Quorate.Kernel.Members;

/// <summary>The parts that decide whether a member serves clients, and that tell operators when it cannot.</summary>
internal sealed class ServingParts
{
    public ServingParts(ServerContext context, Lifecycle lifecycle)
    {
        Warnings = new(context, lifecycle);
        Rules = new(context, lifecycle);
        Leaderless = new(context, lifecycle);
        Readiness = new(context, lifecycle);
    }

    public OperatorWarnings Warnings { get; }

    public ServingRules Rules { get; }

    public LeaderlessMode Leaderless { get; }

    public Readiness Readiness { get; }

    /// <summary>Begins or ceases to serve, and closes the connections that have waited too long for a leader.</summary>
    public void Update(Effects effects)
    {
        Rules.Update(effects);
        Leaderless.UpdateReadOnly(effects);   // first, so that read-only clients are not disconnected
        Leaderless.CloseConnections(effects);
    }
}
