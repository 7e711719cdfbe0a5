namespace Quorate.Hosts.Embedded;

/// <summary>The rules for the ports, the certificates and the log of a server.</summary>
internal static class HostRules
{
    /// <summary>The words for --changing that are no keys: other files in the configuration, and the renewal of certificates.</summary>
    public const string ConfigFile = "zoo.cfg", Certificates = "certificates";

    public static Problem Describe(PortFault fault)
    {
        var (kind, port, address) = fault;
        if (kind is PortFaultKind.AddressLost)
            return ProblemKinds.AddressLost.With(
                $"No connection reaches {port}: this machine no longer has the address {address}.",
                "Restore it. If the host is a name, let it lead to a present address. "
                + "Otherwise configure another host, and restart the server.");
        if (kind is PortFaultKind.NameMoved)
            return ProblemKinds.AddressLost.With(
                $"The name in {port} no longer leads to {address}, or leads to loopback first. "
                + "A restart with that name would lose the port.",
                "Correct DNS or /etc/hosts. Or configure another host for the port, and restart the server: "
                + "this problem stays until then.");

        var listenOnAll = port?.Key is ListenAddress.PeerKey ? "set quorumListenOnAllIPs=true" : "make 0.0.0.0 its host";
        return ProblemKinds.LoopbackName.With(
            $"Other machines cannot connect to {port}, because that name was {address} on this one at the last lookup.",
            $"If that lasts, correct /etc/hosts, or {listenOnAll} in the configuration of this server and restart it.");
    }

    public static Problem? CheckShortage(ConnectionShortage shortage)
    {
        if (shortage is ConnectionShortage.None)
            return null;
        var limit = shortage is ConnectionShortage.Descriptors ? "its limit of open files (ulimit -n, LimitNOFILE)" : "maxCnxns";
        return ProblemKinds.ClientsRefused.With(
            $"The server refuses new clients: {limit} is reached.",
            "Raise that limit, or move clients to other members. Between the restarts for that: quorate status --changing maxCnxns")
            .WhileChanging("maxCnxns");
    }

    /// <summary>Checks the longest wait at the admission gate. The text has no numbers, so that the report seldom changes.</summary>
    public static Problem? CheckQueueDelay(TimeSpan delay) => delay <= TimeSpan.FromSeconds(1) ? null : ProblemKinds.ClientsWait.With(
        "New connections wait for more than a second until the server admits them.",
        "Restart nothing while it catches up. If that lasts, give the members more CPU, or find the clients that keep connecting.");

    public static Problem Describe(FileWarning warning)
    {
        var (fault, what, remedy) = warning;
        return fault switch
        {
            FileFault.ReadHangs => ProblemKinds.FileReadHangs.With(what, remedy),
            FileFault.Superseded => ProblemKinds.FileSuperseded.With(what, remedy).WhileChanging(ConfigFile),
            FileFault.ExpiresSoon => ProblemKinds.CertificateExpires.With(what, remedy).WhileChanging(Certificates),
            FileFault.ExpiresNow => ProblemKinds.CertificateExpires.With(what, remedy),
            FileFault.Unfit => ProblemKinds.CertificateUnfit.With(what, remedy),
            FileFault.AwaitsRestart => ProblemKinds.FileNotInUse.With(what, remedy).WhileChanging(TlsCertificates.KeyStoreKey),
            _ => ProblemKinds.FileNotInUse.With(what, remedy),
        };
    }

    public static Problem PortUnavailable(string refusal) => ProblemKinds.PortUnavailable.With(refusal);

    public static Problem AuditStalled() => ProblemKinds.AuditLogStalled.With(
        "The audit log cannot be written, so lines wait or are dropped.",
        "Check the device or the program that gets the standard error of the server. A restart before that loses the lines that wait.");

    public static Problem AuditDropped(long lines) => ProblemKinds.AuditLinesDropped.With(
        $"The log has dropped {lines} lines since the start of this server, so the audit log may have gaps.", "Search it for: Dropped");

    public static Problem ReportTooLong() =>
        ProblemKinds.ReportMissing.With("Its report is too long to be sent.", "Run quorate status on its machine.");
}
