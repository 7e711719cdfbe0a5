using System.Security.Cryptography;

namespace Quorate.Cli;

/// <summary>quorate ensemble: runs several members on this machine, each in its own process, for tests and evaluation.</summary>
internal static class Ensemble
{
    private const int Failed = 2;
    private const int MembersMax = 9;
    private const int FirstPort = 2181;
    private const int PeerPorts = 100;
    private const int ElectionPorts = 200;
    private const int PortStep = 10;
    private const string SecretName = "peer-secret";
    private const int SecretBytes = 32;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(25);
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(50);

    public static Command Command()
    {
        var members = ValueOption.Of<int?>("--members", "N", $"Number of members, 1 to {MembersMax}. Default: 3.");
        var folder = ValueOption.Of<string>("--dir", "DIR",
            "Directory for all members' data. If it already contains a cluster, that cluster is restarted.",
            static () => "ensemble");
        var port = ValueOption.Of<int?>("--port", "PORT",
            $"Client port of the first member; the others use the next ports. Default: {FirstPort} or the next free one.");
        var verbose = ValueOption.Flag("--verbose",
            "Print the members' logs. By default, they go only to the file named log in each member's directory.");
        var command = new Command(
            "ensemble", "Runs a local cluster for experiments. Stop it with Ctrl-C or SIGTERM.")
        {
            members, folder, port, verbose,
        };
        command.SetAction((parsed, _) => Run(
            parsed.GetRequiredValue(folder), parsed.GetValue(members), parsed.GetValue(port), parsed.GetValue(verbose)));
        return command;
    }

    private static async Task<int> Run(string folder, int? count, int? port, bool isVerbose)
    {
        var members = Members(folder, count, port);
        using var late = new CancellationTokenSource();
        late.Token.Register(() => members.ForEach(static member => member.Kill()));
        using var stop = new InterruptSignal();
        foreach (var member in members)
            member.Start();
        stop.Token.Register(() =>
        {
            members.ForEach(static member => member.RequestStop());
            late.CancelAfter(StopTimeout);
        });
        var ends = members.ConvertAll(member => Follow(member, isVerbose, stop.Token));
        await Task.WhenAll(members.Select((member, i) => ReportIfSlow(member, UntilServing(member, ends[i]))));
        if (!ends.TrueForAll(static end => end.IsCompleted))
            Print(folder, members);
        await Task.WhenAll(ends);
        return members.TrueForAll(static member => member.ExitCode == 0) ? 0 : Failed;
    }

    /// <summary>
    /// Returns the members of the cluster in <paramref name="folder"/>. If there is none yet, creates a directory and configuration for
    /// each member.
    /// </summary>
    private static List<LocalMember> Members(string folder, int? count, int? port)
    {
        SafePaths.RefusePlanted(folder);
        var found = LocalMember.Found(folder);
        if (found.Count > 0)
            return (count ?? found.Count) == found.Count && port is null ? found : throw new StartRefusedException(
                $"{folder} already contains a cluster of {found.Count} members with their own ports. "
                + "Omit --members and --port to start it, or choose another --dir.");
        var wanted = count ?? 3;
        if (wanted is < 1 or > MembersMax)
            throw new StartRefusedException($"--members {wanted} is not allowed: expected 1 to {MembersMax}.");
        var first = port ?? FreePorts(wanted);
        if (first is < 1 or > 65_535 - ElectionPorts - MembersMax)
            throw new StartRefusedException($"--port {first} is not allowed: expected 1 to {65_535 - ElectionPorts - MembersMax}.");
        var servers = string.Concat(Enumerable.Range(0, wanted).Select(i =>
            $"server.{i + 1}=127.0.0.1:{first + PeerPorts + i}:{first + ElectionPorts + i}\n"));
        FileSync.CreateFolder(Path.GetFullPath(folder));
        // Use a peer secret only on Linux, because it needs TLS, which is tested only there. Elsewhere the members run without one, but
        // they listen only on loopback.
        var secretFile = OperatingSystem.IsLinux() ? WriteSecret(folder) : null;
        for (byte id = 1; id <= wanted; id++)
        {
            found.Add(LocalMember.At(folder, id));
            found[^1].Write(first + id - 1, servers, secretFile);
        }
        return found;
    }

    /// <summary>
    /// Generates the shared secret with which members authenticate each other, writes it to a file, and returns the file's path.
    /// </summary>
    private static string WriteSecret(string folder)
    {
        var file = Path.Combine(Path.GetFullPath(folder), SecretName);
        FileSync.WriteText(file, Convert.ToBase64String(RandomNumberGenerator.GetBytes(SecretBytes)) + "\n");
        return file;
    }

    /// <summary>Returns the start of the first free range of client and peer ports, at or above the default.</summary>
    private static int FreePorts(int count)
    {
        for (var first = FirstPort; first < FirstPort + PeerPorts; first += PortStep)
            if (Enumerable.Range(first, count).Concat(Enumerable.Range(first + PeerPorts, count)).All(IsFree))
                return first;
        throw new StartRefusedException($"The ports starting at {FirstPort} are in use. Choose another range: --port PORT.");
    }

    private static bool IsFree(int port)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static void Print(string folder, List<LocalMember> members)
    {
        Console.WriteLine($"Running a {members.Count}-member cluster in {Path.GetFullPath(folder)}.");
        foreach (var member in members)
            Console.WriteLine(
                $"  member {member.Id}  clients 127.0.0.1:{member.ClientPort()}  process {member.ProcessId}  {member.Folder}");
        foreach (var member in members.Where(static member => member.ConsoleUrl is not null))
            Console.WriteLine($"  console   {member.ConsoleUrl}  (member {member.Id})");
        var servers = string.Join(',', members.Select(static member => $"127.0.0.1:{member.ClientPort()}"));
        Console.WriteLine($"  connect   quorate shell --server {servers}");
        if (members.Find(static member => member.LacksControlSocket) is { } unreachable)
            Console.WriteLine($"  note      quorate status needs a control socket, which could not be created. See {unreachable.Log}");
        else
            Console.WriteLine($"  status    quorate status {ShellText.Quoted(members[0].Folder)}");
        if (StartupMessage.PathAdvice is { } advice)
            Console.WriteLine($"  note      {advice}");
        Console.WriteLine("  stop      Ctrl-C");
    }

    private static async Task ReportIfSlow(LocalMember member, Task starting)
    {
        if (await Task.WhenAny(starting, Task.Delay(SilenceMax)) != starting)
            Console.Error.WriteLine($"Still waiting for member {member.Id} to serve clients. See {member.Log}");
        await starting;
    }

    private static async Task UntilServing(LocalMember member, Task end)
    {
        while (!end.IsCompleted && !await member.IsServing())
            await Task.Delay(LookEvery);
    }

    /// <summary>Copies a member's output to its log file until it exits, and reports an unexpected exit.</summary>
    private static async Task Follow(LocalMember member, bool isVerbose, CancellationToken stop)
    {
        var last = "";
        await using (var log = member.CreateLog())
            await member.Read(line =>
            {
                if (line.Length == 0)
                    return;
                last = line;
                log.WriteLine(line);
                if (isVerbose)
                    Console.WriteLine($"{member.Id} | {line}");
            });
        if (stop.IsCancellationRequested && member.ExitCode == 0)
            return;
        Console.WriteLine($"Member {member.Id} {member.ExitText}. Its log, {member.Log}, ends with: {last}");
        if (!stop.IsCancellationRequested)
            Console.WriteLine($"  to restart it: quorate serve {ShellText.Quoted(member.Config)}");
    }
}
