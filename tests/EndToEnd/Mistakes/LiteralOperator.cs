using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Quorate.Tests.Hosts;
using Quorate.Tests.Processes;

namespace Quorate.Tests.Mistakes;

/// <summary>
/// An operator of four machines who does not know the mistake, and does what the messages say. The operator checks their conditions, such
/// as "If its disk is lost", and fills in placeholders.
/// </summary>
internal sealed class LiteralOperator : IAsyncDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(120);

    private readonly List<Machine> _machines = [];
    private readonly SortedSet<string> _steps = new(StringComparer.Ordinal);
    private bool _hasData;

    public LiteralOperator()
    {
        for (var id = 1; id <= 4; id++)
            _machines.Add(new(id, _machines));
    }

    public Machine this[int id] => _machines[id - 1];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>The advice that the operator understands: a name for the step, the words, and the action if the conditions hold.</summary>
    private (string Step, string Words, Func<Machine, Match, Func<Task>?> Action)[] Advice =>
    [
        ("write myid", @"the N of its own server\.N line|or correct \S+myid", static (at, _) => () => SetId(at)),
        ("write myid", @"Write (\d) into its myid and restart it", (_, words) => Of(words) is var it && it.MyId != $"{it.Id}"
            ? () => SetId(it) : null),
        ("write myid", @"claims to be member (\d).* If its myid is wrong, correct it and restart", (_, words) =>
            _machines.Find(it => it.MyId == words.Groups[1].Value && it != Of(words)) is { } other ? () => SetId(other) : null),
        ("same lines", "Add the server lines of all members|check that the configuration has the server lines", static (at, _) =>
            at.Lines.Length < 3 ? () => SetLines(at) : null),
        ("write myid", @"If it is to be member (\d), write \1 into the file myid", (at, words) => at == Of(words) ? () => SetId(at) : null),
        ("mount", "If dataDir names another folder than before, or its volume is not mounted, correct that", static (at, _) =>
            !at.IsLost && at.Data != at.Files["data"] ? () => Mount(at, at.Files["data"]) : null),
        ("empty with journal", "A dataLogDir counts as a part of its data folder. Move everything but myid out", static (at, _) =>
            at.Settings.TryGetValue("dataLogDir", out var journal) ? () => StartEmpty(at, journal) : null),
        ("empty", "Otherwise move everything but myid out|Move everything but myid out", static (at, _) => () => StartEmpty(at)),
        ("empty", @"Member (\d) belongs to another ensemble.* stop it, move everything but myid.* lines of all members", (_, words) =>
            Of(words) is { IsLost: true } it ? () => StartEmpty(it, lines: [1, 2, 3]) : null),
        ("empty", "If they have a leader and the right data, stop this server, move everything but myid", static (at, _) =>
            at.IsLost ? () => StartEmpty(at) : null),
        ("empty", "To keep that ensemble and its data, stop this member, move everything", static (at, _) => () => StartEmpty(at)),
        ("same secret", "Give all members the same secret", (_, _) => Align(Machine.SecretKey, Machine.Secret)),
        ("same sslQuorum", "sslQuorum must be the same on all members", (_, _) => Align("sslQuorum", null)),
        ("same lines", "Use the same server lines on all members", (_, _) =>
            _machines.Take(3).FirstOrDefault(static it => it.Lines.Length != 3) is { } odd ? () => SetLines(odd) : null),
        ("renew", @"Member (\d): ssl.keyStore.location=(\S+): the certificate expires .* Replace the file", (_, words) =>
            _steps.Contains("renew") ? null
                : () => File.WriteAllTextAsync(words.Groups[2].Value, Certificates.SelfSignedPem(days: 365), Cancel)),
        ("lost majority", @"are lost for good: hosts/docs/operating/recovery\.md, Lost majority", (at, _) =>
            _machines.Count(static it => it.IsLost) >= 2 && !_steps.Contains("lost majority") ? () => RestoreFrom(at) : null),
        ("mount", @"Member (\d) runs with another data folder.* If the former one is not mounted, mount it and restart", (_, words) =>
            Of(words).Files["data"] is var former && Of(words).Data != former ? () => Mount(Of(words), former) : null),
        ("mount", "If their former data folders are not mounted, mount them and restart", (_, _) =>
            _machines.Find(static it => !it.IsLost && it.Data != it.Files["data"]) is { } odd ? () => Mount(odd, odd.Files["data"]) : null),
        ("replace", @"If it is lost, accept the new one: quorate (members replace (\d))", (at, words) =>
            this[Number(words.Groups[2])].IsLost ? () => Run(at, words.Groups[1].Value.Split(' ')) : null),
        ("same setting", @"The members differ in (\S+): .* at member (\d)\. .* Make it the same on all members", (_, words) =>
            Align(words.Groups[1].Value, this[1].Settings.GetValueOrDefault(words.Groups[1].Value), among: 3)),
        ("start", @"Member (\d) is not connected.*\. Start it\.|Server (\d) cannot be reached .* start it first", (_, words) =>
            Of(words) is { IsRunning: false } it ? it.Start : null),
        ("add", @"quorate members add ""server\.(\d)=(HOST:PEERPORT:ELECTIONPORT|[\d.:]+);CLIENTPORT""", (_, words) =>
            Of(words) is { Id: 4 } it ? () => Run(this[1], "members", "add", it.Line) : null),
    ];

    /// <summary>Starts the first three machines, waits until all is well, and stores a znode.</summary>
    public async Task SetUp()
    {
        await StartThree();
        await Until(async () => (await Problems(this[1])).Count == 0 && await TryStore());
        foreach (var machine in _machines.Take(3))
            await JournalFiles.Created(machine.Settings.GetValueOrDefault("dataLogDir", machine.Data));
    }

    /// <summary>As <see cref="SetUp"/>, for InitializeAsync. If that fails, xunit does not dispose the test class.</summary>
    public async ValueTask SetUpOrDispose()
    {
        try
        {
            await SetUp();
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    public async Task StartThree()
    {
        foreach (var machine in _machines.Take(3))
            await machine.Start();
    }

    /// <summary>Runs a command that must be refused, and returns its message.</summary>
    public async Task<string> Refused(int at, params string[] arguments)
    {
        var (code, errors) = await Run(this[at], arguments);
        Assert.Equal(1, code);
        // Errors are escaped as a whole, so a line break of our own would show as that of a stranger.
        Assert.DoesNotContain(@"\u000a", errors, StringComparison.Ordinal);
        return errors;
    }

    /// <summary>Repeats members add until its error has some words. Fails if the command succeeds.</summary>
    public Task IsNotAdded(int at, string line, string words) => Until(async () =>
    {
        var (code, errors) = await Run(this[at], "members", "add", line, "--wait", "0");
        Assert.NotEqual(0, code);
        return errors.Contains(words, StringComparison.Ordinal);
    });

    /// <summary>Changes server lines as a ZooKeeper client does, which tries no address.</summary>
    public Task Reconfigure(int at, params string[] lines) => Until(async () =>
    {
        var control = new TcpTransport(this[at].Data, async (_, cancel) =>
        {
            var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(Path.Combine(this[at].Data, "quorate.sock")), cancel);
            await socket.SendAsync("client\n"u8.ToArray(), cancel);
            await socket.ReceiveAsync(new byte["ready\n".Length], cancel);
            return socket;
        });
        await using var client =
            await ZooClient.ConnectAsync(new ZooClientOptions { ConnectionString = "localhost", Transport = control }, Cancel);
        EnsembleServer[] joining = [.. lines.Select(static line => new EnsembleServer(line["server.".Length] - '0', line.Split('=')[1]))];
        return await Record.ExceptionAsync(async () => await client.ReconfigAsync(new() { Joining = joining }, Cancel)) is null;
    });

    /// <summary>Does what a message says. Fails if it says nothing that can be done.</summary>
    public async Task Follow(int at, string message) => Assert.True(await TryFollow(this[at], [message]), message);

    /// <summary>
    /// Follows refused starts and the status on one machine until all is well everywhere, and checks that just these steps were needed.
    /// </summary>
    public async Task Recovers(int at, params string[] steps)
    {
        await Until(async () =>
        {
            var machine = _machines.Find(static it => it.Refusal is not null) ?? this[at];
            var problems = await Problems(machine);
            await TryFollow(machine, problems);
            return problems.Count == 0 && await AreAllWell();
        });
        Assert.Equal(steps.Order(StringComparer.Ordinal), _steps);
    }

    /// <summary>Waits until the status on a machine has a problem with some words.</summary>
    public Task Reads(int at, string words) =>
        Until(async () => (await Problems(this[at])).Any(problem => problem.Contains(words, StringComparison.Ordinal)));

    public async Task Until(Func<Task<bool>> condition)
    {
        for (var waited = Stopwatch.StartNew(); !await condition(); await Task.Delay(100, Cancel))
            if (waited.Elapsed > TestTimeout)
                Assert.Fail($"Timed out after [{string.Join(", ", _steps)}]:\n" + string.Join('\n', (await Task.WhenAll(
                    _machines.Select(Problems))).SelectMany(static (all, i) => all.Select(problem => $"{i + 1}: {problem}"))));
    }

    public static async Task<(int Code, string Errors)> Run(Machine at, params string[] arguments)
    {
        var (code, output, errors) = await QuorateProcess.Run(Cancel, [.. arguments, "--dir", at.Config]);
        TestContext.Current.TestOutputHelper?.WriteLine($"{at.Id}$ quorate {string.Join(' ', arguments)}\n{output}{errors}");
        return (code, errors);
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_machines.Select(static machine => machine.DisposeAsync().AsTask()));

    private static async Task<IReadOnlyList<string>> Problems(Machine machine)
    {
        if (machine.Refusal is { } refusal)
            return [refusal];
        return machine.IsRunning ? [.. (await machine.Status()).Problems.Select(static problem => problem.Text)] : [];
    }

    private async Task<bool> TryFollow(Machine at, IReadOnlyList<string> messages)
    {
        foreach (var message in messages)
            foreach (var (step, words, action) in Advice)
                if (Regex.Match(message, words) is { Success: true } match && action(at, match) is { } act)
                {
                    TestContext.Current.TestOutputHelper?.WriteLine($"machine {at.Id}: {message}\n  -> {step}");
                    _steps.Add(step);
                    await act();
                    return true;
                }
        return Regex.Match(string.Concat(messages), @"Run quorate status on the machine of member (\d)") is { Success: true } other
            && await TryFollow(Of(other), await Problems(Of(other)));
    }

    private async Task<bool> AreAllWell()
    {
        var running = _machines.FindAll(static machine => machine.IsRunning);
        foreach (var machine in running)
            if (await machine.Status() is not { Problems: [], FailuresSurvived: 1 } status || status.Members.Count != running.Count)
                return false;
        return !_hasData || await Call(this[3], static client => client.Exists("/kept", Cancel)) == 0;
    }

    private async Task<bool> TryStore() =>
        _hasData = await Call(this[1], static client => client.Create("/kept", [], 0, Cancel)) is 0 or (int)ErrorCode.NodeExists;

    private static async Task<int?> Call(Machine at, Func<RawClient, Task<RawReply>> request)
    {
        try
        {
            using var client = await RawClient.Connect(at.ClientPort, 4000, Cancel);
            return (await request(client)).Error;
        }
        catch (IOException)
        {
            return null;   // an election on a busy machine
        }
    }

    private Machine Of(Match words) => this[Number(words.Groups.Values.Skip(1).First(static group => group.Success))];

    private static int Number(Group digits) => int.Parse(digits.Value, CultureInfo.InvariantCulture);

    private static Task SetId(Machine machine)
    {
        machine.MyId = $"{machine.Id}";
        return machine.Start();
    }

    private static Task SetLines(Machine machine)
    {
        machine.Lines = [1, 2, 3];
        return machine.Start();
    }

    private static Task Mount(Machine machine, string data)
    {
        machine.Data = data;
        return machine.Start();
    }

    private static async Task StartEmpty(Machine machine, string? journal = null, int[]? lines = null)
    {
        await machine.Empty();
        machine.Lines = lines ?? machine.Lines;
        if (journal is not null)
            Array.ForEach(Directory.GetFiles(journal), File.Delete);
        await machine.Start();
    }

    /// <summary>Gives a setting the usual value on the machine that has another one.</summary>
    private Func<Task>? Align(string key, string? usual, int among = 4)
    {
        if (_machines[..among].Find(machine => machine.Settings.GetValueOrDefault(key) != usual) is not { } odd)
            return null;
        if (usual is null)
            odd.Settings.Remove(key);
        else
            odd.Settings[key] = usual;
        return odd.Start;
    }

    /// <summary>Takes the steps of the guide for a lost majority. No client holds a lock, so there is nothing to wait for.</summary>
    private async Task RestoreFrom(Machine survivor)
    {
        foreach (var machine in _machines)
            await machine.Stop();
        var (backup, data) = (survivor.Files["backup"], survivor.Files["new"]);
        Assert.Equal(0, (await Run(survivor, "snapshot", "--to", backup)).Code);
        Assert.Equal(0, (await QuorateProcess.Run(Cancel, "restore", backup, "--to", data, "--unconfirmed", "--no-wait")).Code);
        survivor.Data = data;
        survivor.MyId = $"{survivor.Id}";
        foreach (var machine in _machines.Take(3).Where(machine => machine != survivor))
            await machine.Empty();
        await StartThree();
    }
}
