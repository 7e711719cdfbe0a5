using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;

namespace Quorate.Hosts.Memory;

/// <summary>
/// Connects clients to an in-memory cluster. The host name <c>member-2</c> refers to member 2; the port is ignored.
/// </summary>
/// <remarks>To partition a single client from the cluster, give it its own transport and call <see cref="CutOff"/>.</remarks>
public sealed class MemoryTransport : ClientTransport
{
    private const string Prefix = "member-";

    private readonly MemoryEnsemble _ensemble;
    private readonly Lock _gate = new();
    private readonly List<Link> _links = [];
    private TaskCompletionSource? _healed;   // null before the first partition

    /// <summary>Initializes a new instance of the <see cref="MemoryTransport"/> class for the specified cluster.</summary>
    public MemoryTransport(MemoryEnsemble ensemble)
    {
        ArgumentNullException.ThrowIfNull(ensemble);
        _ensemble = ensemble;
        ensemble.Add(this);
    }

    internal override TimeProvider Time => _ensemble.Time.Provider;

    /// <summary>Whether clients have processed all messages from the servers, and no connection is being opened or closed.</summary>
    internal bool IsIdle
    {
        get
        {
            lock (_gate)
                return _links.TrueForAll(static link => link.IsIdle);
        }
    }

    /// <summary>Whether any connection dropped messages during a partition and has not been closed yet.</summary>
    internal bool HasLost
    {
        get
        {
            lock (_gate)
                return _links.Exists(static link => link.HasLost);
        }
    }

    private bool IsCut => !Healed.IsCompleted;

    private Task Healed => _healed?.Task ?? Task.CompletedTask;

    /// <summary>Partitions this transport's clients from the cluster. All messages are silently dropped.</summary>
    public void CutOff()
    {
        lock (_gate)
            if (!IsCut)
                _healed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>Heals the partition. Connections that lost messages are closed; the others stay open.</summary>
    public void Heal()
    {
        Link[] links;
        lock (_gate)
        {
            _healed?.TrySetResult();
            links = [.. _links];
        }
        foreach (var link in links)
            link.Resume();
    }

    internal override IClientLink Connect(ServerAddress server, ILinkOwner owner)
    {
        var link = new Link(this, Find(server), owner);
        lock (_gate)
            _links.Add(link);
        _ = Task.Run(link.Run);
        return link;
    }

    private void Forget(Link link)
    {
        lock (_gate)
            _links.Remove(link);
    }

    private MemoryMember? Find(ServerAddress server) =>
        server.Host.StartsWith(Prefix, StringComparison.Ordinal) &&
        int.TryParse(server.Host.Split('.')[0].AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var id)
            ? _ensemble.Members.FirstOrDefault(member => member.Id.Value == id)
            : null;

    /// <summary>A connection to a member.</summary>
    [SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, so it holds nothing to dispose of.")]
    private sealed class Link(MemoryTransport transport, MemoryMember? member, ILinkOwner owner) : IClientLink
    {
        private readonly CancellationTokenSource _closed = new();
        private volatile MemoryConnection? _connection;
        private volatile bool _hasLost, _isBroken, _waitsForHeal, _isOpen, _isClosing;
        private volatile int _processed;

        public IPAddress LocalAddress => IPAddress.Loopback;

        public bool HasLost => _hasLost;

        /// <summary>Whether this connection has no pending work, so that it is safe to advance the manual clock.</summary>
        public bool IsIdle => !_isClosing && ((_waitsForHeal && transport.IsCut) || (_isOpen && _connection!.Delivered == _processed));

        public async Task Run()
        {
            var reason = await TransferFrames().ConfigureAwait(false);
            _connection?.Close();
            if (reason is not null)
                owner.Closed(reason);
            transport.Forget(this);
        }

        public void Send(ReadOnlySpan<byte> bytes)
        {
            if (transport.IsCut)
                _hasLost = true;
            else
                _connection?.Send(bytes);
        }

        public void Close()
        {
            _isClosing = true;
            _closed.Cancel();
        }

        /// <summary>Called when a partition heals. Closes the connection if it lost messages.</summary>
        public void Resume()
        {
            if (!_hasLost)
                return;
            _isBroken = true;
            Close();
        }

        /// <summary>
        /// Connects, and passes received frames to the client until the connection closes. Returns why it closed, or null if the client
        /// closed it.
        /// </summary>
        private async Task<string?> TransferFrames()
        {
            if (member is null || member.IsDown)
                return member is null ? "there is no such member" : $"member {member.Id} is down";
            try
            {
                _waitsForHeal = transport.IsCut;
                await transport.Healed.WaitAsync(_closed.Token).ConfigureAwait(false);
                _waitsForHeal = false;
                _connection = member.Connect();
                owner.Opened();
                _isOpen = true;
                while (await _connection.ReceiveAsync(_closed.Token).ConfigureAwait(false) is { Length: > 0 } frames)
                {
                    if (transport.IsCut)
                        _hasLost = true;
                    else
                        owner.Received(frames);
                    _processed++;
                }
            }
            catch (OperationCanceledException)
            {
                return _isBroken ? $"the connection to member {member.Id} was lost" : null;
            }
            catch (InvalidOperationException problem)
            {
                return problem.Message;   // the member or the ensemble has just stopped
            }
            return $"member {member.Id} closed the connection";
        }
    }
}
