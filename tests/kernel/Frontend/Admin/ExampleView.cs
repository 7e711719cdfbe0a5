using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Fake server state for tests of admin output, with two connections, three sessions and three data watches. They are deliberately listed
/// out of order, to test that the output is sorted.
/// </summary>
internal sealed class ExampleView : IAdminView
{
    public long? ReplacedDisks => null;
    public long? PendingMembers => null;
    private static readonly long Noon = new DateTimeOffset(2026, 11, 22, 16, 14, 40, TimeSpan.Zero).ToUnixTimeMilliseconds();

    public bool IsEmpty { get; set; }
    public bool WasReset { get; private set; }
    public int ManyWatches { get; set; }
    public int WatchedPathLength { get; set; } = 10;
    public ClockReading Now => new(new(5000 * TimeSpan.TicksPerMillisecond), new(Noon));
    public TimeSpan Uptime => TimeSpan.FromMilliseconds(23716);
    public bool IsServing { get; set; } = true;
    public bool IsReadOnly { get; set; }
    public string? Missing { get; set; }
    public string Mode { get; set; } = "standalone";
    public EnsembleStatus? Ensemble { get; set; }
    public Zxid Zxid => new(0x100000742);
    public int ZnodeCount => 4;
    public int EphemeralCount => 3;
    public long ApproximateDataSize => 55;
    public StateSize StateSize => new(5, 1, 44, 1000);
    public StateSize StateLimits => new(100, 10, 2000, 4000);
    public int SessionCount => 3;
    public int ConnectionCount => 2;
    public int OutstandingRequests => 3;
    public int WatchCount => 4;
    public ClientMemoryUsage ClientMemory => new(Used: 3000, Lasting: 2000, Limit: 9000);
    public (int Connections, int Paths, int Watches) DataWatches => (2, 2, 3);
    public (long Snapshots, long Journal) DiskBytes => (111, 67109337);
    public ServerStatistics Statistics { get; } = new();
    public DigestLog Digests { get; } = new();
    public long TraceMask { get; set; } = 306;

    public void ResetConnectionStatistics() => WasReset = true;

    public void ListConnections(IAdminListing to)
    {
        if (IsEmpty)
            return;
        to.Connection(new()
        {
            Id = new(12),
            Endpoint = "127.0.0.1:45412"u8,
            IsThrottled = true,
            Outstanding = 2,
            Statistics = new() { Received = 1 },
            Deadline = Instant.Never,
            Session = SessionId.None,
        });
        to.Connection(new()
        {
            Id = new(3),
            Endpoint = "127.0.0.1:45446"u8,
            IsThrottled = false,
            Outstanding = 0,
            Deadline = In(8001),
            Session = new(0x100001d1ec20172),
            TimeoutMilliseconds = 10000,
            Established = new(1795364075363),
            Statistics = new()
            {
                Received = 10,
                Sent = 9,
                LastOp = WasReset ? OpCode.Notification : OpCode.GetChildren2,
                LastCxid = WasReset ? -1 : 3,
                LastZxid = new(WasReset ? -1 : 0x741),
                LastResponse = new(WasReset ? 0 : 2232365 * TimeSpan.TicksPerMillisecond),
                LastLatency = WasReset ? 0 : 1,
                MinLatency = 0,
                TotalLatency = 27,
                Served = 9,
                MaxLatency = 14,
            },
        });
    }

    public void ListSessions(IAdminListing to)
    {
        if (IsEmpty)
            return;
        to.Session(new(9), In(4700));
        to.Session(new(5), In(15_000));
        to.Session(new(1), In(5000));
    }

    public void ListEphemerals(IAdminListing to)
    {
        if (IsEmpty)
            return;
        to.Path(new(9), "/b"u8);
        to.Path(new(1), "/e1"u8);
        to.Path(new(1), "/a"u8);
    }

    public void ListDataWatches(IAdminListing to)
    {
        var path = Encoding.ASCII.GetBytes("/" + new string('x', WatchedPathLength));
        for (var i = 0; i < ManyWatches; i++)
            to.Path(new(3), path);
        if (IsEmpty || ManyWatches > 0)
            return;
        to.Path(new(9), "/a"u8);
        to.Path(new(1), "/zz"u8);
        to.Path(new(1), "/a"u8);
    }

    private Instant In(long milliseconds) => Now.Instant + TimeSpan.FromMilliseconds(milliseconds);
}
