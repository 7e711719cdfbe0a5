using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests a real TCP cluster in which one member sends invalid frames, belongs to another cluster, or has different server lines. The other
/// members must name it in their logs and keep running.
/// </summary>
public sealed class MisbehavingPeerTests : IAsyncDisposable
{
    private const int Timeout = 30_000;

    private readonly TempFolder _folder = new();
    private readonly Dictionary<int, RunningServer> _running = [];
    private readonly Dictionary<int, LogLines> _logs = new() { [1] = new(), [2] = new(), [3] = new() };
    private readonly int[] _ports = [0, FreePort(), FreePort(), FreePort()];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        foreach (var member in _running.Values)
            await member.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Malformed_frames_are_dropped_with_one_log_line_and_later_valid_ones_are_accepted()
    {
        await Start(1, 2, 3);
        await Write("/before");
        await Stop(3);
        foreach (var id in (int[])[1, 2])
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(IPAddress.Loopback, _ports[id], Cancel);
            using var transport = new PlainTransport(socket);
            Assert.Equal(PeerFault.None, await new PeerHandshake(new LocalPeer(new(3), null), transport).Initiate(new((byte)id)));
            var heard = await Frame(socket);
            var random = new Random(id);
            for (var i = 0; i < 500; i++)
                await socket.SendAsync(Length(Corrupted(heard, random)), Cancel);
            await _logs[id].Has("Member 3 sent a frame that this version cannot read", Cancel);
            await Write($"/during-{id}");
        }
        await Start(3);
        await Write("/after");
        Assert.All((int[])[1, 2], id => Assert.Single(_logs[id].All, line => line.Contains("cannot read", StringComparison.Ordinal)));
        AssertUnbroken();
    }

    [Fact]
    public async Task A_member_of_another_ensemble_is_ignored_and_does_not_serve()
    {
        await Start("other", 1, 2, 3);
        await Write("/theirs");
        await Stop(1, 2, 3);
        await Start(1, 2, 3);
        await Write("/ours");
        await Stop(1, 2, 3);

        await Start("other", 3);
        await Start(1, 2);
        await Write("/go-on", 1, 2);
        await LogLines.OneHas([_logs[1], _logs[2]], "Member 3 belongs to a different cluster", Cancel);
        Assert.Contains("not currently serving", await Srvr(3), StringComparison.Ordinal);
        using var client = await RawClient.Connect(_running[1].Port, Timeout, Cancel);
        Assert.Equal(-101, (await client.Exists("/theirs", Cancel)).Error);
        AssertUnbroken();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_new_cluster_does_not_form_until_all_members_have_the_same_server_lines(int odd)
    {
        const string Words = ", because its server lines differ. Use the same server lines on all members.";
        foreach (var id in (int[])[1, 2, 3])
            await Launch(id, "data", id == odd ? (int[])[odd, 2] : [1, 2, 3]);
        await _logs[odd].Has(Words, Cancel);
        await _logs[2].Has($"Cannot start a new cluster with member {odd}" + Words, Cancel);
        foreach (var id in _running.Keys)
            Assert.Contains("not currently serving", await Srvr(id), StringComparison.Ordinal);

        await Stop(odd);
        await Start(odd);
        await Write("/one", 1, 2, 3);
        AssertUnbroken();
    }

    private void AssertUnbroken() =>
        Assert.All(_logs.Values, log => Assert.DoesNotContain(
            log.All, line => line.StartsWith("Error", StringComparison.Ordinal) || line.StartsWith("Critical", StringComparison.Ordinal)));

    /// <summary>
    /// Returns a corrupted copy of the given frame: with a flipped bit, truncated, extended by a byte, or replaced by random bytes.
    /// </summary>
    private static byte[] Corrupted(byte[] frame, Random random)
    {
        var bytes = (byte[])frame.Clone();
        switch (random.Next(4))
        {
            case 0:
                bytes[random.Next(bytes.Length)] ^= (byte)(1 << random.Next(8));
                return bytes;
            case 1:
                return bytes[..random.Next(1, bytes.Length)];
            case 2:
                return [.. bytes, 0];
            default:
                bytes = new byte[random.Next(1, 200)];
                random.NextBytes(bytes);
                return bytes;
        }
    }

    private static byte[] Length(byte[] frame)
    {
        var bytes = new byte[PeerFrames.HeadLength + frame.Length];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, frame.Length);
        frame.CopyTo(bytes, PeerFrames.HeadLength);
        return bytes;
    }

    /// <summary>Reads the next peer frame from the given socket, skipping empty keep-alive frames.</summary>
    private static async Task<byte[]> Frame(Socket socket)
    {
        var head = new byte[PeerFrames.HeadLength];
        await Exactly(socket, head);
        var frame = new byte[BinaryPrimitives.ReadInt32LittleEndian(head)];
        await Exactly(socket, frame);
        return frame.Length > 0 ? frame : await Frame(socket);
    }

    private static async Task Exactly(Socket socket, byte[] bytes)
    {
        for (var at = 0; at < bytes.Length;)
        {
            var received = await socket.ReceiveAsync(bytes.AsMemory(at), Cancel);
            Assert.NotEqual(0, received);
            at += received;
        }
    }

    /// <summary>
    /// Creates a znode through the first of the given members, and asserts that all of them see it. With no members given, uses all running
    /// ones.
    /// </summary>
    private async Task Write(string path, params int[] members)
    {
        if (members.Length == 0)
            members = [.. _running.Keys];
        using (var client = await RawClient.Connect(_running[members[0]].Port, Timeout, Cancel))
            Assert.Equal(0, (await client.Create(path, [], 0, Cancel)).Error);
        foreach (var member in members)
        {
            using var client = await RawClient.Connect(_running[member].Port, Timeout, Cancel);
            Assert.Equal(0, (await client.Sync(path, Cancel)).Error);
            Assert.Equal(0, (await client.Exists(path, Cancel)).Error);
        }
    }

    private async Task<string> Srvr(int id)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, _running[id].Port, Cancel);
        await socket.SendAsync("srvr"u8.ToArray(), Cancel);
        using var answer = new StreamReader(new NetworkStream(socket), Encoding.ASCII);
        return await answer.ReadToEndAsync(Cancel);
    }

    private Task Start(params int[] ids) => Start("data", ids);

    private async Task Start(string data, params int[] ids)
    {
        foreach (var id in ids)
            await Launch(id, data, [1, 2, 3]);
    }

    private async Task Launch(int id, string data, int[] known) =>
        _running[id] = await RunningServer.Start(Directory.CreateDirectory(_folder[$"{data}-{id}"]).FullName, Cancel,
            options => options with
            {
                Peers = new() { Listen = TestPeer.Loopback(_ports[id]) },
                Settings = options.Settings with
                {
                    Id = new((byte)id),
                    Ensemble = [.. known.Select(member => new EnsembleMember(new((byte)member), $"127.0.0.1:{_ports[member]}:1"))],
                },
            }, _logs[id]);

    private async Task Stop(params int[] ids)
    {
        foreach (var id in ids)
        {
            await _running[id].DisposeAsync();
            _running.Remove(id);
        }
    }

    private static int FreePort() => ServerProcess.FreePort();
}
