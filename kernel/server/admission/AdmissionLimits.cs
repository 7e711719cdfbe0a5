namespace Quorate.Kernel.Admission;

/// <summary>The limits of an <see cref="AdmissionGate"/>.</summary>
/// <param name="TlsWorkers">The number of steps at a time for connections that need a slot. All others share one further worker.</param>
/// <param name="Handshakes">The number of TLS handshakes that have begun and not ended.</param>
/// <param name="Timeout">How long a client may keep its handshake waiting, in all. Waits for a turn do not count.</param>
/// <param name="TimeoutWhenFull">How long a connection may keep its fair share of room or slots while another needs it.</param>
/// <param name="WaitMax">The wait for a turn after which the client is taken to be gone, although no end has arrived.</param>
internal sealed record AdmissionLimits(int TlsWorkers, int Handshakes, TimeSpan Timeout, TimeSpan TimeoutWhenFull, TimeSpan WaitMax)
{
    /// <summary>Returns the limits of the ports for clients. No client waits for longer than its session timeout.</summary>
    public static AdmissionLimits ForClients(Settings settings, Limits limits, int workers) => new(
        workers, limits.TlsHandshakes, settings.HandshakeTimeout, TimeoutWhenFull: TimeSpan.FromSeconds(2),
        WaitMax: settings.MaxSessionTimeout + settings.HandshakeTimeout);
}
