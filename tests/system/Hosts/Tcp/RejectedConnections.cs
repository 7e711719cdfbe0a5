using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Reads a running server's <c>zk_connection_rejected</c> metric.</summary>
internal static class RejectedConnections
{
    private const string Key = "zk_connection_rejected\t";

    /// <summary>Reads the metric with mntr. Returns null if the server rejects the mntr connection itself.</summary>
    public static async Task<int?> Ask(int port, CancellationToken cancel)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port, cancel);
        try
        {
            await client.GetStream().WriteAsync("mntr"u8.ToArray(), cancel);
            using var reader = new StreamReader(client.GetStream());
            while (await reader.ReadLineAsync(cancel) is { } line)
                if (line.StartsWith(Key, StringComparison.Ordinal))
                    return int.Parse(line[Key.Length..], CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            // The server rejected this connection. It closed the socket without reading "mntr", which causes a TCP reset.
        }
        return null;
    }
}
