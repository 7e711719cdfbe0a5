using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.Support;

/// <summary>The hostname and addresses of the machine that runs the tests.</summary>
internal static class OwnHost
{
    /// <summary>Resolves the hostname to its IPv4 addresses. Skips the test if the name does not resolve, as on GitHub's Macs.</summary>
    public static async Task<(string Name, IPAddress[] Addresses)> Resolve(CancellationToken cancel)
    {
        var name = Dns.GetHostName();
        var addresses = await LookUp(name, cancel);
        Assert.SkipWhen(addresses.Length == 0, $"this machine's hostname, {name}, has no IPv4 address");
        return (name, addresses);
    }

    private static async Task<IPAddress[]> LookUp(string name, CancellationToken cancel)
    {
        try
        {
            return await Dns.GetHostAddressesAsync(name, AddressFamily.InterNetwork, cancel);
        }
        catch (SocketException)
        {
            return [];
        }
    }
}
