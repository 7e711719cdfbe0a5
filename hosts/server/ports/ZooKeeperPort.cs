using System.Net.NetworkInformation;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// Keeps an empty server off a client port on which it has found ZooKeeper. A supervisor retries the start, so the server would otherwise
/// get the port at ZooKeeper's next restart, and serve an empty tree.
/// </summary>
internal static class ZooKeeperPort
{
    private const int VersionLineBytes = 256;

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Fails startup if the server is empty, and ZooKeeper has one of its client ports or had it at an earlier start.</summary>
    /// <exception cref="StartRefusedException">The port belongs to ZooKeeper.</exception>
    public static void Refuse(ServerOptions options, DataFolder folder)
    {
        var record = Path.Combine(folder.Path, FolderEntries.ZooKeeperPortName);
        if (!EmptyStart.IsEmpty(folder.Path, folder.LogPath))
        {
            if (File.Exists(record))
                FileSync.Delete(record);
            return;
        }
        var recorded = DiskErrors.ReadOr("", () => ConfigFiles.ReadText(record));
        foreach (var address in new[] { options.Clients, options.SecureClients }.OfType<ListenAddress>())
        {
            var isRecorded = recorded == $"{address.Port}";
            if (!isRecorded && !IsHeldByZooKeeper(address))
                continue;
            if (!isRecorded)
                FileSync.WriteText(record, $"{address.Port}");
            throw new StartRefusedException($"Port {address.Port} {(isRecorded ? "was" : "is")} in use by ZooKeeper, and {folder.Path} has "
                + "no data, so its clients would find an empty tree. Import the data (hosts/docs/operating/migration.md), or choose "
                + $"another port. To start empty on this port, stop ZooKeeper and run: rm {ShellText.Quoted(record)}");
        }
    }

    private static bool IsHeldByZooKeeper(ListenAddress address)
    {
        // Try to bind only if something listens there. A client could otherwise connect to the trial socket.
        var listeners = Array.FindAll(ActiveListeners(), it => it.Port == address.Port);
        if (listeners.Length == 0 || !IsTaken(address))
            return false;
        if (!address.IsOnAllAddresses && IPAddress.TryParse(address.Host, out var own))
            listeners = [new(own, address.Port)];
        // A ZooKeeper without a quorum answers like Quorate, and one with TLS does not answer, so look for its process too.
        return Array.Exists(listeners, AnswersAsZooKeeper) || RunningZooKeeper.HasClientPort(address.Port);
    }

    private static IPEndPoint[] ActiveListeners()
    {
        try
        {
            return IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners();
        }
        catch (Exception e) when (e is NetworkInformationException || DiskErrors.IsFileError(e))
        {
            return [];
        }
    }

    private static bool IsTaken(ListenAddress address)
    {
        try
        {
            address.Bind(backlog: 1).Dispose();
            return false;
        }
        catch (StartRefusedException e)
        {
            return RebindableListener.IsTaken(e);
        }
    }

    private static bool AnswersAsZooKeeper(IPEndPoint listener)
    {
        var loopback = listener.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Loopback : IPAddress.IPv6Loopback;
        var host = ListenAddress.IsAny($"{listener.Address}") ? loopback : listener.Address;
        try
        {
            using var socket = new Socket(host.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.SendTimeout = socket.ReceiveTimeout = (int)AnswerTimeout.TotalMilliseconds;
            socket.Connect(host, listener.Port);
            socket.Send("srvr"u8);
            var answer = new byte[VersionLineBytes];
            var version = Encoding.ASCII.GetString(answer, 0, socket.Receive(answer)).Split('\n')[0];
            return version.StartsWith("Zookeeper version:", StringComparison.Ordinal)
                && !version.Contains("quorate", StringComparison.Ordinal);
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
