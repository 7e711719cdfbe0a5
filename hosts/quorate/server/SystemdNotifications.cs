using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Systemd;

namespace Quorate.Cli;

/// <summary>The notifications that tell systemd when the server has started, and when it stops.</summary>
/// <remarks>
/// They need only NOTIFY_SOCKET. <c>AddSystemd</c> also demands the name of the parent process, which hidepid and ProtectProc hide.
/// </remarks>
internal static class SystemdNotifications
{
    public static void Register(IHostApplicationLifetime lifetime)
    {
        if (!OperatingSystem.IsLinux())
            return;
        lifetime.ApplicationStarted.Register(() => Notify(ServiceState.Ready));
        lifetime.ApplicationStopping.Register(() => Notify(ServiceState.Stopping));
    }

    private static void Notify(ServiceState state)
    {
        try
        {
            new SystemdNotifier().Notify(state);
        }
        catch (SocketException e)
        {
            Console.Error.WriteLine($"Cannot send {state} to NOTIFY_SOCKET: {e.Message}. Outside systemd, unset the variable.");
        }
    }
}
