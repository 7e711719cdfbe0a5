namespace Quorate;

/// <summary>The kind of lease that a contender requests: leadership, a lock, or a semaphore permit.</summary>
/// <param name="Name">The name in telemetry and in the reports of the chaos kit.</param>
/// <param name="Mode">The rules of the queue.</param>
internal sealed record LeaseKind(string Name, LockMode Mode)
{
    private const string LeadershipName = "leadership";

    public bool IsLeadership => Name == LeadershipName;

    public static LeaseKind Leadership(LeaseLayout layout) => new(LeadershipName, LockMode.Election(layout));

    public static LeaseKind Lock(LeaseLayout layout) => new("lock", LockMode.Lock(layout));

    public static LeaseKind Read(LeaseLayout layout) => new("read lock", LockMode.Read(layout));

    public static LeaseKind Write(LeaseLayout layout) => new("write lock", LockMode.Write(layout));

    public static LeaseKind Permit(int permits) => new("permit", LockMode.Semaphore(permits));
}
