namespace Quorate.Simulation;

/// <summary>A computer that runs a client instead of a member. After a loss of power, its program starts from the beginning.</summary>
internal abstract class ClientComputer(World world, string name, int node, DriftingClock clock) : Computer(world, name, node, clock)
{
    /// <summary>The kinds of messages in the inbox.</summary>
    protected enum Kind { Connected, Received, Closed, Finish, ResumeWork }

    public abstract bool IsFinished { get; }

    /// <summary>The member that this client connected to most recently, or null if it has no connection.</summary>
    public abstract MemberComputer? Server { get; }

    /// <summary>The witness process on this machine, which closes the client's sessions when the client is killed; or null.</summary>
    public ClientComputer? Witness { get; set; }

    /// <summary>This client's connections that have not yet been closed by both the client and the server.</summary>
    public List<ClientLink> Links { get; } = [];

    /// <summary>Handles a connection that has been established.</summary>
    public void Connected(ClientLink link) => PostOf(link, Kind.Connected, default);

    /// <summary>Handles received bytes of a connection.</summary>
    public void Received(ClientLink link, PooledBytes bytes) => PostOf(link, Kind.Received, bytes);

    /// <summary>Handles a connection that failed or was closed.</summary>
    public void Closed(ClientLink link) => PostOf(link, Kind.Closed, default);

    /// <summary>Resets this machine's connections to other applications. Connections to cluster members are not affected.</summary>
    public virtual void ResetOtherConnections() { }

    /// <summary>Asks the program to exit gracefully and restart, if it supports that.</summary>
    public virtual void ShutDown() { }

    /// <summary>Tells the client that the fault phase has ended, so that it should finish its work.</summary>
    public abstract void Finish();

    /// <summary>Tells a finished client to start sending requests again, until the next <see cref="Finish"/>.</summary>
    public virtual void ResumeWork() { }

    /// <summary>Creates the program, without any state of the previous run.</summary>
    protected abstract void Load();

    /// <summary>Discards the program.</summary>
    protected abstract void Unload();

    public override void Start()
    {
        Witness?.Start();
        if (IsUp || DownFaults > 0)
            return;
        Load();
        Begin();
    }

    /// <summary>Cuts the power of the computer until <see cref="Computer.AllowUp"/>.</summary>
    public void ForceDown()
    {
        DownFaults++;
        if (!IsUp)
            return;
        World.Counts.Fired(FaultClass.ClientCrash);
        SwitchOff();
    }

    /// <summary>Permanently terminates the client process and its witness process, which resets their connections.</summary>
    public void ExitForGood()
    {
        Witness?.ExitForGood();
        DownFaults++;
        if (IsUp)
            EndProcess(powered: true);
    }

    protected void SwitchOff() => EndProcess(powered: false);

    /// <summary>
    /// Terminates the client process. If <paramref name="powered"/> is true, the machine stays on and resets the process's connections;
    /// otherwise they just go silent.
    /// </summary>
    protected void EndProcess(bool powered)
    {
        End(powered);
        for (var i = Links.Count - 1; i >= 0; i--)
            Links[i].Ended(this);
        Unload();
        World.LockHistory.ProgramEnded(Name);
    }

    private void PostOf(ClientLink link, Kind kind, PooledBytes bytes) => Post(new((int)kind, link.Id.Value, default, bytes));
}
