using System.IO.Compression;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Simulation.Incidents;
using Quorate.Tests.Hosts;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.Processes;

/// <summary>What the recordings of three members and the redacted copies tell, and what they do not contain.</summary>
[Slow]
public sealed class RecordingTests
{
    private const int Timeout = 60_000;
    private const int Create = 1, SetData = 5, Multi = 14, Auth = 100, Sasl = 102;

    /// <summary>The markers of what may be in a recording but not in its copy, and of what may be in neither.</summary>
    private const string Data = "confidential", Password = "never-on-the-disk";

    private static readonly (string, string) Records = ("quorate.recordingBytes", "1073741824");

    [Fact(Timeout = 300_000)]
    public async Task A_member_does_not_record_by_default()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate();
        await trio.Start(cancel);
        await trio.Leader(cancel);
        Assert.All(trio.Members, static member => Assert.False(Directory.Exists(Recording(member))));
    }

    [Fact(Timeout = 300_000)]
    public async Task The_recordings_of_a_paused_leader_tell_why_a_client_waited()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "SIGSTOP and SIGCONT have other numbers there");
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader, Records);
        await trio.Start(cancel);
        await AllRecord(trio, cancel);
        var leader = await trio.Leader(cancel);
        var (follower, others) = (trio.Others(leader)[0], trio.Others(leader));
        using (var client = await RawClient.Connect(follower.Port, Timeout, cancel))
        {
            Assert.Equal(0, (await client.Create("/a", [], 0, cancel)).Error);
            leader.Signal(Signals.Stop);
            Assert.Equal(0, (await client.Set("/a", "waited"u8.ToArray(), cancel)).Error);   // when another member leads
            leader.Signal(Signals.Continue);
            await trio.Serves(leader, cancel);
        }
        foreach (var member in trio.Members)
            await member.Terminate(cancel);

        // What a member leaves that is killed when it begins a file.
        var image = File.ReadAllBytes(Directory.GetFiles(Recording(leader))[0])[..1000];
        image[RecordingFormat.Magic.Length + 1]++;   // of another build, so that it is no duplicate
        File.WriteAllBytes(Path.Combine(Recording(leader), "cut.recording"), image);
        File.WriteAllBytes(Path.Combine(Recording(leader), "empty.recording"), []);

        var page = Path.Combine(leader.Folder, "incident.html");
        using var replay = new CommandProcess(["simulate", "--replay", .. trio.Members.Select(Recording), "--draw", page]);
        Assert.Equal(0, await replay.Exit(cancel));
        Assert.Equal(3, replay.Output.Split("with the same effects as recorded").Length - 1);
        var (paused, asked) = (IdOf(leader), IdOf(follower));
        Assert.Contains(replay.Output.Split('\n'), line => line.Contains($"of member {asked} waited", StringComparison.Ordinal)
            && line.Contains($"member {paused}, the leader, did not run for", StringComparison.Ordinal));
        Assert.Contains(others, member => replay.Output.Contains($"Member {IdOf(member)} leads term", StringComparison.Ordinal));
        Assert.Contains("SetData /a", File.ReadAllText(page), StringComparison.Ordinal);

        var copies = await Redact(trio, cancel);
        using var elsewhere = new CommandProcess("simulate", "--replay", copies, "--draw", page);
        Assert.Equal(0, await elsewhere.Exit(cancel));
        Assert.Equal(Story(replay), Story(elsewhere));
        var run = File.ReadAllText(page).Split("application/json").Last().Split("</script>")[0];
        Assert.All(["SetData", "VoteAnswer, granted", "member 3"], text => Assert.Contains(text, run, StringComparison.Ordinal));
        Assert.DoesNotContain("/a", run, StringComparison.Ordinal);

        // A native program takes no debugger.
        using var stopped = new CommandProcess(
            Tools.StartOf(QuorateProcess.CommandFile(), "simulate", "--replay", Recording(leader), "--until", "2020-01-01T00:00:00Z"));
        await trio.Until(
            () => stopped.Output.Contains("Attach a debugger to process", StringComparison.Ordinal), "the replay has stopped", cancel);

        // The lines with a time, except those of the log.
        static IEnumerable<string> Story(CommandProcess command) =>
            command.Output.Split('\n').Where(static line => line is [>= '0' and <= '9', ..] && !Regex.IsMatch(line, @"Member \d: "));

        int IdOf(ServerProcess member) => trio.Members.Index().First(entry => entry.Item == member).Index + 1;
    }

    [Fact(Timeout = 300_000)]
    public async Task No_password_reaches_a_recording_and_no_data_reach_its_copy()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "there is no SIGTERM");
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        var jaas = folder.Write(
            "jaas", $"Server {{ org.apache.zookeeper.server.auth.DigestLoginModule required user_{Data}sasl=\"{Password}\"; }};");
        await using var trio = Trio.OnAnyLinks(
            ("quorate.peerSecret", Password), ("java.security.auth.login.config", jaas), ("snapCount", "10"), ("preAllocSize", "4096"),
            ("DigestAuthenticationProvider.superDigest", $"super:{Data}super"), Records);
        await trio.Start(cancel);
        await AllRecord(trio, cancel);
        var others = trio.Others(await trio.Leader(cancel));
        var (follower, late) = (others[0], others[1]);
        using var client = await RawClient.Connect(follower, Timeout, cancel);
        await SendMarkers(client, cancel);
        using (var early = new TcpClient(follower.Address.ToString(), follower.Port))
        {
            var auth = RequestFrames.Auth("digest", $"early:{Password}");
            await early.GetStream().WriteAsync((byte[])[0, 0, 0, (byte)auth.Length, .. auth], cancel);
            Assert.Equal(0, await early.GetStream().ReadAsync(new byte[1], cancel));
        }
        using (var witness = await RawClient.Connect(late, Timeout, cancel))
            await witness.Sync("/", cancel);
        await late.Terminate(cancel);   // so that its next image has the data
        // The entries leave the memory and the journal, so the late member needs a snapshot. Frames of this size arrive in parts.
        var large = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat($"{Data}large", 10_000)));
        for (var i = 0; i < 120; i++)
            Assert.Equal(0, (await client.Set($"/{Data}path", large, cancel)).Error);
        trio.Cut(late, trio.Others(late));
        var before = Directory.GetFiles(Recording(late)).Length;
        late.Launch();
        await trio.Until(() => Directory.GetFiles(Recording(late)).Length > before, "the member records again", cancel);
        trio.Heal(late, trio.Others(late));
        await trio.Until(() => late.Output.Contains("Installed a snapshot", StringComparison.Ordinal), "a snapshot is installed", cancel);
        foreach (var member in trio.Members)
            await member.Terminate(cancel);

        var files = trio.Members.SelectMany(static member => Directory.GetFiles(Recording(member))).ToList();
        var recorded = files.ConvertAll(File.ReadAllBytes);
        Assert.DoesNotContain(recorded, static bytes => Has(bytes, Password));
        Assert.All(["path", "create", "large", "multi", "user", "sasl", "acl", "super"],
            route => Assert.True(recorded.Exists(bytes => Has(bytes, Data + route)), route));
        Assert.Contains(recorded, bytes => bytes.AsSpan().IndexOf(client.Password) >= 0);
        Assert.Equal(
            ["ClientAuth", "ClientFrame", "ClientSasl", "DiskDone", "Image", "PeerFrame"], files.SelectMany(Routes).Distinct().Order());

        var copies = Directory.GetFiles(await Redact(trio, cancel));
        Assert.Equal(3, copies.Length);
        var events = string.Join('|', Enum.GetNames<MemberEvent>());
        foreach (var copy in copies)
        {
            using var text = new StreamReader(new GZipStream(File.OpenRead(copy), CompressionMode.Decompress));
            // RedactedCopyTests shows that the numbers do not depend on the data.
            Assert.Matches($@"^quorate redacted recording 1, member \d\n(({events})( -?\d+)*\n)+$", await text.ReadToEndAsync(cancel));
        }
    }

    private static async Task SendMarkers(RawClient client, CancellationToken cancel)
    {
        var challenge = await client.Call(Sasl, new JuteBytes().Buffer([]), cancel);
        (int, JuteBytes)[] requests =
        [
            (Sasl, new JuteBytes().Buffer(DigestMd5Client.Respond(challenge.Data, $"{Data}sasl", Password))),
            (Auth, new JuteBytes().Int(0).Text("digest").Text($"{Data}user:{Password}")),
            (Create, new JuteBytes().Text($"/{Data}path").Text($"{Data}create").Acl("auth", "").Int(0)),
            (Create, new JuteBytes().Text("/closed").Text("").Acl("digest", $"al:{Data}acl").Int(0)),
            (Multi, new JuteBytes().Int(SetData).Bool(false).Int(-1).Text($"/{Data}path").Text($"{Data}multi").Int(-1)
                .Int(-1).Bool(true).Int(-1)),
        ];
        foreach (var (operation, body) in requests)
            Assert.Equal(0, (await client.Call(operation, body, cancel)).Error);
    }

    /// <summary>Returns the parts of a file that have the marker of data.</summary>
    private static HashSet<string> Routes(string path)
    {
        using var file = new RecordingFile(path);
        file.ReadServer(NullTrace.Instance);
        HashSet<string> routes = Has(File.ReadAllBytes(path).AsSpan(0, (int)file.Position), $"{Data}multi") ? ["Image"] : [];
        while (file.TryRead(out var input, out _))
            if (Has(input.Bytes, Data))
                routes.Add(input.Kind.ToString());
        return routes;
    }

    private static bool Has(ReadOnlySpan<byte> bytes, string marker) => bytes.IndexOf(Encoding.ASCII.GetBytes(marker)) >= 0;

    private static string Recording(ServerProcess member) => Path.Combine(member.Data, "recording");

    private static Task AllRecord(Trio trio, CancellationToken cancel) => trio.Until(
        () => trio.Members.All(static member => member.Output.Contains("Recording the inputs", StringComparison.Ordinal)),
        "all members record", cancel);

    private static async Task<string> Redact(Trio trio, CancellationToken cancel)
    {
        var copies = Path.Combine(trio.Members[0].Folder, "copies");
        using var redact = new CommandProcess(["redact", .. trio.Members.Select(static member => member.Data), "--to", copies]);
        Assert.Equal(0, await redact.Exit(cancel));
        return copies;
    }
}
