namespace Quorate.Simulation.Resources;

/// <summary>
/// The payload that a lock holder writes in a transaction guarded by its lock. It identifies the holder, so that the checkers can tell who
/// made the write.
/// </summary>
/// <param name="Token">The fencing token of the lock.</param>
/// <param name="Znode">The znode of the holder in the queue.</param>
internal readonly record struct GuardedWrite(Zxid Token, string Znode)
{
    /// <summary>The data to write to the znode.</summary>
    public byte[] Data => Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Token.Value:x} {Znode}"));

    /// <summary>Parses the data of a znode. Returns null if it is not a guarded write.</summary>
    public static GuardedWrite? Read(byte[]? data) =>
        data is not null && Encoding.UTF8.GetString(data).Split(' ') is [var token, var znode]
            && long.TryParse(token, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var value)
            ? new(new(value), znode)
            : null;
}
