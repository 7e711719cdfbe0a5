namespace Quorate.Simulation.Programs;

/// <summary>Connects a <see cref="QuorateSession"/> to the members of its simulated world. The host <c>member-2</c> is member 2.</summary>
internal sealed class ProgramTransport(ProgramComputer computer, ProgramRun process) : ClientTransport
{
    private const string Prefix = "member-";

    internal override TimeProvider Time => computer.Time;

    public static string ConnectionString(int members) => string.Join(',', Enumerable.Range(1, members).Select(static id =>
        string.Create(CultureInfo.InvariantCulture, $"{Prefix}{id}:2181")));

    /// <summary>Sets the default transport for clients created on this thread.</summary>
    public static void UseOnThisThread(ProgramTransport? transport) => SimulatedContext.SimulatedTransport = transport;

    internal override IClientLink Connect(ServerAddress server, ILinkOwner owner)
    {
        process.WorldThread.RequireWorldThread(process.Name);
        if (MemberAt(server) is { } member)
            return computer.Connect(member, owner);
        var reason = $"{server.Host} does not exist in this world; its members are {Prefix}1 to {Prefix}{computer.World.Members.Length}";
        process.Post(_ => owner.Closed(reason), null);
        return new UnreachableLink();
    }

    // The client uses this work item to fire the cancellation tokens of ended leases. In an application, it is posted as urgent, because
    // the production client runs it on its own threads instead of queuing it behind the application's work.
    internal override void Run(IThreadPoolWorkItem work) =>
        process.Post(static work => ((IThreadPoolWorkItem)work!).Execute(), work, isUrgent: computer.RunsApplication);

    internal override void AttemptBegins(ConnectionString servers)
    {
        if (servers.Servers.All(server => MemberAt(server) is null))
            computer.Attempts.UnknownServer ??= servers.Servers[0].Host;
    }

    internal override void AttemptEnded(ConnectionString servers, Exception? problem) => computer.Attempts.Ended($"{servers}", problem);

    internal override void Acquired(LeaseKind kind, string path, ContenderHandle lease) =>
        computer.Leases.Add(new(computer, kind, path, lease));

    private MemberComputer? MemberAt(ServerAddress server) =>
        server.Host.StartsWith(Prefix, StringComparison.Ordinal)
        && int.TryParse(server.Host.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var id)
            ? computer.World.Members.ElementAtOrDefault(id - 1)
            : null;

    /// <summary>A dummy connection for an address at which no member exists. It discards everything sent on it.</summary>
    private sealed class UnreachableLink : IClientLink
    {
        public void Send(ReadOnlySpan<byte> bytes) { }

        public void Close() { }
    }
}
