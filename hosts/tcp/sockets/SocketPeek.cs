namespace Quorate.Hosts.Tcp;

/// <summary>Looks at what a socket has received, without reading it, waiting or throwing.</summary>
internal static class SocketPeek
{
    private const int LinuxTcp = 6, LinuxTcpInfo = 11, Established = 1;

    /// <summary>Returns the first unread bytes; none if nothing has arrived, or the connection has failed.</summary>
    public static ReadOnlySpan<byte> Unread(Socket socket, Span<byte> buffer)
    {
        try
        {
            return socket.Available == 0 ? [] : buffer[..socket.Receive(buffer, SocketFlags.Peek, out _)];
        }
        catch (Exception e) when (Transport.IsEnd(e))
        {
            return [];
        }
    }

    /// <summary>
    /// Returns whether the other side has closed or reset the connection. Only on Linux can this detect a FIN that is queued behind unread
    /// data.
    /// </summary>
    public static bool HasEnded(Socket socket)
    {
        try
        {
            if (!OperatingSystem.IsLinux())
                return socket.Poll(0, SelectMode.SelectError);
            Span<byte> state = stackalloc byte[sizeof(int)];   // the state is the first byte of a tcp_info
            socket.GetRawSocketOption(LinuxTcp, LinuxTcpInfo, state);
            return state[0] > Established;
        }
        catch (SocketException)
        {
            return false;   // a sandbox may not support TCP_INFO
        }
        catch (ObjectDisposedException)
        {
            return true;
        }
    }
}
