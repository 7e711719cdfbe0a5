namespace Quorate.Hosts.Tcp;

/// <summary>A socket that is bound, but does not listen yet. It refuses connections, and no other can listen on its port.</summary>
/// <remarks>
/// .NET binds with SO_REUSEADDR, with which Linux lets the first of several bound sockets listen. Listening needs the option again,
/// or connections in TIME_WAIT would block it.
/// </remarks>
internal static class ReservedPort
{
    private const int LinuxSocketLevel = 1, LinuxReuseAddress = 2;

    public static void Keep(Socket socket) => AllowReuse(socket, false);

    public static void Open(Socket socket, int backlog)
    {
        AllowReuse(socket, true);
        socket.Listen(backlog);
    }

    private static void AllowReuse(Socket socket, bool allows)
    {
        if (OperatingSystem.IsLinux())
            socket.SetRawSocketOption(LinuxSocketLevel, LinuxReuseAddress, BitConverter.GetBytes(allows ? 1 : 0));
    }
}
