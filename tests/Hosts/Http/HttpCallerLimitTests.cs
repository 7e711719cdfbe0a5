using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Http;

namespace Quorate.Tests.Hosts;

/// <summary>What callers of an HTTP port can cost that do not read their pages.</summary>
public sealed class HttpCallerLimitTests
{
    [Fact]
    public async Task The_port_reads_only_a_little_ahead_of_the_requests_that_it_answers()
    {
        const int Sent = 1 << 20;
        var cancel = TestContext.Current.CancellationToken;
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen();
        await using var acceptor = new HttpAcceptor(socket, reservedDescriptors: null);
        using var caller = new TcpClient();
        await caller.ConnectAsync((IPEndPoint)acceptor.EndPoint, cancel);
        await using var connection = await acceptor.AcceptAsync(cancel);
        var input = connection!.Transport.Input;
        var sending = caller.GetStream().WriteAsync(new byte[Sent].AsMemory(), cancel).AsTask();
        for (var taken = 0; taken < Sent; taken++)
        {
            var waiting = (await input.ReadAsync(cancel)).Buffer;
            if (waiting.Length > 64 << 10)
                Assert.Fail($"{waiting.Length} bytes wait in the memory");
            input.AdvanceTo(waiting.GetPosition(1));
        }
        await sending;
    }
}
