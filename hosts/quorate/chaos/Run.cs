namespace Quorate.Cli.Chaos;

/// <summary>
/// One chaos test run. It owns the program's instances, their relays and their znode subtree, and monitors them while a script starts
/// instances and injects faults.
/// </summary>
/// <remarks>A script starts the instances one by one, and then stops all but the last, so each must show that it can take over.</remarks>
internal sealed class Run(ChaosOptions options, Testbed testbed) : IRelayOwner
{
    /// <summary>The longest wait for an instance to start. A JVM can take 30 s on a busy machine.</summary>
    public static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(60);

    /// <summary>
    /// The instances count as quiet once they have been idle this long without sending a kind of request that was not seen before.
    /// </summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(1);

    /// <summary>Bounds the wait for a program that never becomes quiet, because it is always busy or keeps using new paths.</summary>
    private static readonly TimeSpan QuietLimit = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(20), SampleInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// A run is discarded if the server or a relay stalls for more than 1/6 of the session timeout, because the stall could act as an
    /// unplanned fault. A client tolerates a delay of about 1/3 of the timeout.
    /// </summary>
    private const int TimeoutsPerDelay = 6;

    private readonly List<Instance> _instances = [];
    private readonly List<Sample> _samples = [];
    private Subtree _subtree = null!;
    private string? _unsupported;

    public ChaosOptions Options => options;

    public IPEndPoint Server => testbed.Server;

    public RunLog Log { get; } = new();

    public IReadOnlyList<Instance> Instances => _instances;

    /// <summary>The instances that the script has not permanently killed.</summary>
    public List<Instance> Remaining => _instances.FindAll(instance => !Log.Stopped.Contains(instance.Number));

    public IReadOnlyList<Sample> Samples => _samples;

    /// <summary>Canceled when the run is over, to abort the script's waits.</summary>
    public CancellationToken Ending { get; private set; }

    /// <summary>A callback that chooses the fault, if any, to inject at each request. It is null in a fault-free run.</summary>
    public Func<RequestPoint, FaultType?>? FaultAt { get; set; }

    /// <summary>The session timeout that the server has granted.</summary>
    public TimeSpan Timeout { get; private set; } = options.SessionTimeout;

    /// <summary>The longest session timeout that the program has asked for.</summary>
    public TimeSpan AskedTimeout { get; private set; }

    /// <summary>Whether some instance is busy and has not connected yet.</summary>
    public bool IsStarting() => _instances.Exists(instance => !Log.Connected.Contains(instance.Number) && instance.IsBusy());

    /// <summary>
    /// Runs the given script and then cleans up. Stops early if two instances act as the lock holder simultaneously, or if something
    /// unplanned, such as a stall, invalidates the run.
    /// </summary>
    /// <exception cref="StartRefusedException">The program cannot be tested.</exception>
    public async Task Perform(Func<Task> script, CancellationToken cancel)
    {
        var (root, folder) = testbed.NextRun();
        try
        {
            await using var subtree = await Subtree.Create(Server, root, options.Chroots, cancel);
            _subtree = subtree;
            await WithInstances(folder, script, cancel);
        }
        catch (NoAuthException e)
        {
            throw new StartRefusedException(
                $"The program's ACLs hide its ephemerals. Use digest authentication, or allow reads. {e.Message}", e);
        }
        catch (QuorateException e)
        {
            Log.IsClosed = false;
            Log.Disturb($"the server failed: {e.Message.TrimEnd('.')}");
        }
        finally
        {
            await Testbed.Remove(folder);
        }
        cancel.ThrowIfCancellationRequested();
        if (_unsupported is not null)
            throw new StartRefusedException($"The program sent {_unsupported}, which quorate chaos cannot forward.");
    }

    /// <summary>Polls until the given condition is true. Returns false if <paramref name="limit"/> elapses first.</summary>
    public async Task<bool> Until(Func<bool> condition, TimeSpan limit)
    {
        var end = Log.Now + limit;
        while (!condition())
        {
            if (Log.Now >= end)
                return false;
            await Task.Delay(Tick, Ending);
        }
        return true;
    }

    /// <summary>Waits for the first sample that is taken after this call.</summary>
    public async Task<Sample> NextSample()
    {
        var asked = Log.Now;
        while (_samples is [] || _samples[^1].At < asked)
            await Task.Delay(Tick, Ending);
        return _samples[^1];
    }

    /// <summary>
    /// Waits until the instances have been idle for <c>QuietTime</c>, or <paramref name="isDone"/> returns true. Gives up after
    /// <c>QuietLimit</c>.
    /// </summary>
    public async Task UntilQuiet(Func<bool>? isDone = null)
    {
        var step = QuietTime / 10;
        var end = Log.Now + QuietLimit;
        var news = Log.LastNews;
        for (var idle = TimeSpan.Zero; idle < QuietTime && Log.Now < end && isDone?.Invoke() != true; news = Log.LastNews)
        {
            await Task.Delay(step, Ending);
            if (Log.LastNews != news)
                idle = TimeSpan.Zero;
            else if (!_instances.Exists(static instance => instance.IsBusy()))
                idle += step;
        }
    }

    /// <summary>
    /// Permanently kills the instance that appears to be the leader or lock holder. Returns its sessions, which are still open.
    /// </summary>
    /// <param name="calm">
    /// How far back to look. The holder is the instance that printed an --acts line in this period or, failing that, the owner of the
    /// oldest ephemeral that lasted through it.
    /// </param>
    public async Task<List<ProgramSession>> KillHolder(TimeSpan calm)
    {
        var since = Log.Now - calm;
        var remaining = Remaining;
        var earlier = _samples.FindLast(sample => sample.At <= since) ?? _samples[0];
        var oldest = earlier.Ephemerals.Intersect(_samples[^1].Ephemerals).FirstOrDefault();
        var holder = remaining.Find(instance => Log.LastAct([instance.Number]) >= since)
            ?? remaining.Find(instance => instance.Number == oldest?.Instance)
            ?? remaining[0];
        await holder.Kill();
        holder.Relay.Cut();
        Log.Record(holder.Number, new RunEvent.Killed(IsForGood: true));
        return [.. holder.Relay.Sessions.Values];
    }

    /// <summary>Closes sessions, to avoid waiting for them to expire.</summary>
    public async Task Close(List<ProgramSession> sessions)
    {
        foreach (var session in sessions)
            await session.Close(Server, Ending);
    }

    /// <inheritdoc cref="Subtree.Rewrite"/>
    public Task<bool> Rewrite(string path) => _subtree.Rewrite(path);

    FaultType? IRelayOwner.Intercept(int instance, Request request)
    {
        // Read the instances' pending output first, so that lines printed before this request precede it in the event log.
        _instances.ForEach(static each => each.ReadOutput());
        return FaultAt?.Invoke(RequestPoint.Of(instance, Log.Stopped.Count, request));
    }

    void IRelayOwner.Record(int instance, RunEvent happened)
    {
        if (happened is RunEvent.Connected connected)
            Timeout = _instances[instance - 1].Relay.Sessions[connected.Session].Timeout;
        Log.Record(instance, happened);
    }

    void IRelayOwner.AskedFor(TimeSpan timeout) => AskedTimeout = timeout > AskedTimeout ? timeout : AskedTimeout;

    void IRelayOwner.ServerTook(TimeSpan time) => CheckDelay(time, "the server responded");

    void IRelayOwner.ServerHungUp() => Log.Disturb("the server refused a connection, possibly because of its maxClientCnxns limit");

    void IRelayOwner.LoggedIn(byte[] credential) => _subtree.LogIn(credential);

    void IRelayOwner.Unsupported(string what) => _unsupported ??= what;

    private async Task WithInstances(string folder, Func<Task> script, CancellationToken cancel)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        Ending = ending.Token;
        try
        {
            var chroot = new Chroot(_subtree.Root);
            for (var number = 1; number <= options.Instances; number++)
            {
                var own = await Testbed.Create(Path.Combine(folder, $"instance-{number}"));
                var relay = new Relay(number, this, Server, chroot, options.SessionTimeout);
                _instances.Add(new(number, options, Log, relay, own, testbed.NextPort()));
            }
            Task[] tasks = [Supervise(), TakeSamples(), script()];
            await Task.WhenAny(tasks);
            Log.IsClosed = true;
            await ending.CancelAsync();
            await Task.WhenAll(tasks);
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            // The first task to finish caused the others to be canceled.
        }
        finally
        {
            await Task.WhenAll(_instances.Select(static instance => instance.Kill()));
            foreach (var instance in _instances)
                await instance.DisposeAsync();
        }
    }

    /// <summary>
    /// Reads the instances' output, restarts exited ones, and detects stalls. Returns to end the run early if two instances act as the lock
    /// holder simultaneously, the run becomes invalid, or the program sends an unsupported request.
    /// </summary>
    private async Task Supervise()
    {
        while (Log.Overlap is null && Log.Disturbance is null && _unsupported is null)
        {
            var due = Log.Now + Tick;
            await Task.Delay(Tick, Ending);
            foreach (var instance in _instances)
            {
                instance.ReadOutput();
                instance.Supervise();
            }
            if (Log.Connected.Count > 0)
                CheckDelay(Log.Now - due, "a relay timer fired");
        }
    }

    private void CheckDelay(TimeSpan delay, string what)
    {
        if (delay > Timeout / TimeoutsPerDelay)
            Log.Disturb($"{what} {delay.TotalMilliseconds:0} ms late");
    }

    private async Task TakeSamples()
    {
        while (true)
        {
            var at = Log.Now;
            var found = await _subtree.Ephemerals([.. Log.EphemeralParents]);
            List<Ephemeral> ephemerals = [.. found.Select(each => Describe(each.Path, each.Stat)).OrderBy(static each => each.Czxid)];
            foreach (var former in _samples is [.., var last] ? last.Ephemerals : [])
                if (!former.IsConnected && !Log.Stopped.Contains(former.Instance) && !ephemerals.Exists(each => each.Czxid == former.Czxid))
                    Log.Record(former.Instance, new RunEvent.Vanished(former.Path, _samples[^1].At));
            var watches = _instances.SelectMany(static each => each.Relay.Watches.Select(watch => (each.Number, watch)));
            _samples.Add(new(at, ephemerals, [.. watches]) { LastEntries = Log.LastEntries.ToDictionary() });
            await Task.Delay(SampleInterval, Ending);
        }
    }

    private Ephemeral Describe(string path, Stat stat)
    {
        var session = stat.EphemeralOwner.Value;
        var owner = _instances.Find(instance => instance.Relay.Sessions.ContainsKey(session));
        return new(path, stat.Czxid.Value, owner?.Number ?? 0, owner?.Relay.IsConnected(session) == true);
    }
}
