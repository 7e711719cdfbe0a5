namespace Quorate.Simulation.Actors;

/// <summary>
/// A task that acquires a lock, a permit or leadership, holds it for a while, and releases it. It waits with and without a timeout, cancels
/// some waits, and writes under the lock, sometimes after the lease has ended.
/// </summary>
/// <param name="program">The program.</param>
/// <param name="queue">
/// The parent path of the contenders' znodes. It also selects the recipe: lock, read-write lock, semaphore or election.
/// </param>
internal sealed class LockTask(DotnetProgram program, string queue) : DotnetTask(program)
{
    private (HeldLock Lock, Lease Lease)? _holding;
    private bool _hasGuardedZnode;

    private int Permits => ApiPaths.PermitsOf(queue);

    public override void CheckIdle()
    {
        if (_holding is var (held, lease))
            Checkers.Leases.Check(held, lease, Checkers.Sessions.Find(lease.Handle.Client.Id)!.Seen, Program.IsClosing);
    }

    public override void CheckSettled(SessionId session, Zxid seen)
    {
        if (!Program.WasJustFenced)
            Checkers.Leases.CheckWaiters(queue, session, seen);
    }

    protected override async Task Round()
    {
        var sharing = queue switch
        {
            ApiPaths.Semaphore => LockSharing.Counted,
            ApiPaths.ReadWriteLock when OneIn(2) => LockSharing.Shared,
            _ => LockSharing.Exclusive,
        };
        if (sharing == LockSharing.Exclusive && !_hasGuardedZnode)
            _hasGuardedZnode = await EnsureExists(ApiPaths.GuardedBy(queue));
        var layout = sharing != LockSharing.Counted && OneIn(3) ? LeaseLayout.Kazoo : LeaseLayout.Automatic;
        var options = new LeaseOptions { Layout = layout, Data = (byte[])[(byte)sharing] };
        MayOwnEphemeral = true;
        if (queue == ApiPaths.Election && !IsFinishing && OneIn(3))
            await RunElection(options);
        else
            await AcquireOnce(options, sharing);
        MayOwnEphemeral = false;
    }

    private async Task AcquireOnce(LeaseOptions options, LockSharing sharing)
    {
        TimeSpan? timeout = !IsFinishing && OneIn(3) ? Any(TimeSpan.Zero, AnyTime(), AnyTime()) : null;
        var call = NewCall($"acquire {queue}");
        var begun = Now;
        var result = await Call(call, Patience(), token => Acquire(options, sharing, timeout, token));
        // Allow one session timeout on top of the acquire timeout: the call may also have to wait for a session, and for the replies that
        // tell it whether it got the lock.
        if (timeout is { } limit && !Program.IsClosing && Program.Computer.PausedUntil <= call.At)
            Checkers.Results.CheckDuration(call, Now - begun, limit + Program.Plan.SessionTimeout);
        if (result.Value is { } lease)
        {
            var held = await Hold(lease, sharing);
            var releasing = Do(NewCall($"release {queue}"), patience: null, _ => lease.DisposeAsync());
            Checkers.Leases.Released(held, lease);
            await releasing;
            if (sharing == LockSharing.Exclusive && OneIn(8))
                await WriteGuarded(held, lease);
        }
        else if (result.IsOk || result.Problem is ConnectionLossException)
            Checkers.Leases.TimedOut(call, Now - begun, timeout);
    }

    private async ValueTask<Lease?> Acquire(LeaseOptions options, LockSharing sharing, TimeSpan? timeout, CancellationToken token)
    {
        var path = Local(queue);
        if (timeout is not { } limit)
            return queue switch
            {
                ApiPaths.Election => await Connection.Election(path, options).AcquireLeadershipAsync(token),
                ApiPaths.Semaphore => await Connection.Semaphore(path, Permits, options).AcquireAsync(null, token),
                ApiPaths.Lock => await Connection.Lock(path, options).AcquireAsync(null, token),
                _ when sharing == LockSharing.Shared => await Connection.ReadWriteLock(path, options).AcquireReadLockAsync(null, token),
                _ => await Connection.ReadWriteLock(path, options).AcquireWriteLockAsync(null, token),
            };
        return queue switch
        {
            ApiPaths.Election => await Connection.Election(path, options).TryAcquireLeadershipAsync(limit, token),
            ApiPaths.Semaphore => await Connection.Semaphore(path, Permits, options).TryAcquireAsync(limit, token),
            ApiPaths.Lock => await Connection.Lock(path, options).TryAcquireAsync(limit, token),
            _ when sharing == LockSharing.Shared => await Connection.ReadWriteLock(path, options).TryAcquireReadLockAsync(limit, token),
            _ => await Connection.ReadWriteLock(path, options).TryAcquireWriteLockAsync(limit, token),
        };
    }

    /// <summary>
    /// Takes part in the election through <c>RunAsync</c>, and acts as leader each time that the task is elected, until the call is
    /// cancelled or the task resigns.
    /// </summary>
    private async Task RunElection(LeaseOptions options)
    {
        await using var election = Connection.Election(Local(queue), options);
        var resignation = new TimeoutException("The leader has resigned.");
        await Do(NewCall($"run for {queue}"), 2 * AWhile(), async token =>
        {
            try
            {
                await election.RunAsync(Lead, token);
                Checkers.Leases.StoppedRunning(Client, queue);
            }
            catch (TimeoutException reason) when (reason == resignation)
            {
                // Expected: RunAsync rethrows the exception passed to Resign, once the leader's work has stopped.
            }
        });

        async ValueTask Lead(Leadership leadership)
        {
            await Hold(leadership, LockSharing.Exclusive);
            if (OneIn(3))
                leadership.Resign(resignation);
        }
    }

    private async Task<HeldLock> Hold(Lease lease, LockSharing sharing)
    {
        var computer = Program.Computer;
        var process = computer.Running;
        var held = new HeldLock(queue, computer.Name, Program.Absolute(lease.HolderPath), new(lease.FencingToken), sharing, Permits)
        {
            MayAct = _ => computer.Running == process && lease.MayAct,
            Fence = () => computer.Clock.When(lease.Handle.Deadline),
        };
        Checkers.Leases.Acquired(held, lease.Handle.Client.Id);
        if (!lease.MayAct)
            return held;   // the lease ended before this continuation ran
        World.LockHistory.Acquired(held);
        _holding = (held, lease);
        // Hold a few leases long enough for a fault to hit them.
        for (var steps = OneIn(10) ? 30 : Random.Below(3); steps > 0 && lease.MayAct && !IsFinishing; steps--)
        {
            await Think();
            if (sharing == LockSharing.Exclusive && OneIn(3))
                await WriteGuarded(held, lease);
        }
        _holding = null;
        World.LockHistory.Ended(held, lease.MayAct ? LeaseEndReason.Released : lease.EndReason);
        return held;
    }

    private async Task WriteGuarded(HeldLock held, Lease lease)
    {
        var write = new Request.SetData(ApiPaths.GuardedBy(queue), new GuardedWrite(held.Token, held.Znode).Data);
        var transaction = lease.Transaction().SetData(Local(write.Path), write.Data);
        var call = NewCall(new Request.Multi([new Request.Check(held.Znode, -1), write])) with { IsGuarded = true };
        await Send(
            call, Patience(), transaction.CommitAsync,
            results => ApiResults.AnswerOf(ApiResults.WithGuard(ErrorCode.Ok, results), Program.Absolute));
    }
}
