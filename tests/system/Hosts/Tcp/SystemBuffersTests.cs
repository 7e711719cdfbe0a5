using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that the data that Linux buffers for a client that does not read is limited and measured.</summary>
public sealed class SystemBuffersTests
{
    [Fact]
    public void A_stalled_socket_buffers_little_of_a_large_reply_and_its_send_queue_is_measured()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux tells what a socket holds");
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { SendBufferSize = 256 << 10 };
        SystemBuffers.LimitUnsent(listener);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };
        client.Connect(listener.LocalEndPoint!);
        var accepted = listener.Accept();
        var buffers = new SystemBuffers(accepted);
        using (var transport = new PlainTransport(accepted))
        {
            Assert.InRange(transport.TrySend(new byte[1_000_000]), 16 << 10, 128 << 10);
            buffers.Measure(default);
            Assert.InRange(buffers.SendBytes, 16 << 10, 192 << 10);
        }
        buffers.Measure(default);
        Assert.Equal(0, buffers.SendBytes);
    }
}
