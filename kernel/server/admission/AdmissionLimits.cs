namespace Quorate.Kernel.Admission;

/// <summary>The limits of an <see cref="AdmissionGate"/>.</summary>
/// <param name="TlsWorkers">The number of concurrent TLS handshake steps. Plain connections share one additional worker.</param>
/// <param name="Handshakes">The maximum number of TLS handshakes in progress.</param>
/// <param name="Timeout">The total time that a handshake may wait for its client. Time spent queued does not count.</param>
/// <param name="TimeoutWhenFull">How long a connection within its address's fair share is safe from eviction when a limit is
/// reached.</param>
/// <param name="WaitMax">The queueing time after which the client is assumed to be gone, even if its connection is still open.</param>
internal sealed record AdmissionLimits(int TlsWorkers, int Handshakes, TimeSpan Timeout, TimeSpan TimeoutWhenFull, TimeSpan WaitMax)
{
    /// <summary>
    /// Returns the limits for the client ports. The maximum queueing time is based on the maximum session timeout, because no client waits
    /// longer than that to connect.
    /// </summary>
    public static AdmissionLimits ForClients(Settings settings, Limits limits, int workers) => new(
        workers, limits.TlsHandshakes, settings.HandshakeTimeout, TimeoutWhenFull: TimeSpan.FromSeconds(2),
        WaitMax: settings.MaxSessionTimeout + settings.HandshakeTimeout);
}
