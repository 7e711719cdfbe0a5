namespace Quorate.Kernel.Recipes;

/// <summary>
/// Makes a multi conditional on still holding a lock or leadership. The multi starts with a check of the holder's znode, so it fails
/// without effect once that znode is deleted. A guard never becomes valid again.
/// </summary>
/// <remarks>
/// The service executes a transaction at its position in the log, however long it was delayed and on whichever session it arrived. The next
/// contender acquires the lock only after the znode is deleted, and no other znode ever gets its name. So for locks with one owner at a
/// time, guarded writes are in the order of the owners' tokens, whatever the clocks say and whichever clients were paused.
/// <para>The check accepts any version of the znode: a client that writes data into it does not end the ownership.</para>
/// </remarks>
internal sealed class Guard
{
    private readonly byte[] _path;

    internal Guard(byte[] path) => _path = path;

    /// <summary>
    /// Writes the check of the holder's znode as the first operation of a multi. The caller then appends the guarded operations.
    /// </summary>
    public void Begin(JuteWriter writer)
    {
        RequestRecord.Operation(writer, OpCode.Check);
        RequestRecord.Versioned(writer, _path, version: -1);
    }
}
