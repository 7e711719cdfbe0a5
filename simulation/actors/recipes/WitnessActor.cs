namespace Quorate.Simulation.Actors;

/// <summary>
/// The kinds of witness, the process that closes a client's session once it can prove that the client has exited. They differ in how well
/// they can observe the client's process.
/// </summary>
internal enum WitnessKind
{
    /// <summary>There is no witness.</summary>
    None,
    /// <summary>The witness can observe both the pid and the start time of the client's process.</summary>
    Plain,
    /// <summary>Like <c>Plain</c>, but the witness is often killed and restarted while it is closing a session.</summary>
    Restarting,
    /// <summary>
    /// The witness can tell whether a pid exists but cannot read the process's start time, as when /proc hides other users' processes.
    /// </summary>
    Hidden,
    /// <summary>The witness runs in another PID namespace, so it never finds the client's pid, even while the client is alive.</summary>
    Contained,
    /// <summary>
    /// The witness runs on another machine with a copy of the session files, so its boot id differs and it never finds the client's pid.
    /// </summary>
    Remote,
}

/// <summary>
/// A simulated witness: a process that closes a client's session once the production <c>ProofOfDeath</c> logic shows that the client has
/// exited. It runs on the client's machine, so network, clock and power faults hit both.
/// </summary>
/// <remarks>To test pid reuse, every second client process gets the pid of its predecessor. Session files survive a power loss.</remarks>
/// <param name="plan">The plan of the client.</param>
/// <param name="ports">The ports of the witness.</param>
/// <param name="owner">The computer of the client.</param>
/// <param name="settings">The settings of the client sessions that the witness uses.</param>
internal sealed class WitnessActor(ClientPlan plan, IActorPorts ports, ActorComputer owner, ClientSettings settings) : ClientActor(ports)
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50);

    private Instant _nextLook, _givesUpAt;
    private SessionId _closing;

    public override Instant NextDeadline => Instant.Earlier(Driver.NextDeadline, _nextLook);

    public override bool IsFinished => true;

    /// <summary>
    /// Returns the simulated boot id, pid and start time of the latest client process on the given machine, which must have a witness.
    /// </summary>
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
