using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Hosts.Embedded;

/// <summary>A listener that can move to another address while the server runs. Connections accepted at the old address stay open.</summary>
/// <remarks>
/// The new port is bound before the old one is closed. If binding fails, the old port stays open and binding is retried. Two members on one
/// machine that swap ports would then wait for each other forever, so in that case each briefly closes its old port, once.
/// </remarks>
internal sealed class RebindableListener(Func<ListenAddress, IListener> bind, ILogger log) : IDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SwapTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SwapInterval = TimeSpan.FromMilliseconds(20);

    private readonly object _gate = new();
    private IListener? _current;
    private ListenAddress? _address;    // The address that the current listener is bound to.
    private ListenAddress? _wanted;
    private volatile ListenAddress? _misnamed;   // the current address, if its name no longer resolves to this machine
    private Task _lookUp = Task.CompletedTask;
    private bool _mayBeSwapped, _isRunning, _isMoving, _isDisposed, _isStale;

    /// <summary>The endpoint on which the port listens, or will listen once it is bound.</summary>
    public IPEndPoint Local
    {
        get
        {
            lock (_gate)
                return _current?.Local ?? new(IPAddress.Any, _wanted?.Port ?? 0);
        }
    }

    /// <summary>The address on which the port listens; null while it is not bound.</summary>
    public IPAddress? Address => Volatile.Read(ref _current)?.Local.Address;

    /// <summary>
    /// The bound address as host:port, with the host as configured rather than resolved. Empty if the port is not bound, or if this machine
    /// no longer has the bound IP address.
    /// </summary>
    public string Bound => Address is not { } address || LocalNames.IsForeign(address) ? "" : $"{Volatile.Read(ref _address)}";

    /// <summary>Why the wanted port is not bound; null if it is.</summary>
    public string? Problem { get; private set; }

    /// <summary>
    /// Binds the listener at startup. Two kinds of failure are retried in the background instead of failing startup. An address from the
    /// member list may be outdated, and the server must run to learn a newer list. A member's own host name may not resolve yet, since a
    /// new pod or machine often gets its DNS record after it starts.
    /// </summary>
    /// <exception cref="StartRefusedException">The port cannot be bound. The message says what to change.</exception>
    public void Bind(ListenAddress address, bool isMember)
    {
        try
        {
            address = address with { Found = address.LookUp() };
            var listener = bind(address);
            lock (_gate)
                (_current, _address, _wanted) = (listener, address, address);
        }
        catch (StartRefusedException e) when (address.IsListed || ((isMember || address.Line is not null) && address.MayResolveLater(e)))
        {
            // The address in the member list does not lead to this machine, so listen on the configured address for now. If the whole
            // cluster has moved, the members can only reach each other, and update the list, at their configured addresses.
            if (address.Configured is { Host: { } host } configured && !ListenAddress.IsAny(host)
                && e.InnerException is SocketException { SocketErrorCode: var error }
                && (error is SocketError.AddressNotAvailable or SocketError.HostNotFound
                    || (error is SocketError.TryAgain or SocketError.NoData && host != address.Host)))
                TryOpen(configured);
            Report(e);
            Move(address, mayBeSwapped: false);
        }
    }

    /// <summary>Returns a fault if the host name resolves to loopback, as a machine's own name does on Debian; otherwise null.</summary>
    public PortFault? FindLoopbackName()
    {
        if (Address is not { } address || !IPAddress.IsLoopback(address) || HostName.IsLoopback(_address?.Host ?? ""))
            return null;
        return new(PortFaultKind.NameIsLoopback, _address, address);
    }

    /// <summary>
    /// Resolves the listener's host name again. If the name now points to a different address of this machine, the listener rebinds there,
    /// unless that is a loopback address.
    /// </summary>
    public Task CheckName() => _lookUp = !_lookUp.IsCompleted || _address is not { Host: { } host } named || IPAddress.TryParse(host, out _)
        ? _lookUp : HostConnector.OnOwnThread(() =>
        {
            try
            {
                var found = named.LookUp();
                using var probe = (named with { Port = 0, Found = found }).Bind(backlog: 1);
                var isLoopback = IPAddress.IsLoopback(((IPEndPoint)probe.LocalEndPoint!).Address);
                var hasOthers = _current is PeerListener { TakesEachAddress: true } && !found.ToHashSet().SetEquals(named.Found ?? found);
                lock (_gate)
                    if (_isStale |= !isLoopback && !_isMoving && !HostName.IsLoopback(host)
                        && (hasOthers || !found.Contains(Local.Address) || LocalNames.IsForeign(Local.Address)))
                        Move(_wanted!, mayBeSwapped: false);
                return _misnamed = isLoopback && !IPAddress.IsLoopback(Local.Address) ? named : null;
            }
            catch (Exception e) when (e is StartRefusedException or SocketException)
            {
                return _misnamed = e.InnerException is SocketException { SocketErrorCode: not SocketError.TryAgain } ? named : null;
            }
        });

    /// <summary>
    /// Returns a fault if this machine no longer has the bound IP address, or the host name no longer resolves to it. The listening socket
    /// itself reports no error in either case.
    /// </summary>
    public PortFault? FindLostAddress()
    {
        var address = Address;
        if (address is not null && LocalNames.IsForeign(address))
            return new(PortFaultKind.AddressLost, _address, address);
        return _misnamed?.IsSameAs(_address) == true ? new(PortFaultKind.NameMoved, _address, address) : null;
    }

    /// <summary>Begins to accept connections, unless it already does.</summary>
    public void Run()
    {
        lock (_gate)
        {
            if (_isRunning || _isDisposed)
                return;
            _isRunning = true;
            try
            {
                _current?.Open();
                _ = _current?.Run();
            }
            catch (StartRefusedException)
            {
                Rebind();   // which reports the problem, and retries
            }
        }
    }

    /// <summary>Stops accepting connections until the next <see cref="Run"/>. A socket cannot stop listening, so it is replaced.</summary>
    public void Pause()
    {
        lock (_gate)
        {
            if (!_isRunning)
                return;
            _isRunning = false;
            Rebind();
        }
    }

    /// <summary>Moves to another address, as soon as that can be bound.</summary>
    /// <param name="address">The new address.</param>
    /// <param name="mayBeSwapped">Whether another member is releasing the new port and may be waiting for our current one.</param>
    public void Move(ListenAddress address, bool mayBeSwapped)
    {
        lock (_gate)
        {
            if (_isDisposed || (address.IsSameAs(_wanted) && !_isStale))
                return;
            _wanted = address;
            _mayBeSwapped = mayBeSwapped;
            if (_isMoving)
                return;
            _isMoving = true;
        }
        _ = Task.Run(MoveToWanted);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _current?.Dispose();
        }
    }

    private void Rebind()
    {
        _current?.Dispose();
        (_current, _address, _isStale) = (null, null, true);
        Move(_wanted!, mayBeSwapped: false);
    }

    private async Task MoveToWanted()
    {
        while (Next() is { } address)
        {
            try
            {
                var former = _address;
                await Replace(address);
                if (former?.IsSameAs(address) == false)
                    HostLog.PortMoved(log, former.ToString(), address.ToString());
            }
            catch (StartRefusedException e)
            {
                TryOpen(_address);
                Report(e);
                await Task.Delay(RetryInterval);
            }
        }
        Problem = null;
    }

    private void Report(StartRefusedException failure)
    {
        if (Problem != failure.Message)
            HostLog.PortNotMoved(log, failure.Message, _current is null ? "no address for this port" : $"{_address}");
        Problem = failure.Message;
    }

    private ListenAddress? Next()
    {
        lock (_gate)
        {
            _isMoving = !_isDisposed && (_isStale || !_wanted!.IsSameAs(_address));
            _isStale = false;
            return _isMoving ? _wanted : null;
        }
    }

    private async Task Replace(ListenAddress address)
    {
        // Resolve once, up front, so that the port is never left closed during a slow DNS lookup.
        address = address with { Found = await HostConnector.OnOwnThread(address.LookUp) };
        try
        {
            Adopt(await HostConnector.OnOwnThread(() => bind(address)), address);
        }
        catch (StartRefusedException e) when (IsTaken(e) && (_mayBeSwapped || address.Port == _address?.Port) && _current is not null)
        {
            await CloseAndReplace(address, _mayBeSwapped ? SwapTimeout : TimeSpan.Zero);
        }
    }

    /// <summary>
    /// Closes the current listener, and then binds the new address, retrying until the timeout. This order is needed if both addresses use
    /// the same port, or if another member is waiting to bind the current port.
    /// </summary>
    private async Task CloseAndReplace(ListenAddress address, TimeSpan timeout)
    {
        _mayBeSwapped = false;
        lock (_gate)
        {
            _current?.Dispose();
            _current = null;
        }
        for (var left = timeout; ; left -= SwapInterval)
            try
            {
                Adopt(bind(address), address);
                return;
            }
            catch (StartRefusedException e) when (IsTaken(e) && left > TimeSpan.Zero)
            {
                await Task.Delay(SwapInterval);
            }
    }

    /// <summary>
    /// If no listener is open, tries to listen on the fallback address <paramref name="substitute"/> until the desired address can be
    /// bound.
    /// </summary>
    private void TryOpen(ListenAddress? substitute)
    {
        try
        {
            if (_current is null && substitute is not null)
                Adopt(bind(substitute), substitute);
        }
        catch (StartRefusedException)
        {
            // The fallback address is unavailable too. MoveToWanted keeps retrying.
        }
    }

    private void Adopt(IListener listener, ListenAddress address)
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                listener.Dispose();
                return;
            }
            if (_isRunning)
                listener.Open();
            _current?.Dispose();
            _current = listener;
            _address = address;
            if (_isRunning)
                _ = listener.Run();
        }
    }

    /// <summary>Whether a port could not be bound because another socket has it.</summary>
    public static bool IsTaken(StartRefusedException e) =>
        e.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse };
}
