using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>
/// A test harness with four machines and a simulated operator, used to show that Quorate's advice is enough to fix a mistake. The operator
/// does not diagnose anything, and only does what problems.md and the error messages say. It does evaluate conditions in that advice, such
/// as "If its disk is lost", and fills in placeholders.
/// </summary>
internal sealed class LiteralOperator : IAsyncDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(120);

    /// <summary>
    /// The status problems whose text quotes a log message from the kernel or the peer handshake. The remedy is in the quoted message, so
    /// their text is matched against <c>Advice</c>.
    /// </summary>
    private static readonly string[] CodesWithForeignAdvice = ["cannot-join", "handshake-failed", "address-unreachable"];

    private readonly List<MemberMachine> _machines = [];
    private readonly SortedSet<string> _steps = new(StringComparer.Ordinal);
    private bool _hasData;

    public LiteralOperator()
    {
        for (var id = 1; id <= 4; id++)
            _machines.Add(new(id, _machines));
    }

    public MemberMachine this[int id] => _machines[id - 1];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>
    /// How the operator acts on free-text advice. Each entry has a step name for tests to assert on, a regex that recognizes the advice,
    /// and a function that returns the action to take, or null if the advice does not apply.
    /// </summary>
    private (string Step, string Words, Func<MemberMachine, Match, Func<Task>?> Action)[] Advice =>
    [
        ("write myid", @"the N in its own server\.N line|or correct \S+myid", static (at, _) => () => SetId(at)),
        ("write myid", @"Otherwise write (\d) to its myid and restart it", (_, words) => Of(words) is var it && it.MyId != $"{it.Id}"
            ? () => SetId(it) : null),
        ("same lines", "Add server lines for all members|check that the configuration has its cluster's server lines", static (at, _) =>
            at.Lines.Length < 3 ? () => SetLines(at) : null),
        ("write myid", @"If it should be member (\d), write \1 to the myid file", (at, words) => at == Of(words) ? () => SetId(at) : null),
        ("mount", "If dataDir has changed or its volume is not mounted, correct that", static (at, _) =>
            !at.IsLost && at.Data != at.Files["data"] ? () => Mount(at, at.Files["data"]) : null),
        ("empty with journal", "A dataLogDir counts as part of its data directory. Move everything but myid out", static (at, _) =>
            at.Settings.TryGetValue("dataLogDir", out var journal) ? () => StartEmpty(at, journal) : null),
        ("empty", "Otherwise move everything but myid out|Move everything but myid out", static (at, _) => () => StartEmpty(at)),
        ("empty", "To keep that cluster and its data, stop this member, move everything", static (at, _) => () => StartEmpty(at)),
        ("same secret", "Give all members the same secret", (_, _) => Align(MemberMachine.SecretKey, MemberMachine.Secret)),
        ("same sslQuorum", "sslQuorum must be the same on all members", (_, _) => Align("sslQuorum", null)),
        ("same lines", "Use the same server lines on all members", (_, _) =>
            _machines.Take(3).FirstOrDefault(static it => it.Lines.Length != 3) is { } odd ? () => SetLines(odd) : null),
        ("lost majority", @"permanently lost, see hosts/docs/operating/recovery\.md, Lost majority", (at, _) => RecoverLostMajority(at)),
        ("start", @"Server (\d) cannot be reached .* start it first", (_, words) => StartIfDown(Of(words))),
        ("add", @"quorate members add ""server\.(\d)=HOST:PEERPORT:ELECTIONPORT(?:;CLIENTPORT)?""", (_, words) => AddIfNew(Of(words))),
    ];

    /// <summary>Starts the first three machines, waits until the cluster is healthy, and creates a znode.</summary>
    public async Task SetUp()
    {
        await StartThree();
        await Until(async () => (await Problems(this[1])).Count == 0 && await TryStore());
        foreach (var machine in _machines.Take(3))
            await JournalFiles.Created(machine.Settings.GetValueOrDefault("dataLogDir", machine.Data));
    }

    /// <summary>Runs <see cref="SetUp"/> and cleans up on failure, because xunit skips disposal if InitializeAsync throws.</summary>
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

    /// <summary>Runs a quorate command on the given machine, asserts that it exits with 1, and returns its error output.</summary>
    public async Task<string> Refused(int at, params string[] arguments)
    {
        var (code, errors) = await Run(this[at], arguments);
        Assert.Equal(1, code);
        // Commands escape control characters in the whole error text, so a line break in one of Quorate's own messages would be printed as
        // \u000a. Check that the message has none.
        Assert.DoesNotContain(@"\u000a", errors, StringComparison.Ordinal);
        return errors;
    }

    /// <summary>Retries members add until its error contains the given text. Fails if the command succeeds.</summary>
    public Task IsNotAdded(int at, string line, string words) => Until(async () =>
    {
        var (code, errors) = await Run(this[at], "members", "add", line, "--wait", "0");
        Assert.NotEqual(0, code);
        return errors.Contains(words, StringComparison.Ordinal);
    });

    /// <summary>Changes server lines with a raw reconfig request, which skips the address checks of quorate members.</summary>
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
            await QuorateSession.ConnectAsync(new QuorateOptions { ConnectionString = "localhost", Transport = control }, Cancel);
        EnsembleServer[] joining = [.. lines.Select(static line => new EnsembleServer(line["server.".Length] - '0', line.Split('=')[1]))];
        return await Record.ExceptionAsync(async () => await client.ReconfigAsync(new() { Joining = joining }, Cancel)) is null;
    });

    /// <summary>Follows the advice in a message. Fails if none of it applies.</summary>
    public async Task Follow(int at, string message) => Assert.True(await TryFollow(this[at], message), message);

    /// <summary>
    /// Follows the advice in startup errors and one machine's status until the cluster is healthy. Asserts which steps were taken.
    /// </summary>
    public async Task Recovers(int at, params string[] steps)
    {
        await Until(async () =>
        {
            if (_machines.Find(static it => it.Refusal is not null) is { } refused)
            {
                await TryFollow(refused, refused.Refusal!);
                return false;
            }
            if (this[at].IsRunning && await this[at].Status() is { Problems.Count: > 0 } status)
            {
                await TryFollow(this[at], status);
                return false;
            }
            return await AreAllWell();
        });
        Assert.Equal(steps.Order(StringComparer.Ordinal), _steps);
    }

    /// <summary>Waits until the status on the given machine reports a matching problem.</summary>
    /// <param name="at">The machine.</param>
    /// <param name="code">The code of the problem.</param>
    /// <param name="member">The member that must have the problem.</param>
    /// <param name="changing">A config key that must exempt the problem when passed to --changing.</param>
    /// <param name="quoting">A detail that the text must include, such as a path or a cause. Never the rule's fixed wording.</param>
    public Task Finds(int at, string code, int? member = null, string? changing = null, string quoting = "")
    {
        return Until(async () => this[at].IsRunning && (await this[at].Status()).Problems.Any(Matches));

        bool Matches(Problem problem) =>
            problem.Code == code
            && (member is null || problem.Member == member)
            && (changing is null || problem.ExpectedWhileChanging.Contains(changing))
            && problem.Text.Contains(quoting, StringComparison.Ordinal);
    }

    public async Task Until(Func<Task<bool>> condition)
    {
        for (var waited = Stopwatch.StartNew(); !await condition(); await Task.Delay(100, Cancel))
            if (waited.Elapsed > TestTimeout)
                Assert.Fail($"Timed out after [{string.Join(", ", _steps)}]:\n" + string.Join('\n', (await Task.WhenAll(
                    _machines.Select(Problems))).SelectMany(static (all, i) => all.Select(problem => $"{i + 1}: {problem}"))));
    }

    public static async Task<(int Code, string Errors)> Run(MemberMachine at, params string[] arguments)
    {
        var (code, output, errors) = await QuorateProcess.Run(Cancel, [.. arguments, "--dir", at.Config]);
        TestContext.Current.TestOutputHelper?.WriteLine($"{at.Id}$ quorate {string.Join(' ', arguments)}\n{output}{errors}");
        return (code, errors);
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_machines.Select(static machine => machine.DisposeAsync().AsTask()));

    private static async Task<IReadOnlyList<string>> Problems(MemberMachine machine)
    {
        if (machine.Refusal is { } refusal)
            return [refusal];
        return machine.IsRunning ? [.. (await machine.Status()).Problems.Select(static problem => $"{problem.Code}: {problem}")] : [];
    }

    /// <summary>Returns the member on which the problem's advice says to run quorate status, or null.</summary>
    private static int? MemberToAsk(Problem problem, ServerStatus status)
    {
        var followsNobody = status.Leader is null && problem.Member == status.Id;
        if (problem.Code is "not-serving" && followsNobody)
            return status.Members.FirstOrDefault(static member => member.Mode is "leader")?.Id;
        if (problem.Code is "unknown-server")
            return problem.Member == status.Id ? null : problem.Member;
        var referral = Regex.Match(problem.Text, @"Run quorate status on member (\d)'s host");
        return CodesWithForeignAdvice.Contains(problem.Code) && referral.Success ? Number(referral.Groups[1]) : null;
    }

    private static Func<Task>? StartIfDown(MemberMachine machine) => machine.IsRunning ? null : machine.Start;

    private static Func<Task>? MountIfAbsent(MemberMachine machine) =>
        machine.Data == machine.Files["data"] ? null : () => Mount(machine, machine.Files["data"]);

    /// <summary>
    /// Acts on the first problem in the given status whose advice applies. If none does, but a problem says to run status on another
    /// member, continues there. Returns whether an action was taken.
    /// </summary>
    private async Task<bool> TryFollow(MemberMachine at, ServerStatus status)
    {
        foreach (var problem in status.Problems)
        {
            foreach (var (step, action) in StepsFor(problem, at, status))
                if (action is not null)
                    return await Take(at, $"{problem.Code}: {problem}", step, action);
            if (CodesWithForeignAdvice.Contains(problem.Code) && await TryFollow(at, problem.Text))
                return true;
        }
        if (status.Problems.Select(problem => MemberToAsk(problem, status)).FirstOrDefault(static id => id is not null) is not { } other)
            return false;
        return this[other].IsRunning && await TryFollow(this[other], await this[other].Status());
    }

    private async Task<bool> TryFollow(MemberMachine at, string message)
    {
        foreach (var (step, words, action) in Advice)
            if (Regex.Match(message, words) is { Success: true } match && action(at, match) is { } act)
                return await Take(at, message, step, act);
        return false;
    }

    private async Task<bool> Take(MemberMachine at, string reason, string step, Func<Task> action)
    {
        TestContext.Current.TestOutputHelper?.WriteLine($"machine {at.Id}: {reason}\n  -> {step}");
        _steps.Add(step);
        await action();
        return true;
    }

    /// <summary>
    /// Returns the remedies that problems.md lists for the given problem. The action of a remedy is null if its precondition does not hold.
    /// </summary>
    private (string Step, Func<Task>? Action)[] StepsFor(Problem problem, MemberMachine at, ServerStatus status)
    {
        var lacksLeader = status is { Leader: null } or { Missing: not null } or { FailuresSurvived: null, Self.HasOtherDisk: false };
        return (problem.Code, problem.Member) switch
        {
            ("not-a-member", { } id) => [("add", AddIfNew(this[id]))],
            ("ensembles-mixed", not null) when at.IsLost => [("empty", () => StartEmpty(at))],
            ("no-majority", _) => [("lost majority", RecoverLostMajority(at)), ("mount", MountFormerFolder(status))],
            ("member-unreachable" or "name-unknown", { } id) => [("start", StartIfDown(this[id]))],
            ("member-misplaced", { } id) => [("write myid", CorrectImpostor(id))],
            ("other-ensemble", { } id) when !lacksLeader && this[id].IsLost => [("empty", () => StartEmpty(this[id], lines: [1, 2, 3]))],
            ("other-disk", { } id) when !lacksLeader => [("mount", MountIfAbsent(this[id])), ("replace", ReplaceIfLost(at, status, id))],
            ("settings-differ", _) when problem.ExpectedWhileChanging is [var key] => [("same setting", AlignWithFirst(key))],
            ("certificate-expires", { } id) when id != status.Id => [("renew", Renew(this[id]))],
            _ => [],
        };
    }

    private Func<Task>? AddIfNew(MemberMachine machine) => machine.Id == 4 ? () => Run(this[1], "members", "add", machine.Line) : null;

    private Func<Task>? RecoverLostMajority(MemberMachine at) =>
        _machines.Count(static it => it.IsLost) >= 2 && !_steps.Contains("lost majority") ? () => RestoreFrom(at) : null;

    private Func<Task>? MountFormerFolder(ServerStatus status)
    {
        if (!status.Members.Any(static member => member.HasOtherDisk))
            return null;
        return _machines.Where(static machine => !machine.IsLost).Select(MountIfAbsent).FirstOrDefault(static mount => mount is not null);
    }

    private Func<Task>? CorrectImpostor(int id) =>
        _machines.Find(machine => machine.MyId == $"{id}" && machine.Id != id) is { } impostor ? () => SetId(impostor) : null;

    private Func<Task>? ReplaceIfLost(MemberMachine at, ServerStatus status, int id) =>
        this[id].IsLost && id != status.Id ? () => Run(at, "members", "replace", $"{id}") : null;

    private Func<Task>? AlignWithFirst(string key)
    {
        var usual = this[1].Settings.GetValueOrDefault(key);
        // File paths differ between machines by design, so a file setting cannot be aligned by copying its value.
        return File.Exists(usual) ? null : Align(key, usual, among: 3);
    }

    private Func<Task>? Renew(MemberMachine machine)
    {
        if (_steps.Contains("renew") || !machine.Settings.TryGetValue("ssl.keyStore.location", out var file))
            return null;
        return () => File.WriteAllTextAsync(file, Certificates.SelfSignedPem(days: 365), Cancel);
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

    private static async Task<int?> Call(MemberMachine at, Func<RawClient, Task<RawReply>> request)
    {
        try
        {
            using var client = await RawClient.Connect(at.ClientPort, 4000, Cancel);
            return (await request(client)).Error;
        }
        catch (IOException)
        {
            return null;   // A busy test machine can cause an election that drops the connection. The caller retries.
        }
    }

    private MemberMachine Of(Match words) => this[Number(words.Groups.Values.Skip(1).First(static group => group.Success))];

    private static int Number(Group digits) => int.Parse(digits.Value, CultureInfo.InvariantCulture);

    private static Task SetId(MemberMachine machine)
    {
        machine.MyId = $"{machine.Id}";
        return machine.Start();
    }

    private static Task SetLines(MemberMachine machine)
    {
        machine.Lines = [1, 2, 3];
        return machine.Start();
    }

    private static Task Mount(MemberMachine machine, string data)
    {
        machine.Data = data;
        return machine.Start();
    }

    private static async Task StartEmpty(MemberMachine machine, string? journal = null, int[]? lines = null)
    {
        await machine.Empty();
        machine.Lines = lines ?? machine.Lines;
        if (journal is not null)
            Array.ForEach(Directory.GetFiles(journal), File.Delete);
        await machine.Start();
    }

    /// <summary>
    /// Finds the first machine whose value for the given key differs from <paramref name="usual"/>, and corrects it. Returns an action that
    /// restarts that machine, or null if no machine differs.
    /// </summary>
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

    /// <summary>
    /// Follows the lost majority procedure in recovery.md, restoring the cluster from the given survivor. It skips the wait for old leases
    /// to expire, because no client holds a lock in these tests.
    /// </summary>
    private async Task RestoreFrom(MemberMachine survivor)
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
