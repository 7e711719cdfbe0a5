using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Fuzz;

/// <summary>
/// Starts and checks in-memory servers that run in virtual time. Their limits are low enough for a short fuzzer input to reach.
/// </summary>
internal static class SmallServers
{
    /// <summary>Long enough for an idle session that was opened by <see cref="Connect"/> to expire.</summary>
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

    /// <summary>Starts a cluster whose first member uses the given disk.</summary>
    /// <exception cref="InvalidOperationException">The server rejected the disk's contents.</exception>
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

    /// <summary>
    /// Checks that a server is still healthy after it has accepted a fuzzer input: it serves requests, its tree passes the consistency
    /// audit, and a restart preserves its state.
    /// </summary>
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

    /// <summary>
    /// Lets an offline tool, such as restore, write a new data directory. Then starts a server on that directory and checks its health.
    /// </summary>
    public static void ExerciseNewFolder(Action<Effects> begin, Action<DiskTicket, DiskOutcome, Effects> completed)
    {
        var disk = new MemoryDisk();
        disk.Run(begin, (ticket, outcome, _, effects) => completed(ticket, outcome, effects));
        using var ensemble = Start(disk);
        Exercise(ensemble);
    }

    /// <summary>
    /// Performs the disk requests that <paramref name="begin"/> issues, and passes each result to <paramref name="done"/>, which may issue
    /// more. Returns when no requests remain.
    /// </summary>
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

    /// <summary>Returns the contents of the given file, or an empty array if it does not exist.</summary>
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
