namespace Quorate.Kernel.Recipes;

/// <summary>
/// Decides whether a lock or leadership is still held, by comparing the time with the session's fence: the earliest instant at which the
/// session could have expired.
/// </summary>
/// <remarks>
/// A lost connection does not end ownership. Before the fence, no server can have expired the session, so no other contender can have
/// acquired the lock, and an owner that reconnects in time keeps it. At the fence, the owner gives up the lock without waiting for a
/// SessionExpired notification, which would come too late after a network partition or a pause (incidents S-51, S-60). The proof is in
/// docs/design.md#the-fence.
/// </remarks>
internal static class Fence
{
    public static bool IsReached(Instant now, Instant fenceAt) => now >= fenceAt;
}
