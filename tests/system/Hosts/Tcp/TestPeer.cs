using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// A test harness that runs one member's real peer networking without the server kernel. A background thread records the connects,
/// disconnects and frames that the kernel would receive.
/// </summary>
internal sealed class TestPeer : IDisposable
{
    private readonly object _gate = new();
    private readonly List<(InputKind Kind, byte From, byte[] Bytes)> _events = [];
    private readonly Peers _peers = new();
    private readonly Dictionary<byte, PeerSocket> _linked = [];
    private readonly QueuedInput[] _batch = new QueuedInput[64];
    private readonly Mailbox<QueuedInput> _mailbox;
    private readonly PeerLinks _links;
    private readonly IListener _listener;
    private readonly Thread _thread;
    private volatile bool _isPaused;
    private volatile bool _hasPaused;
    private volatile bool _isOver;

    public TestPeer(
        byte id, PeerOptions? options = null, int frameBytesMax = 1 << 20, int port = 0, long mailboxBytes = 1 << 20, Limits? limits = null,
        bool isPolled = true, string? membersFile = null)
    {
        Id = new(id);
        _mailbox = new(64, mailboxBytes, isPolled && OperatingSystem.IsLinux() ? new() : null);
        options ??= new() { Listen = Loopback(0) };
        options = options with { Listen = options.Listen with { Port = port } };
        _links = new(options, new Settings { Id = Id, MembersFile = membersFile }, limits ?? new(), frameBytesMax, _mailbox, Log);
        Files = new(_links.Files, Log);
        _listener = _links.Listen(options.Listen);
        _thread = new(Run) { IsBackground = true };
        _thread.Start();
    }

    public ServerId Id { get; }

    public LogLines Log { get; } = new();

    public FileReloader Files { get; }

    public int Port => _listener.Local.Port;

    /// <summary>Whether the member processes no input, like a suspended or slow process.</summary>
    public bool IsPaused
    {
        get => _isPaused;
        set => _isPaused = value;
    }

    /// <summary>Sets <see cref="IsPaused"/>, and waits until the member's thread has finished its current batch.</summary>
    public void Pause()
    {
        _isPaused = true;
        SpinWait.SpinUntil(() => _hasPaused);
    }

    public long UnsentBytes(TestPeer to)
    {
        lock (_gate)
            return _linked.GetValueOrDefault(to.Id.Value)?.Output.UnsentBytes ?? 0;
    }

    public PeerSocket LinkWith(TestPeer other)
    {
        lock (_gate)
            return _linked[other.Id.Value];
    }

    public Task<LinkFailure?> Probe(TestPeer other) => _links.Probe(other.Id, new("localhost", other.Port));

    public static ListenAddress Loopback(int port) => new("127.0.0.1", port, "server.1");

    /// <summary>Starts listening, and dials those of the given members that this member is responsible for dialing.</summary>
    public void Start(params TestPeer[] others) => StartAt([.. others.Select(other => (other.Id.Value, other.Port))]);

    public void StartAt(params (byte Id, int Port)[] others)
    {
        _ = _listener.Run();
        _links.Configure([.. others.Select(other => new EnsembleMember(new(other.Id), $"localhost:{other.Port}:1"))]);
        _links.Start();
    }

    /// <summary>
    /// Sends frames to the given member. First waits until this member has registered the connection, because the other member may have
    /// reported it as connected earlier.
    /// </summary>
    public void Send(TestPeer to, params byte[][] frames)
    {
        Assert.True(SpinWait.SpinUntil(() => Of(to).Length > 0, TimeSpan.FromMinutes(1)), $"{Id} has no link with {to.Id}.");
        lock (_gate)
        {
            foreach (var frame in frames)
                _peers.Send(to.Id, frame);
            _peers.Flush();
        }
    }

    /// <summary>Returns the recorded connects, disconnects and frames from the given member, in order.</summary>
    public (InputKind Kind, byte[] Bytes)[] Of(TestPeer other)
    {
        lock (_gate)
            return [.. _events.Where(e => e.From == other.Id.Value).Select(e => (e.Kind, e.Bytes))];
    }

    /// <summary>
    /// Waits until <paramref name="times"/> inputs of the given kind have arrived from <paramref name="other"/>. After 60 s, fails the test
    /// and shows this member's log.
    /// </summary>
    public async Task Until(InputKind kind, TestPeer other, int times, CancellationToken cancel)
    {
        for (var begun = Environment.TickCount64; Of(other).Count(e => e.Kind == kind) < times; await Task.Delay(5, cancel))
            if (Environment.TickCount64 - begun > 60_000)
                Assert.Fail($"{kind} did not happen {times} times at {Id} with {other.Id}:\n{string.Join('\n', Log.All)}");
    }

    public void Dispose()
    {
        _listener.Dispose();
        _links.Dispose();
        Files.Dispose();
        _isOver = true;
        _mailbox.Close();
        _thread.Join();
    }

    private void Run()
    {
        while (!_isOver)
        {
            _hasPaused = _isPaused;
            if (_hasPaused)
            {
                Thread.Sleep(5);
                continue;
            }
            var count = _mailbox.Take(_batch, TimeSpan.FromMilliseconds(50));
            lock (_gate)
                for (var i = 0; i < count; i++)
                    Receive(_batch[i]);
        }
        _mailbox.Poller?.Finish();
    }

    private void Receive(QueuedInput input)
    {
        var link = (PeerSocket)input.Peer!;
        var from = link.Id.Value;
        switch (input.Kind)
        {
            case InputKind.PeerConnected:
                _peers.Add(_linked[from] = link);
                _events.Add((input.Kind, from, []));
                break;
            case InputKind.PeerDisconnected:
                _peers.Remove(link);
                _linked.Remove(from);
                _events.Add((input.Kind, from, []));
                break;
            default:
                foreach (var frame in new PeerFrames(input.Bytes))
                    _events.Add((input.Kind, from, frame.ToArray()));
                ReceiveBuffers.Return(input.Buffer!);
                break;
        }
    }
}
