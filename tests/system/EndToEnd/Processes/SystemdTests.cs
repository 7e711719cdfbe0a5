using System.Net.Sockets;
using System.Text;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests the notifications for a unit with Type=notify.</summary>
[Slow]
public sealed class SystemdTests
{
    [Fact(Timeout = 300_000)]
    public async Task The_server_notifies_systemd_even_if_its_parent_is_not_recognizable_as_systemd()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "systemd");
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(new Dictionary<string, string>());
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        var path = Path.Combine(server.Folder, "notify");
        systemd.Bind(new UnixDomainSocketEndPoint(path));
        server.Variables["NOTIFY_SOCKET"] = path;
        await server.Start(cancel);
        Assert.Equal("READY=1", await Receive());
        Assert.Equal(0, await server.Terminate(cancel));
        Assert.Equal("STOPPING=1", await Receive());

        async Task<string> Receive()
        {
            var message = new byte[64];
            return Encoding.ASCII.GetString(message, 0, await systemd.ReceiveAsync(message, cancel));
        }
    }
}
