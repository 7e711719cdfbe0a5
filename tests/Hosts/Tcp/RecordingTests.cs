using System.Text;
using CsCheck;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Tests.Processes;

namespace Quorate.Tests.Hosts;

/// <summary>What a server has recorded runs again with equal digests.</summary>
public sealed class RecordingTests : IDisposable
{
    private const string Begins = "Recording the inputs", Suspended = "is suspended, and the server continues";

    private readonly TempFolder _folder = new();
    private readonly LogLines _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_recording_of_a_server_runs_again_with_the_same_effects()
    {
        await Record(Options(), async client =>
        {
            for (var i = 0; i < 20; i++)
                await client.Create($"/znode-{i}", Encoding.ASCII.GetBytes($"data {i}"), i % 2, Cancel);
            await client.Set("/znode-4", "other"u8.ToArray(), Cancel);
            await client.Get("/znode-4", Cancel);
        });
        var replay = Assert.Single(ReplayAll());
        Assert.Null(replay.Failure);
        Assert.Equal(ServerState.Stopped, replay.Server.State);
        Assert.True(replay.Inputs > 30, $"{replay.Inputs} inputs");
    }

    [Fact]
    public async Task The_files_of_a_recording_are_private_and_stay_below_the_limit_and_each_runs_alone()
    {
        const long limit = 4 << 20;
        await Record(Options(limit), async client =>
        {
            await client.Create("/a", [], 0, Cancel);
            while (Files() is not [var oldest, _, ..] || oldest.EndsWith("-000001.recording", StringComparison.Ordinal))
                await client.Get("/" + new string('a', 20_000), Cancel);
        });
        var files = Files();
        Assert.InRange(files.Sum(static file => new FileInfo(file).Length), limit / 8, limit);
        Assert.DoesNotContain("member-1-000001.recording", files.Select(Path.GetFileName));
        if (!OperatingSystem.IsWindows())
            foreach (var file in files)
                Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        Assert.All(ReplayAll(), static replay => Assert.Null(replay.Failure));
    }

    [Fact]
    public async Task A_changed_input_is_found_and_its_place_is_named()
    {
        await Record(Options(), async client =>
        {
            await client.Create("/a", "unchanged"u8.ToArray(), 0, Cancel);
            await client.Get("/a", Cancel);
        });
        var file = Assert.Single(Files());
        Forge(file, static bytes => bytes[bytes.AsSpan().IndexOf("unchanged"u8)]++);
        var failure = Assert.Single(ReplayAll()).Failure;
        Assert.StartsWith($"The replay did something else than the recorded server in {file}, inputs ", failure, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_recording_of_a_build_with_other_fields_is_refused()
    {
        await Record(Options(), static client => Task.CompletedTask);
        var file = Assert.Single(Files());
        var name = "Quorate.Kernel.Server, Quorate.Kernel"u8.ToArray();
        Forge(file, bytes => bytes[bytes.AsSpan().IndexOf(name) + name.Length]++);   // the fingerprint of the fields
        var refusal = Assert.Throws<InvalidDataException>(() => new RecordingReplay(file, NullTrace.Instance, new NoPorts()));
        Assert.Contains("In this build, Quorate.Kernel.Server, Quorate.Kernel has other fields", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("Use the version that recorded it", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>A power failure leaves zeros from some place on, and a faulty copy changes a byte.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_damaged_file_is_not_taken_for_a_fault_of_the_kernel_or_for_another_version(bool zeros)
    {
        await Record(Options(), static client => client.Create("/a", new byte[1000], 0, Cancel));
        var file = Assert.Single(Files());
        var intact = File.ReadAllBytes(file);
        for (var fromEnd = 30; fromEnd < intact.Length - 200; fromEnd += fromEnd / 2)
        {
            var bytes = intact.ToArray();
            bytes[^fromEnd]++;
            if (zeros)
                bytes.AsSpan(^fromEnd).Clear();
            File.WriteAllBytes(file, bytes);
            try
            {
                Assert.Null(Assert.Single(ReplayAll()).Failure);
            }
            catch (InvalidDataException e)
            {
                Assert.DoesNotContain("version", e.Message, StringComparison.Ordinal);
            }
        }
        File.WriteAllBytes(file, [.. intact, .. new byte[4096]]);
        Assert.StartsWith($"{file} is damaged from byte {intact.Length} on.", Assert.Single(ReplayAll()).Damage, StringComparison.Ordinal);
    }

    [Fact]
    public void One_bit_of_an_effect_changes_the_digest() =>
        Gen.Select(Gen.Byte.Array[1, 300], Gen.Int[0, 300 * 8 - 1]).Sample(static (bytes, bit) =>
        {
            var other = bytes.ToArray();
            other[bit / 8 % bytes.Length] ^= (byte)(1 << bit % 8);
            Assert.NotEqual(DigestOf(1, bytes), DigestOf(1, other));
            Assert.NotEqual(DigestOf(1, bytes), DigestOf(2, bytes));
            Assert.NotEqual(DigestOf(1, bytes), DigestOf(1, [.. bytes, 0]));
            Assert.Equal(DigestOf(1, bytes), DigestOf(1, bytes));
        });

    [Fact]
    public void The_order_of_bytes_changes_the_digest() =>
        Assert.NotEqual(DigestOf(1, [1, .. new byte[63]]), DigestOf(1, [.. new byte[32], 1, .. new byte[31]]));

    [Theory]
    [InlineData("are left to other data")]
    [InlineData("takes more than 0 ms")]
    [InlineData("more than a quarter of quorate.recordingBytes")]
    [InlineData("more than its share of the memory")]
    public async Task At_a_limit_the_recording_is_suspended_and_the_server_continues(string problem)
    {
        var options = problem switch
        {
            "are left to other data" => Options() with { FreeBytesMin = long.MaxValue },
            "takes more than 0 ms" => Options() with { PauseMax = TimeSpan.Zero },
            "more than its share of the memory" => Options() with { ImageMemoryMax = 10_000 },
            _ => Options(bytes: 40_000),
        };
        await Record(options, static async client => Assert.Equal(0, (await client.Create("/a", [], 0, Cancel)).Error), after: Suspended);
        Assert.Contains(problem, Assert.Single(_log.All, static line => line.Contains(Suspended, StringComparison.Ordinal)));
        Assert.Empty(Files());
    }

    [Fact]
    public async Task A_folder_that_cannot_be_used_does_not_prevent_the_start_and_is_used_when_it_can()
    {
        var obstacle = _folder.Write("recording", "a file");
        await Record(Options(), async client =>
        {
            await client.Create("/larger-than-expected", new byte[900_000], 0, Cancel);
            File.Delete(obstacle);
            await _log.Has(Begins, Cancel);
        }, after: Suspended);
        Assert.Null(Assert.Single(ReplayAll()).Failure);
    }

    [Fact]
    public void A_server_records_only_if_a_size_is_set()
    {
        Assert.Equal(1 << 30, WithSize("1073741824").Build().Recording!.Bytes);
        Assert.Null(WithSize("0").Build().Recording);
        Assert.Null(new ZooConfig().Build().Recording);
    }

    [Theory]
    [InlineData("300", 50)]
    [InlineData("1000", 100)]
    public void An_image_may_take_only_a_part_of_the_election_timeout(string timeout, int pause) => Assert.Equal(
        TimeSpan.FromMilliseconds(pause),
        WithSize("1073741824").AddOption("quorate.electionTimeout", timeout).Build().Recording!.PauseMax);

    [Fact]
    public async Task If_the_disk_is_too_slow_inputs_are_missing_and_the_recording_continues_with_a_new_image()
    {
        await Record(Options() with { UnwrittenBytesMax = 0 }, async client =>
        {
            for (var i = 0; Files().Length < 3; i++)
                Assert.Equal(0, (await client.Create($"/{i}", [], 0, Cancel)).Error);
            await _log.Has("Inputs arrive faster", Cancel);
        });
        Assert.All(Files(), static path =>
        {
            using var file = new RecordingFile(path);
            Assert.False(file.Header.Continues);
        });
    }

    [Fact]
    public void The_inputs_of_a_kernel_that_failed_make_it_fail_again()
    {
        var disk = new EmptyDisk();
        using (var writer = new RecordingWriter(Options(), new(1), run: 7))
        {
            var recorder = new Recorder(writer, Options(), NullTrace.Instance, _log);
            var driver = new Driver<RecordedPorts>(new(new(), new(), seed: 1, NullTrace.Instance), new(disk, recorder.Effects));
            for (var time = 1L; _log.All.Length == 0; time += TimeSpan.TicksPerMillisecond)
                Batch(recorder, driver, new(time), disk);
            Assert.Equal(ServerState.Serving, driver.Server.State);
            Assert.Throws<BrokenInvariantException>(() => Batch(recorder, driver, new(1), disk));   // the time goes backwards
            recorder.Failed();
        }
        Assert.StartsWith("The kernel failed in ", Assert.Single(ReplayAll()).Failure, StringComparison.Ordinal);
    }

    private static ZooConfig WithSize(string bytes) => new ZooConfig().AddOption("quorate.recordingBytes", bytes);

    /// <summary>Changes the image or the records of a file, and corrects the checksums.</summary>
    private static void Forge(string path, Action<byte[]> change)
    {
        using var input = new BinaryReader(new MemoryStream(File.ReadAllBytes(path)));
        var header = RecordingHeader.Read(input);
        using var blocks = new CheckedBlocks(input.BaseStream);
        using var content = new MemoryStream();
        blocks.CopyTo(content);
        var bytes = content.ToArray();
        change(bytes);
        using var output = File.Create(path);
        output.Write(header.ToBytes());
        CheckedBlocks.Encode(bytes, output.Write);
    }

    private static void Batch(Recorder recorder, Driver<RecordedPorts> driver, Instant now, EmptyDisk disk)
    {
        var tick = new Input { Now = new(now, default), Kind = InputKind.Tick };
        recorder.Add(in tick);
        driver.Deliver(in tick);
        while (disk.Requests.TryDequeue(out var ticket))
        {
            var done = new Input { Now = new(now, default), Kind = InputKind.DiskDone, Subject = ticket.Value };
            recorder.Add(in done);
            driver.Deliver(in done);
        }
        driver.EndBatch();
        recorder.EndBatch(driver.Server, now);
    }

    private RecordingOptions Options(long bytes = 64 << 20) =>
        new(_folder["recording"], bytes) { FreeBytesMin = 0, PauseMax = TimeSpan.FromMinutes(1), RetryInterval = TimeSpan.Zero };

    /// <summary>Runs a server, and a client after the log has a text.</summary>
    private async Task Record(RecordingOptions recording, Func<RawClient, Task> work, string after = Begins)
    {
        await using var server =
            await RunningServer.Start(_folder["data"], Cancel, options => options with { Recording = recording }, _log);
        await _log.Has(after, Cancel);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await work(client);
    }

    private static ulong DigestOf(ulong connection, ReadOnlySpan<byte> reply)
    {
        var digest = new EffectDigest();
        digest.Reply(new(connection), reply);
        digest.HangUp(new(3));
        return digest.Value;
    }

    private string[] Files() => [.. Directory.GetFiles(_folder["recording"]).Order(StringComparer.Ordinal)];

    private List<RecordingReplay> ReplayAll()
    {
        var replays = new List<RecordingReplay>();
        foreach (var file in Files())
        {
            using var replay = new RecordingReplay(file, NullTrace.Instance, new NoPorts());
            while (replay.RunBatch())
            {
            }
            replays.Add(replay);
        }
        return replays;
    }

    /// <summary>A disk without files, on which every request succeeds.</summary>
    private sealed class EmptyDisk
    {
        public Queue<DiskTicket> Requests { get; } = new();
    }

    private readonly struct RecordedPorts(EmptyDisk disk, EffectDigest digest) : IPorts
    {
        public void Send(ServerId to, ReadOnlySpan<byte> frame) { }

        public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) { }

        public void HangUp(ConnectionId connection) { }

        public void Throttle(ConnectionId connection, bool hold) { }

        public void Disk(in Effect request, ReadOnlySpan<byte> bytes)
        {
            digest.Disk(in request, bytes);
            disk.Requests.Enqueue(request.Ticket);
        }
    }

    private sealed class NoPorts : IPorts
    {
        public void Send(ServerId to, ReadOnlySpan<byte> frame) { }

        public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) { }

        public void HangUp(ConnectionId connection) { }

        public void Throttle(ConnectionId connection, bool hold) { }

        public void Disk(in Effect request, ReadOnlySpan<byte> bytes) { }
    }
}
