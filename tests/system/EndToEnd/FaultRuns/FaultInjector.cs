using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>Injects random faults into the cluster. After each round of faults, it waits for the cluster to recover.</summary>
internal sealed class FaultInjector(FaultyEnsemble ensemble, FaultOptions options, RecordedHistory history, CancellationToken cancel)
{
    private const int DiskFailed = 2;

    private readonly Random _random = new(options.Seed);

    /// <summary>The number of faults so far.</summary>
    public int Count { get; private set; }

    /// <summary>
    /// Injects faults in random order until the configured duration has elapsed and every kind has been injected at least once.
    /// </summary>
    public async Task Run()
    {
        FaultKind[] kinds = [.. options.Faults ?? Enum.GetValues<FaultKind>().Where(IsPossible)];
        Assert.True(
            kinds.All(IsPossible),
            $"This machine does not permit {string.Join(", ", kinds.Where(kind => !IsPossible(kind)))}. Run as root, or use --faults.");
        var end = history.Now + options.Duration;
        for (var round = 0; round < kinds.Length || history.Now < end; round++)
        {
            if (round % kinds.Length == 0)
                _random.Shuffle(kinds);
            await Task.Delay(_random.Next(200, 1000), cancel);
            var leader = await ensemble.Leader(cancel);
            var (kind, second) = (kinds[round % kinds.Length], kinds[_random.Next(kinds.Length)]);
            // Network and overload faults touch neither processes nor disks, so they can safely run concurrently with any other kind of
            // fault.
            var overlaps = second != kind && second is FaultKind.CutLinks or FaultKind.SlowLinks or FaultKind.Overload;
            await Task.WhenAll(Inject(kind, leader), overlaps ? Inject(second, leader) : Task.CompletedTask);
            await ensemble.Recover(cancel);
        }
    }

    private bool IsPossible(FaultKind kind) => kind switch
    {
        FaultKind.CutLinks or FaultKind.SlowLinks => ensemble.Links is not null,
        FaultKind.FullDisk or FaultKind.FailingDisk or FaultKind.HangingDisk or FaultKind.SlowDisk or FaultKind.PowerLoss =>
            ensemble.Members.TrueForAll(member => member.Disk is not null),
        _ => true,
    };

    private async Task Inject(FaultKind kind, FaultyMember? leader)
    {
        var victims = ChooseVictims(kind, leader);
        // Most faults last long enough for a leader election. Some also last long enough for sessions to expire.
        var duration = TimeSpan.FromMilliseconds(_random.Next(4) == 0 ? _random.Next(4000, 8000) : _random.Next(300, 3000));
        Count++;
        history.Note($"{kind}: members {string.Join(' ', victims.Select(member => member == leader ? $"{member.Id}*" : $"{member.Id}"))}");
        await (kind switch
        {
            FaultKind.CutLinks => CutLinks(victims, duration),
            FaultKind.SlowLinks => SlowLinks(victims, duration),
            FaultKind.RollingRestart => RollingRestart(victims),
            _ => Task.WhenAll(victims.Select(member => kind switch
            {
                FaultKind.Kill => Kill(member, duration),
                FaultKind.Pause => Pause(member, duration),
                FaultKind.FullDisk => FillDisk(member),
                FaultKind.FailingDisk => FailDisk(member, duration),
                FaultKind.HangingDisk => HangDisk(member, duration),
                FaultKind.SlowDisk => SlowDisk(member, duration),
                FaultKind.PowerLoss => LosePower(member, stall: duration / 4),
                FaultKind.Reconfig => Replace(member, duration),
                _ => Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Flood(member, writes: 1000, bytes: 100))),
            })),
        });
        history.Note($"{kind} ends");
    }

    /// <summary>
    /// Chooses the members that a fault will hit, usually a minority. The leader is among them at least half of the time.
    /// </summary>
    private FaultyMember[] ChooseVictims(FaultKind kind, FaultyMember? leader)
    {
        var members = ensemble.Members.ToArray();
        _random.Shuffle(members);
        var first = _random.Next(2) == 0 ? leader : null;
        var count = kind switch
        {
            FaultKind.RollingRestart => members.Length,
            FaultKind.PowerLoss when _random.Next(2) == 0 => members.Length,
            FaultKind.Kill or FaultKind.Pause or FaultKind.FailingDisk or FaultKind.SlowDisk when _random.Next(3) == 0 =>
                1 + _random.Next(members.Length),
            _ => 1 + _random.Next((members.Length - 1) / 2),
        };
        return [.. members.OrderBy(member => member != first).Take(count)];
    }

    private async Task Kill(FaultyMember member, TimeSpan duration)
    {
        await End(member);
        await Task.Delay(duration, cancel);
    }

    private async Task Pause(FaultyMember member, TimeSpan duration)
    {
        member.Server.Signal(Signals.Stop);
        await Task.Delay(duration, cancel);
        member.Server.Signal(Signals.Continue);
    }

    private async Task CutLinks(FaultyMember[] victims, TimeSpan duration)
    {
        // One time in three, leave one member connected to both sides, which makes the partition partial.
        var others = ensemble.Members.Except(victims).Skip(_random.Next(3) == 0 ? 1 : 0);
        var links = Between(victims, others);
        links.ForEach(link => ensemble.Links!.Cut(link.From, link.To));
        await Task.Delay(duration, cancel);
        links.ForEach(link => ensemble.Links!.Heal(link.From, link.To));
    }

    private async Task SlowLinks(FaultyMember[] victims, TimeSpan duration)
    {
        var others = ensemble.Members.Except(victims);
        var links = _random.Next(2) == 0 ? Between(victims, others) : Between(others, victims);
        var rate = _random.Next(8, 65);
        links.ForEach(link => ensemble.Links!.Throttle(link.From, link.To, rate));
        await Task.Delay(duration, cancel);
        links.ForEach(link => ensemble.Links!.Unthrottle(link.From, link.To));
    }

    private static List<(int From, int To)> Between(IEnumerable<FaultyMember> senders, IEnumerable<FaultyMember> receivers) =>
        [.. from sender in senders from receiver in receivers select (sender.Index, receiver.Index)];

    private async Task FillDisk(FaultyMember member)
    {
        await member.Disk!.Fill();
        // Write more than fits in the preallocated journal segments, so that the member needs new disk space.
        await Flood(member, writes: 90, bytes: 100_000);
        await Task.Delay(500, cancel);
        await End(member, hasDiskErrors: true);
        member.Disk.Empty();
    }

    private async Task FailDisk(FaultyMember member, TimeSpan duration)
    {
        member.Disk!.FailWrites();
        await Task.Delay(duration, cancel);
        await End(member, hasDiskErrors: true);
        member.Disk.Heal();
        await member.Disk.Reboot();
    }

    private async Task HangDisk(FaultyMember member, TimeSpan duration)
    {
        member.Disk!.Hang();
        await Task.Delay(duration, cancel);
        member.Disk.EndHang();
    }

    private async Task SlowDisk(FaultyMember member, TimeSpan duration)
    {
        for (var end = history.Now + duration; history.Now < end;)
            await HangDisk(member, TimeSpan.FromMilliseconds(150));
    }

    /// <summary>
    /// Simulates a power loss, which discards the page cache and all in-flight writes. The disk is stalled first, so that unflushed writes
    /// accumulate. Otherwise a buggy server that replies just before it flushes would almost never be caught.
    /// </summary>
    private async Task LosePower(FaultyMember member, TimeSpan stall)
    {
        member.Disk!.Hang();
        await Task.Delay(stall, cancel);
        var ending = End(member);   // Do not await this yet: a killed process cannot exit while it has I/O pending on the stalled disk.
        member.Disk.FailWrites();
        member.Disk.EndHang();
        await ending;
        await member.Disk.LosePower();
        member.Disk.Heal();
        await member.Disk.Reboot();
    }

    private async Task RollingRestart(FaultyMember[] members)
    {
        foreach (var member in members)
        {
            var code = await member.Terminate(cancel);
            Assert.True(code == 0 || options.IsZooKeeper, $"The process of {member} ended with {code} after SIGTERM. See its log.");
            await ensemble.Recover(cancel);
        }
    }

    private async Task Replace(FaultyMember member, TimeSpan duration)
    {
        await Reconfigure(member, joins: false);
        await Task.Delay(duration, cancel);
        await End(member);
        await member.Reset();
        member.Start();
        await Reconfigure(member, joins: true);
    }

    private Task Reconfigure(FaultyMember member, bool joins) => Attempts.Until($"{member} {(joins ? "joins" : "leaves")}", async token =>
    {
        await using var client = await ensemble.Connect(only: null, FaultyEnsemble.LongSession, token);
        await client.SyncAsync(token);
        var config = await client.GetConfigAsync(token);
        if (config.Servers.Any(server => server.Id == member.Id) == joins)
            return;
        // Make the reconfig conditional on the config version, so that a timed-out attempt cannot take effect after a later reconfig.
        EnsembleChange change = joins ? new() { Joining = [new(member.Id, member.Address)] } : new() { Leaving = [member.Id] };
        await client.ReconfigAsync(change with { Version = config.Version }, token);
    }, cancel);

    /// <summary>Sends writes on a new connection, without waiting for replies in between.</summary>
    private Task<Exception?> Flood(FaultyMember member, int writes, int bytes) => Attempts.Try(async token =>
    {
        using var client = await RawClient.Connect(member.Server, FaultyEnsemble.LongSession, token);
        await client.Create("/flood", [], 0, token);
        var write = new JuteBytes().Text("/flood").Buffer(new byte[bytes]).Int(-1);
        var sending = Repeat(() => client.Post((int)OpCode.SetData, write, token));
        // Await the replies before the sends. If the member exits, reading fails, but a send can stay blocked until the client closes the
        // connection.
        await Repeat(() => client.Reply(token));
        await sending;
        await client.Close(token);

        async Task Repeat(Func<Task> step)
        {
            for (var i = 0; i < writes; i++)
                await step();
        }
    }, cancel);

    /// <summary>Kills a member. Fails the test if it has already exited for any reason other than injected disk errors.</summary>
    private Task End(FaultyMember member, bool hasDiskErrors = false)
    {
        if (member.ExitCode is { } code)
        {
            history.Note($"{member} has ended with {code}");
            Assert.True(
                hasDiskErrors && (code == DiskFailed || options.IsZooKeeper), $"The process of {member} ended with {code}. See its log.");
        }
        return member.Kill();
    }
}
