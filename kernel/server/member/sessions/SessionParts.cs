namespace Quorate.Kernel.Members;

/// <summary>The parts that confirm the touches of sessions, and keep sessions from expiring through no fault of their clients.</summary>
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
