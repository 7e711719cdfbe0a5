using System.Buffers.Binary;
using Quorate.Kernel.Wire;

namespace Quorate.Cli.Chaos;

/// <summary>The callbacks through which a <c>Relay</c> reports the traffic that it proxies, and asks which faults to inject.</summary>
internal interface IRelayOwner
{
    /// <summary>Returns the fault to inject for the given request, or null to forward it normally.</summary>
    FaultType? Intercept(int instance, Request request);

    void Record(int instance, RunEvent happened);

    /// <summary>Reports the session timeout that the program has asked for.</summary>
    void AskedFor(TimeSpan timeout);

    /// <summary>Reports how long the server has taken to answer.</summary>
    void ServerTook(TimeSpan time);

    /// <summary>Reports that the server closed a connection instead of responding to the ConnectRequest.</summary>
    void ServerHungUp();

    /// <summary>Reports a digest credential with which the program has logged in.</summary>
    void LoggedIn(byte[] credential);

    /// <summary>Reports that the program has sent something that the relay cannot pass on.</summary>
    void Unsupported(string what);
}

/// <summary>A TCP proxy for one instance. It forwards frames between the program and the server, and can delay or drop them.</summary>
internal sealed class Relay : IAsyncDisposable
{
    private readonly int _instance;
    private readonly IRelayOwner _owner;
    private readonly IPEndPoint _server;
    private readonly Chroot _chroot;
    private readonly TimeSpan _timeout;
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Dictionary<Link, Task> _links = [];
    private readonly Dictionary<long, ProgramSession> _sessions = [];
    private readonly Task _accepting;
    private TaskCompletionSource? _silence;

    /// <summary>
    /// Starts listening on a loopback port. This class is not thread-safe, so call it only from one exclusive task scheduler.
    /// </summary>
    /// <param name="instance">The number of the instance.</param>
    /// <param name="owner">The run.</param>
    /// <param name="server">The server.</param>
    /// <param name="chroot">The subtree of the run.</param>
    /// <param name="timeout">The session timeout to request instead of the program's own.</param>
    public Relay(int instance, IRelayOwner owner, IPEndPoint server, Chroot chroot, TimeSpan timeout)
    {
        _instance = instance;
        _owner = owner;
        _server = server;
        _chroot = chroot;
        _timeout = timeout;
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        Address = $"{_listener.LocalEndPoint}";
        _accepting = Accept();
    }

    public string Address { get; }

    /// <summary>Whether new connections are closed at once, as by a server without a quorum.</summary>
    public bool IsRefusing { get; set; }

    /// <summary>The sessions that the program has not closed. Some may have expired.</summary>
    public IReadOnlyDictionary<long, ProgramSession> Sessions => _sessions;

    public IEnumerable<PathWatch> Watches =>
        _links.Keys.Where(static link => link.Session is not null).SelectMany(static link => link.Watches);

    public bool IsConnected(long session) => _links.Keys.Any(link => link.Session == session);

    /// <summary>Starts a simulated partition: holds back all frames and connection closes, in both directions.</summary>
    public void BeginSilence()
    {
        _silence = new(TaskCreationOptions.RunContinuationsAsynchronously);
        foreach (var link in _links.Keys)
            link.Detach();
    }

    /// <summary>Ends the simulated partition and delivers the frames that were held back, as TCP retransmission would.</summary>
    public void EndSilence()
    {
        _silence?.SetResult();
        _silence = null;
    }

    /// <summary>Breaks all connections.</summary>
    public void Cut()
    {
        foreach (var link in _links.Keys.ToList())
            link.Dispose();
    }

    public async ValueTask DisposeAsync()
    {
        _listener.Dispose();
        await _accepting;
        Cut();
        EndSilence();
        await Task.WhenAll(_links.Values.ToList());
    }

    private Task UntilSilenceEnds() => _silence?.Task ?? Task.CompletedTask;

    private async Task Accept()
    {
        while (!_listener.SafeHandle.IsClosed)
            try
            {
                var client = new FrameSocket(await _listener.AcceptAsync());
                if (IsRefusing)
                {
                    client.Dispose();
                    continue;
                }
                var link = new Link(this, client);
                _links[link] = Serve(link);
            }
            catch (Exception e) when (FrameSocket.IsEnd(e))
            {
                await Task.Yield();   // Either the client aborted its connection, or the listener was closed, which ends the loop.
            }
    }

    private async Task Serve(Link link)
    {
        await Task.Yield();   // Yield first, so that the caller adds the link to _links before this method can remove it.
        await link.Run();
        _links.Remove(link);
    }

    /// <summary>One proxied connection: the socket from the program, and the matching socket to the server.</summary>
    private sealed class Link(Relay relay, FrameSocket client) : IDisposable
    {
        private readonly List<(Request Request, long SentAt, bool LosesReply)> _pending = [];
        private FrameSocket? _server;
        private long _session;
        private bool _isClosed;

        /// <summary>
        /// The id of the session on this connection. It is null before the handshake, and once the connection is partitioned or closed.
        /// </summary>
        public long? Session { get; private set; }

        public HashSet<PathWatch> Watches { get; } = [];

        public async Task Run()
        {
            await UntilEnd(async () =>
            {
                if (await Handshake())
                    await Task.WhenAll(UntilEnd(MoveRequests), UntilEnd(MoveReplies));
            });
            foreach (var (request, _, _) in _pending)
                Record(new RunEvent.Answered(_session, request, Reply.Unknown));
        }

        public void Detach()
        {
            if (Session is { } session)
                Record(new RunEvent.Disconnected(session));
            Session = null;
        }

        public void Dispose()
        {
            _isClosed = true;
            Detach();
            client.Dispose();
            _server?.Dispose();
        }

        private void Record(RunEvent happened) => relay._owner.Record(relay._instance, happened);

        private async Task UntilEnd(Func<Task> move)
        {
            try
            {
                await move();
            }
            catch (InvalidDataException e)
            {
                relay._owner.Unsupported(e.Message);
            }
            catch (Exception e) when (FrameSocket.IsEnd(e))
            {
                await relay.UntilSilenceEnds();
            }
            Dispose();
        }

        /// <summary>Forwards the connection's handshake or four-letter command. Returns true if a session was established.</summary>
        private async Task<bool> Handshake()
        {
            var prefix = await client.ReadPrefix(default);
            var isWord = Array.TrueForAll(prefix, static letter => char.IsAsciiLetterLower((char)letter));
            var request = isWord ? null : await client.ReadFrame(prefix, default);
            await relay.UntilSilenceEnds();
            if (_isClosed || (request is not null && client.HasEnded))
                return false;
            _server = await FrameSocket.Connect(relay._server, default);
            if (request is null)
            {
                await _server.Ask(prefix, client, default);
                return false;
            }

            var (isResumed, asked) = ProgramSession.AskFor(relay._timeout, request);
            relay._owner.AskedFor(asked);
            ObjectDisposedException.ThrowIf(_isClosed, this);
            var response = await AskForSession(_server, request);
            var granted = ProgramSession.Granted(response);
            if (granted is not null)
                relay._sessions[granted.Id] = granted;
            await relay.UntilSilenceEnds();
            ObjectDisposedException.ThrowIf(_isClosed, this);
            Session = granted?.Id;
            _session = granted?.Id ?? 0;
            Record(granted is null ? new RunEvent.Refused() : new RunEvent.Connected(granted.Id, isResumed));
            await client.Write(response, default);
            return granted is not null;
        }

        /// <summary>Sends a ConnectRequest, and returns the ConnectResponse.</summary>
        private async Task<byte[]> AskForSession(FrameSocket server, byte[] request)
        {
            var sentAt = Stopwatch.GetTimestamp();
            try
            {
                await server.Write(request, default);
                var response = await server.Read(default);
                relay._owner.ServerTook(Stopwatch.GetElapsedTime(sentAt));
                return response;
            }
            catch (IOException) when (!_isClosed)
            {
                relay._owner.ServerHungUp();
                throw;
            }
        }

        private async Task MoveRequests()
        {
            while (true)
            {
                var (request, frame) = relay._chroot.Enter(await client.Read(default));
                await relay.UntilSilenceEnds();
                if (request.Op == OpCode.Auth)
                    ReportLogin(frame);
                else if (request.Op != OpCode.Ping && !Admit(request))
                    return;
                await _server!.Write(frame, default);
            }
        }

        /// <summary>
        /// Logs the given request and applies any fault planned for it. Returns false if the request must be dropped instead of forwarded.
        /// </summary>
        private bool Admit(Request request)
        {
            if (_isClosed)
                return false;
            var fault = relay._owner.Intercept(relay._instance, request);
            if (fault == FaultType.LostRequest)
            {
                Record(new RunEvent.RequestLost(request));
                return false;
            }
            Record(new RunEvent.Sent(request));
            _pending.Add((request, Stopwatch.GetTimestamp(), fault == FaultType.LostReply));
            // Track the watches of a SetWatches request now, not when its reply arrives. They can fire before the reply, and adding them
            // afterwards would count fired watches as still set.
            if (request.Op is OpCode.SetWatches or OpCode.SetWatches2)
                Watches.UnionWith(request.Watches);
            return true;
        }

        private void ReportLogin(byte[] frame)
        {
            var reader = new JuteReader(frame.AsSpan(2 * sizeof(int)));
            reader.Int();
            if (reader.Buffer(out _).SequenceEqual("digest"u8))
                relay._owner.LoggedIn(reader.Buffer(out _).ToArray());
        }

        private async Task MoveReplies()
        {
            while (true)
            {
                var frame = await _server!.Read(default);
                await relay.UntilSilenceEnds();
                var xid = BinaryPrimitives.ReadInt32BigEndian(frame);
                var translated = xid == Chroot.NotificationXid ? TakeNotification(frame) : TakeReply(xid, frame);
                if (translated is null)
                    return;
                await client.Write(translated, default);
            }
        }

        private byte[] TakeNotification(byte[] frame)
        {
            var (change, path, translated) = relay._chroot.LeaveNotification(frame);
            Record(new RunEvent.Notified(change, path, Array.FindAll(PathWatch.EndedBy(change, path), Watches.Remove)));
            return translated;
        }

        /// <summary>
        /// Logs a reply and updates the tracked watches. Returns the frame to forward to the client, or null if an injected fault drops it.
        /// </summary>
        private byte[]? TakeReply(int xid, byte[] frame)
        {
            var index = _pending.FindIndex(each => each.Request.Xid == xid);
            if (index < 0)
                return frame;   // replies to pings and auth requests are not tracked
            var (request, sentAt, isLost) = _pending[index];
            _pending.RemoveAt(index);
            // Measure server latency only on a connection that was not partitioned, where the delay cannot come from an injected fault.
            if (Session is not null)
                relay._owner.ServerTook(Stopwatch.GetElapsedTime(sentAt));
            var (reply, translated) = relay._chroot.Leave(frame, request.WireOp);
            if (request.Op == OpCode.CloseSession)
                relay._sessions.Remove(_session);
            else if (request.Op == OpCode.RemoveWatches)
                Watches.ExceptWith(request.Watches);
            else if (request.Operations.Count > 0 && request.SetsWatches(reply.Error))
                Watches.UnionWith(request.Watches);
            Record(new RunEvent.Answered(_session, request, reply, isLost));
            return isLost ? null : translated;
        }
    }
}
