using System.Net;
using System.Net.Sockets;
using Microsoft.Coyote.Specifications;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Coyote;

/// <summary>
/// Tests the race in which one thread polls a socket while another closes it. The socket is real, but no call on it blocks.
/// </summary>
[Collection("coyote")]
[Slow]
public class PolledSocketScenarios
{
    public PolledSocketScenarios() => Assert.SkipUnless(OperatingSystem.IsLinux(), "epoll needs Linux");

    [Fact]
    public void Closing_a_socket_during_a_poll_completes_its_receive_exactly_once() => Exploration.Holds(CloseDuringRound);

    [Fact]
    public void Coyote_detects_a_socket_receive_that_completes_twice() =>
        Exploration.Finds(Race.ReceiveEndsAfterLooking, CloseDuringRound, nameof(InvalidOperationException));

    private static async Task CloseDuringRound()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var peer = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        peer.Connect(listener.LocalEndPoint!);
        peer.Send(new byte[2]);
        var poller = new SocketPoller();
        using var transport = new RepeatingTransport(listener.Accept(), poller);
        var receiving = transport.Receive(new byte[1]);
        poller.Wait(Timeout.Infinite);

        Task[] threads = [Task.Run(poller.Receive), Task.Run(transport.Dispose)];
        await Task.WhenAll(threads);
        Specification.Assert(receiving.IsCompleted, "the receive has not ended");
        poller.Finish();
    }

    /// <summary>A transport that receives several times per poll, as peer connections do.</summary>
    private sealed class RepeatingTransport(Socket socket, SocketPoller poller) : PolledTransport(socket, poller)
    {
        protected override int ReceivesPerRound => 2;
    }
}
