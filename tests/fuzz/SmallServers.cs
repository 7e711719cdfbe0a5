using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Fuzz;

/// <summary>Servers in memory and in virtual time, with limits that a short input can reach.</summary>
internal static class SmallServers
{
    /// <summary>A time after which every session of a <see cref="Connect"/> has expired, unless its client sends.</summary>
    public static readonly TimeSpan Expiry = TimeSpan.FromSeconds(5);

    private static readonly DateTimeOffset Now = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public static Limits Limits => new()
    {
        FrameBytes = 4096,
        IdentityBytes = 1024,
        LogRingBytes = 64 << 10,
        LogRingEntries = 64,
        PeerFrameBytes = 16 << 10,
        WatchesPerConnection = 50,
        EphemeralsPerSession = 20,
        Znodes = 100,
        StateBytes = 50_000,
        ClientBytes = 256 << 10,
    };

    public static Settings Settings => new()
    {
        FourLetterWordsAllowed = ["*"],
        EnforceQuota = true,
        ReconfigEnabled = true,
        ContainerCheckInterval = TimeSpan.FromSeconds(1),
        SegmentBytes = 16 << 10,
        SnapshotsKept = 1,
    };

    public static WallTime WallTime => new(Now.ToUnixTimeMilliseconds());

    /// <summary>Starts an ensemble. The disk is that of its first member.</summary>
    /// <exception cref="InvalidOperationException">The server has refused the disk.</exception>
    public static MemoryEnsemble Start(MemoryDisk? disk = null, int members = 1) =>
        MemoryEnsemble.Start(new() { Time = new ManualTime(Now), Limits = Limits, Settings = Settings, Disk = disk ?? new() }, members);

    /// <summary>Opens a session, and sends requests in it.</summary>
    public static MemoryConnection Connect(MemoryMember member, params byte[][] requests)
    {
        var connection = member.Connect();
        connection.Send(Framed(RequestFrames.Connect(timeout: 4000)));
        foreach (var request in requests)
            connection.Send(Framed(request));
        return connection;
    }

    public static byte[] Framed(ReadOnlySpan<byte> request) => new JuteBytes().Buffer(request).ToArray();

    /// <summary>Checks a server that has accepted an input: it serves, its tree passes the audit, and a restart loses nothing.</summary>
    public static void Exercise(MemoryEnsemble ensemble)
    {
        var member = ensemble.Members[0];
        CheckServing(member);
        Connect(member, Conversations.Plain);
        ensemble.Advance(Expiry);
        member.Ask(OperatorRequest.Snapshot);
        CheckServing(member);
        var digest = member.Server.Machine.ContentDigest;
        member.Restart();
        CheckServing(member);
        FuzzTarget.Require(member.Server.Machine.ContentDigest == digest, "A restart has changed the state.");
    }

    /// <summary>Writes a new data folder as a tool does, and checks a server on it.</summary>
    public static void ExerciseNewFolder(Action<Effects> begin, Action<DiskTicket, DiskOutcome, Effects> completed)
    {
        var disk = new MemoryDisk();
        disk.Run(begin, (ticket, outcome, _, effects) => completed(ticket, outcome, effects));
        using var ensemble = Start(disk);
        Exercise(ensemble);
    }

    /// <summary>Performs the disk requests of a tool, and all that follow from their completions.</summary>
    public static void Run(this MemoryDisk disk, Action<Effects> begin, Action<DiskTicket, DiskOutcome, ReadOnlySpan<byte>, Effects> done)
    {
        var requests = new Effects();
        begin(requests);
        while (requests.Count > 0)
        {
            var next = new Effects();
            for (var i = 0; i < requests.Count; i++)
            {
                var (outcome, found) = disk.Perform(requests[i], requests.Bytes(requests[i]));
                done(requests[i].Ticket, outcome, found, next);
            }
            requests = next;
        }
    }

    /// <summary>Returns a whole file; no bytes if it is missing.</summary>
    public static byte[] Read(this MemoryDisk disk, DiskFile file)
    {
        byte[] content = [];
        disk.Run(effects => effects.DiskRead(new(1), file, 0, int.MaxValue), (_, _, found, _) => content = found.ToArray());
        return content;
    }

    private static void CheckServing(MemoryMember member)
    {
        FuzzTarget.Require(member.State == ServerState.Serving, $"The server is {member.State}. {member.Failure}");
        var flaw = StateAudit.FlawOf(member.Server.Machine, member.Server.Machine.Zxid);
        FuzzTarget.Require(flaw is null, $"The state fails the audit: {flaw}");
    }
}
