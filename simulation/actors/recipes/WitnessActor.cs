namespace Quorate.Simulation.Actors;

/// <summary>The kinds of witness on a client's machine. They differ in how well they can observe the client's process.</summary>
internal enum WitnessKind
{
    /// <summary>There is no witness.</summary>
    None,
    /// <summary>It sees the client's process.</summary>
    Plain,
    /// <summary>It sees the process, but is often killed while it closes a session.</summary>
    Restarting,
    /// <summary>It cannot read start times, as with a hidden /proc.</summary>
    Hidden,
    /// <summary>It is in another PID namespace, where it never finds the pid.</summary>
    Contained,
    /// <summary>It runs on another machine with copied session files, so its boot id differs and it never finds the pid.</summary>
    Remote,
}

/// <summary>
/// A witness that runs the production proof-of-death logic and client. It shares network, clock and power with its client.
/// </summary>
/// <remarks>Every second client process reuses the previous pid. Session files survive a power loss.</remarks>
/// <param name="plan">The plan of the client.</param>
/// <param name="ports">The ports of the witness.</param>
/// <param name="owner">The computer of the client.</param>
/// <param name="settings">The settings of the real client.</param>
internal sealed class WitnessActor(ClientPlan plan, IActorPorts ports, ActorComputer owner, ClientSettings settings) : ClientActor(ports)
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50);

    private Instant _nextLook, _givesUpAt;
    private SessionId _closing;

    public override Instant NextDeadline => Instant.Earlier(Driver.NextDeadline, _nextLook);

    public override bool IsFinished => true;

    /// <summary>Returns the identity of the newest process of a client that has a witness.</summary>
    public static ProcessIdentity IdentityOf(ActorComputer client) =>
        new(new($"boot {client.Witness!.ProcessNumber}", "root", ""), 1 + (int)client.ProcessNumber / 2, client.ProcessNumber);

    public override void Start() => _nextLook = Now;

    public override void Tick()
    {
        Driver.Tick();
        Continue();
        if (Now < _nextLook)
            return;
        _nextLook = Now + LookInterval;
        if (Driver.Client is not null && plan.Witness == WitnessKind.Restarting && Ports.Random.Below(2) == 0)
            Driver.Abandon();
        else if (Driver.Client is null && owner.SessionFiles.Find(IsProvenDead) is { } dead)
        {
            Driver.Begin(settings);
            Driver.Client!.CloseOnly(dead.Session, dead.Password);
            if (dead.Session != _closing)
                (_closing, _givesUpAt) = (dead.Session, Now + plan.SessionTimeout);
        }
    }

    protected override void Continue()
    {
        if (Driver.Client is not { } closer || !Driver.IsOver && Now < _givesUpAt)
            return;
        owner.SessionFiles.RemoveAll(file => file.Session == closer.Session);
        Driver.Abandon();
    }

    protected override void Answered(Histories.Request request, ClientNotification notification) =>
        Invariant.Broken("a witness has no requests of its own");

    private bool IsProvenDead(WitnessedSession file) => ProofOfDeath.Exists(file.Owner, Look(file.Owner.Pid));

    private PidLookup Look(int pid)
    {
        var (scope, newestPid, startTime) = IdentityOf(owner);
        var isGone = !owner.IsUp || pid != newestPid;
        return plan.Witness switch
        {
            WitnessKind.Contained => new(scope with { PidNamespace = "container" }, IsGone: true, null),
            WitnessKind.Remote => new(scope with { BootId = "other machine" }, IsGone: true, null),
            _ => new(scope, isGone, isGone || plan.Witness == WitnessKind.Hidden ? null : startTime),
        };
    }
}

/// <summary>The content of a simulated session file.</summary>
internal sealed record WitnessedSession(ProcessIdentity Owner, SessionId Session, byte[] Password);
