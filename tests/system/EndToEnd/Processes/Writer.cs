using System.Globalization;
using System.Text;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// A test client that writes to its own subtree and remembers every acknowledged write, so that it can check for data loss after a crash.
/// No other client writes there, so only the outcome of its one in-flight request is uncertain.
/// </summary>
internal sealed class Writer(string root, int timeout, Random random)
{
    private const int NodeExists = -110;

    private readonly SortedSet<string> _nodes = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _ephemerals = new(StringComparer.Ordinal);
    private RawClient? _client;
    private long _session;
    private byte[] _password = [];
    private UnknownWrite _unknown = UnknownWrite.None;
    private int _counter;
    private int _made;
    private int _port;
    private volatile bool _isBroken;

    /// <summary>The write that was pending when the connection broke. It was carried out completely or not at all.</summary>
    private readonly record struct UnknownWrite(UnknownWriteKind Kind, string Name = "")
    {
        public static UnknownWrite None => default;
    }

    private enum UnknownWriteKind
    {
        None,
        Counter,
        Node,
        Ephemeral,
        EphemeralGone,
        Close,
    }

    /// <summary>The number of acknowledged writes.</summary>
    public int Acknowledged { get; private set; }

    /// <summary>
    /// Waits until each writer has at least <paramref name="writes"/> acknowledged writes in total, or has stopped writing.
    /// </summary>
    public static async Task Progress(IReadOnlyList<Writer> writers, IReadOnlyList<Task> writing, int writes, CancellationToken cancel)
    {
        for (var i = 0; i < writers.Count; i++)
            while (writers[i].Acknowledged < writes && !writing[i].IsCompleted)
                await Task.Delay(5, cancel);
    }

    /// <summary>Opens the session and creates its znodes.</summary>
    public async Task Open(int port, CancellationToken cancel)
    {
        _port = port;
        await OpenSession(cancel);
        foreach (var path in (string[])[root, root + "/nodes", root + "/ephemerals", root + "/counter"])
            Assert.True((await _client!.Create(path, "0"u8.ToArray(), 0, cancel)).Error is 0 or NodeExists);
    }

    /// <summary>Writes until the connection breaks.</summary>
    public async Task WriteUntilBroken(CancellationToken cancel)
    {
        try
        {
            for (_isBroken = false; !_isBroken;)
            {
                await Write(cancel);
                _unknown = UnknownWrite.None;
                Acknowledged++;
            }
        }
        catch (IOException)
        {
            // The server or the test has closed the connection.
        }
        _client!.Dispose();
    }

    /// <summary>Closes the connection. The outcome of a pending write becomes unknown.</summary>
    public void Break()
    {
        _isBroken = true;
        _client?.Dispose();
    }

    /// <summary>
    /// Checks the state after a restart: the session must be open unless the client tried to close it, and all acknowledged writes must be
    /// there.
    /// </summary>
    public async Task Verify(int port, CancellationToken cancel)
    {
        _port = port;
        if (_session == 0)
        {
            await Replace(cancel);
            return;
        }
        _client = await RawClient.Connect(port, timeout, cancel, _session, _password);
        if (_client.Timeout == 0)
        {
            Assert.True(_unknown.Kind == UnknownWriteKind.Close, $"session {_session:x} of {root} has ended, but no client closed it");
            await Replace(cancel);
            return;
        }
        await Ok(_client.Sync(root, cancel));
        var counter = Count((await Ok(_client.Get(root + "/counter", cancel))).Data);
        Assert.True(counter == _counter || (_unknown.Kind == UnknownWriteKind.Counter && counter == _counter + 1),
            $"{root}/counter is {counter}, acknowledged was {_counter}, on its way {_unknown}");
        _counter = counter;
        await VerifyChildren("nodes", _nodes, UnknownWriteKind.Node, UnknownWriteKind.None, cancel);
        await VerifyChildren("ephemerals", _ephemerals, UnknownWriteKind.Ephemeral, UnknownWriteKind.EphemeralGone, cancel);
        foreach (var name in _ephemerals)
            Assert.Equal(_session, (await Ok(_client.Exists($"{root}/ephemerals/{name}", cancel))).EphemeralOwner);
        _unknown = UnknownWrite.None;
    }

    /// <summary>
    /// Opens a new session after the previous one was closed, and asserts that the previous session's ephemeral znodes are gone.
    /// </summary>
    private async Task Replace(CancellationToken cancel)
    {
        _client?.Dispose();
        _session = 0;
        _ephemerals.Clear();
        _unknown = UnknownWrite.None;
        await OpenSession(cancel);
        Assert.Empty((await Ok(_client!.Children(root + "/ephemerals", cancel))).Names);
    }

    private async Task OpenSession(CancellationToken cancel)
    {
        _client = await RawClient.Connect(_port, timeout, cancel);
        Assert.NotEqual(0, _client.Timeout);
        (_session, _password) = (_client.Session, _client.Password);
    }

    private async Task VerifyChildren(
        string folder, SortedSet<string> expected, UnknownWriteKind maybeMore, UnknownWriteKind maybeLess, CancellationToken cancel)
    {
        var names = (await Ok(_client!.Children($"{root}/{folder}", cancel))).Names;
        if (_unknown.Kind == maybeMore && names.Contains(_unknown.Name))
            expected.Add(_unknown.Name);
        if (_unknown.Kind == maybeLess && !names.Contains(_unknown.Name))
            expected.Remove(_unknown.Name);
        Assert.Equal(expected, names);
    }

    private async Task Write(CancellationToken cancel)
    {
        switch (random.Next(20))
        {
            case < 8:
                _unknown = new(UnknownWriteKind.Counter);
                await Ok(_client!.Set(root + "/counter", Encoding.ASCII.GetBytes($"{_counter + 1}"), cancel));
                _counter++;
                break;
            case < 13:
                await Make("nodes", _nodes, UnknownWriteKind.Node, flags: 0, cancel);
                break;
            case < 17:
                await Make("ephemerals", _ephemerals, UnknownWriteKind.Ephemeral, flags: 1, cancel);
                break;
            case < 19 when _ephemerals.Min is { } oldest:
                _unknown = new(UnknownWriteKind.EphemeralGone, oldest);
                await Ok(_client!.Delete($"{root}/ephemerals/{oldest}", cancel));
                _ephemerals.Remove(oldest);
                break;
            default:
                _unknown = new(UnknownWriteKind.Close);
                await Ok(_client!.Close(cancel));
                await Replace(cancel);
                break;
        }
    }

    private async Task Make(string folder, SortedSet<string> book, UnknownWriteKind doubt, int flags, CancellationToken cancel)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"{++_made:d6}");
        _unknown = new(doubt, name);
        await Ok(_client!.Create($"{root}/{folder}/{name}", Encoding.ASCII.GetBytes(name), flags, cancel));
        book.Add(name);
    }

    private static async Task<RawReply> Ok(Task<RawReply> call)
    {
        var reply = await call;
        Assert.Equal(0, reply.Error);
        return reply;
    }

    private static int Count(byte[] text) => int.Parse(Encoding.ASCII.GetString(text), CultureInfo.InvariantCulture);
}
