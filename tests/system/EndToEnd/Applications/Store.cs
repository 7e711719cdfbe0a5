using System.Collections.Concurrent;
using System.Globalization;

namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>
/// The base class for tested applications that store data. A background client continuously writes numbered records and remembers which
/// were acknowledged, so that data loss can be detected.
/// </summary>
internal abstract class Store(int nodes) : Application(nodes)
{
    private const int RecordsPerStep = 10;
    private static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(300);

    private readonly ConcurrentQueue<int> _acknowledged = new();
    private volatile bool _stops;
    private Exception? _lastError;
    private Task _writing = Task.CompletedTask;

    public override async Task Start()
    {
        await Create();
        _writing = KeepWriting();
    }

    public override async Task Work()
    {
        await Recover();
        var goal = _acknowledged.Count + RecordsPerStep;
        await Until("further writes are acknowledged", () =>
            _acknowledged.Count >= goal || (_lastError is { } error ? throw error : false));
    }

    public override async Task<string> Verify()
    {
        await StopWriting();
        // Poll rather than check once, because a replica may still be fetching the last records.
        foreach (var node in Started)
            await Until($"node {node} has all acknowledged records", async () =>
            {
                Assert.Empty(_acknowledged.Except(await Read(node)));
                return true;
            });
        return $"all {_acknowledged.Count} acknowledged records are there";
    }

    public override async ValueTask DisposeAsync()
    {
        await StopWriting();
        await base.DisposeAsync();
    }

    /// <summary>Starts the nodes, and creates the table, topic or collection for the records.</summary>
    protected abstract Task Create();

    /// <summary>Waits until all nodes are healthy.</summary>
    protected abstract Task Recover();

    /// <summary>
    /// Writes a record, through the given node if the application lets clients choose one. Throws unless the write is acknowledged.
    /// </summary>
    protected abstract Task Write(int node, int record);

    /// <summary>Reads all records, from the given node's own replica if the application supports that.</summary>
    protected abstract Task<IEnumerable<int>> Read(int node);

    protected static IEnumerable<int> Numbers(string lines) =>
        lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => int.Parse(line, CultureInfo.InvariantCulture));

    private async Task KeepWriting()
    {
        for (var record = 0; !_stops; record++)
        {
            try
            {
                await Write(record % Nodes, record);
                _acknowledged.Enqueue(record);
            }
            catch (Exception error)   // A failed write may or may not have been applied, so the record is not required to exist.
            {
                _lastError = error;
            }
            await Task.Delay(WriteInterval);
        }
    }

    private Task StopWriting()
    {
        _stops = true;
        return _writing;
    }
}
