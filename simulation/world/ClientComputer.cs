namespace Quorate.Simulation;

/// <summary>A computer that runs a client instead of a member. After a loss of power, its program starts from the beginning.</summary>
internal abstract class ClientComputer(World world, string name, int node, DriftingClock clock) : Computer(world, name, node, clock)
{
    /// <summary>The kinds of messages in the inbox.</summary>
    protected enum Kind { Connected, Received, Closed, Finish, ResumeWork }

    public abstract bool IsFinished { get; }

    /// <summary>The member at the other end of the newest connection, or null.</summary>
    public abstract MemberComputer? Server { get; }

    /// <summary>The witness process on this machine, which closes the client's sessions when the client is killed; or null.</summary>
    public ClientComputer? Witness { get; set; }

    /// <summary>The connections that are open on at least one side.</summary>
    public List<ClientLink> Links { get; } = [];

    /// <summary>Handles a connection that has been established.</summary>
    public void Connected(ClientLink link) => PostOf(link, Kind.Connected, default);

    /// <summary>Handles received bytes of a connection.</summary>
    public void Received(ClientLink link, PooledBytes bytes) => PostOf(link, Kind.Received, bytes);

    /// <summary>Handles a connection that failed or was closed.</summary>
    public void Closed(ClientLink link) => PostOf(link, Kind.Closed, default);

    /// <summary>Resets the connections that do not lead to a member.</summary>
    public virtual void ResetOtherConnections() { }

    /// <summary>Asks the program to exit gracefully and restart, if it supports that.</summary>
    public virtual void ShutDown() { }

    /// <summary>Tells the client that the storm has ended.</summary>
    public abstract void Finish();

    /// <summary>Tells a client that has finished to work again, until the next <see cref="Finish"/>.</summary>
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

    /// <summary>Ends the process and its witness, which resets their connections. Neither starts again.</summary>
    public void ExitForGood()
    {
        Witness?.ExitForGood();
        DownFaults++;
        if (IsUp)
            EndProcess(powered: true);
    }

    protected void SwitchOff() => EndProcess(powered: false);

    /// <summary>Ends the process. A computer that keeps its power resets the connections.</summary>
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
