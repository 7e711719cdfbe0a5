using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests how admission control treats clients that send data and half-close their sockets before the server has accepted them.
/// </summary>
public sealed class SocketGateTests
{
    private static readonly Dictionary<string, byte[]> Messages = new()
    {
        ["connect"] = new JuteBytes().Int(0).Long(0).Int(40_000).Long(0).Buffer(new byte[16]).Bool(false).ToFrame(),
        ["ping"] = new JuteBytes().Int(-2).Int(11).ToFrame(),
        ["close"] = new JuteBytes().Int(1).Int(-11).ToFrame(),
        ["ruok"] = [.. "ruok"u8],
    };

    [Theory(Timeout = 60_000)]
    [InlineData("connect", false), InlineData("connect ping", false), InlineData("connect ping close", true), InlineData("ruok", true)]
    public async Task A_half_closed_connection_is_dropped_if_it_sent_only_a_connect_or_pings(string messages, bool reachesServer)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux shows an end behind unread bytes");
        var cancel = TestContext.Current.CancellationToken;
        var mailbox = new Mailbox<QueuedInput>(16, 1 << 20);
        var services = new ClientServices(mailbox, new(1000, 1000, 1000), 1000, NullLogger.Instance);
        using var listener = new ClientListener(new("127.0.0.1", 0, "clientPort"), -1, new(1, 1), services, tls: null);
        using var client = new TcpClient();
        await client.ConnectAsync(listener.Local, cancel);
        await client.Client.SendAsync(messages.Split(' ').SelectMany(static name => Messages[name]).ToArray(), cancel);
        client.Client.Shutdown(SocketShutdown.Send);
        _ = listener.Run();

        var taken = new QueuedInput[1];
        while (taken[0].Kind != InputKind.ClientOpened)
        {
            // Read the Abandoned counter before the mailbox. A connection that was passed to the server is also counted as abandoned later,
            // so the opposite order could miss its input and conclude that it was dropped.
            var isAbandoned = services.Gate.Report.Abandoned > 0;
            var count = await Task.Run(() => mailbox.Take(taken, TimeSpan.FromMilliseconds(100)), cancel);
            if (isAbandoned && count == 0)
                break;
        }
        Assert.Equal(reachesServer, taken[0].Kind == InputKind.ClientOpened);
        mailbox.Close();
    }
}
