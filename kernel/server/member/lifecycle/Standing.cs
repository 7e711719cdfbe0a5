namespace Quorate.Kernel.Members;

/// <summary>A server's membership status, according to the applied entries (docs/design/membership.md#non-members).</summary>
internal enum Standing : byte
{
    /// <summary>A voter or an observer. Also the initial value, while the server does not know its cluster yet.</summary>
    Member,
    /// <summary>A server that waits to be added, and whose settings let it serve clients like an observer until then.</summary>
    Joiner,
    /// <summary>
    /// A server that must not serve clients, for example because it was removed or its id is registered with another disk.
    /// </summary>
    Excluded,
}
