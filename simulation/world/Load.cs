namespace Quorate.Simulation;

/// <summary>
/// The total load on all members. The counts are deterministic, and do not depend on the machine that runs the simulation.
/// </summary>
/// <param name="Messages">The number of frames between members, plus the number of writes on client connections in both directions.</param>
/// <param name="Bytes">The bytes of these messages.</param>
/// <param name="Flushes">Requests to flush a file.</param>
/// <param name="Work">The bytes that the servers have touched (kernel/docs/design/limits.md#work).</param>
internal record struct Load(long Messages, long Bytes, long Flushes, long Work)
{
    public static Load operator -(Load a, Load b) =>
        new(a.Messages - b.Messages, a.Bytes - b.Bytes, a.Flushes - b.Flushes, a.Work - b.Work);

    public void Sent(int bytes) => (Messages, Bytes) = (Messages + 1, Bytes + bytes);

    /// <inheritdoc/>
    public override readonly string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Messages} messages, {Bytes} bytes, {Flushes} flushes, {Work} work");
}
