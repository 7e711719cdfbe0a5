namespace Quorate.Kernel.Members;

/// <summary>
/// Creates and holds the components that confirm session liveness with the leader, and keep server-side delays from expiring sessions.
/// </summary>
internal sealed class SessionParts
{
    public SessionParts(ServerContext context, Lifecycle lifecycle)
    {
        Unanswered = new(context, lifecycle);
        ReadIndex = new(context, Unanswered);
        HostDeadline = new(context, Unanswered);
        Postponement = new(context, lifecycle);
    }

    public UnansweredReports Unanswered { get; }

    public ReadIndex ReadIndex { get; }

    public HostDeadline HostDeadline { get; }

    public ExpiryPostponement Postponement { get; }
}
