namespace Quorate.Hosts.Embedded;

/// <summary>The status rules that describe problems with a server's ports, certificates and audit log.</summary>
internal static class HostRules
{
    /// <summary>
    /// The two arguments of quorate status --changing that are not configuration keys. "zoo.cfg" is for switching to different credential
    /// files, and "certificates" is for renewing certificates.
    /// </summary>
    public const string ConfigFile = "zoo.cfg", Certificates = "certificates";

    public static Problem Describe(PortFault fault)
    {
        var (kind, port, address) = fault;
        if (kind is PortFaultKind.AddressLost)
            return ProblemKinds.AddressLost.With(
                $"{port} is unreachable: this machine no longer has the address {address}.",
                "Restore the address. If the host is a name, point it at a current address. "
                + "Otherwise configure another host and restart the server.");
        if (kind is PortFaultKind.NameMoved)
            return ProblemKinds.AddressLost.With(
                $"The name in {port} no longer resolves to {address}, or resolves to loopback first. After a restart with that name, "
                + "the port would be unreachable.",
                "Correct DNS or /etc/hosts. Alternatively, configure another host for the port and restart the server; "
                + "this problem is reported until you do.");

        var listenOnAll = port?.Key is ListenAddress.PeerKey ? "set quorumListenOnAllIPs=true" : "set its host to 0.0.0.0";
        return ProblemKinds.LoopbackName.With(
            $"Other machines cannot connect to {port}, because that name last resolved to {address} on this host.",
            $"If this persists, correct /etc/hosts, or {listenOnAll} in this server's configuration and restart it.");
    }

    public static Problem? CheckShortage(ConnectionShortage shortage)
    {
        if (shortage is ConnectionShortage.None)
            return null;
        var limit = shortage is ConnectionShortage.Descriptors ? "its open file limit (ulimit -n, LimitNOFILE)" : "maxCnxns";
        return ProblemKinds.ClientsRejected.With(
            $"The server is rejecting new clients: it has reached {limit}.",
            "Raise that limit, or move clients to other members. Between restarts, run: quorate status --changing maxCnxns")
            .WhileChanging("maxCnxns");
    }

    /// <summary>
    /// Returns a problem if new connections wait more than a second to be admitted. The message omits the measured delay, so that the
    /// health report does not change with every measurement.
    /// </summary>
    public static Problem? CheckQueueDelay(TimeSpan delay) => delay <= TimeSpan.FromSeconds(1) ? null : ProblemKinds.ClientsWait.With(
        "New connections are waiting more than a second to be admitted.",
        "Do not restart anything while the server catches up. If this persists, give the members more CPU, "
        + "or find the clients that keep connecting.");

    public static Problem Describe(FileWarning warning)
    {
        var (fault, what, remedy) = warning;
        return fault switch
        {
            FileFault.ReadHangs => ProblemKinds.FileReadHangs.With(what, remedy),
            FileFault.Superseded => ProblemKinds.FileSuperseded.With(what, remedy).WhileChanging(ConfigFile),
            FileFault.ExpiresSoon => ProblemKinds.CertificateExpires.With(what, remedy).WhileChanging(Certificates),
            FileFault.ExpiresNow => ProblemKinds.CertificateExpires.With(what, remedy),
            FileFault.Unfit => ProblemKinds.CertificateRejected.With(what, remedy),
            FileFault.AwaitsRestart => ProblemKinds.FileNotInUse.With(what, remedy).WhileChanging(TlsCertificates.KeyStoreKey),
            _ => ProblemKinds.FileNotInUse.With(what, remedy),
        };
    }

    public static Problem PortUnavailable(string refusal) => ProblemKinds.PortUnavailable.With(refusal);

    public static Problem AuditStalled() => ProblemKinds.AuditLogStalled.With(
        "The audit log cannot be written, so lines are being queued or dropped.",
        "Check the device or process that receives the server's standard error. Restarting before you fix it loses the queued lines.");

    public static Problem AuditDropped(long lines) => ProblemKinds.AuditLinesDropped.With(
        $"The log has dropped {lines} lines since this server started, so the audit log may have gaps.", "Search it for: Dropped");

    public static Problem ReportTooLong() =>
        ProblemKinds.ReportMissing.With("Its status report is too large to send.", "Run quorate status on its machine.");
}
