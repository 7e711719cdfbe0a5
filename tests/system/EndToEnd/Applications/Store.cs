using System.Collections.Concurrent;
using System.Globalization;

namespace Quorate.Tests.EndToEnd.Applications;

/// <summary>An application that stores records. A client writes numbers all the time, and keeps those that were acknowledged.</summary>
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
        // A replica may still be fetching the last records.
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

    /// <summary>Writes a record, if possible through a node. Fails unless the application acknowledges it.</summary>
    protected abstract Task Write(int node, int record);

    /// <summary>Reads all records, if possible from the copy of a node.</summary>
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
            catch (Exception error)   // the record may be there or not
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
