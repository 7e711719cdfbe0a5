using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>Checks of entries that other members send, before anything of a frame is used.</summary>
internal static class EntryChecks
{
    /// <summary>Returns whether this version can apply all entries of a message.</summary>
    public static bool CanApplyAll(in PeerMessage message)
    {
        if (message.Kind is not (PeerKind.Append or PeerKind.RepairEntries))
            return true;
        var entries = new AppendReader(message.Body);
        while (entries.TryNext(out var entry))
            if (!CommandChecks.CanApply(entry.Body) || !HasMembers(CommandCodec.Read(entry.Body).ReconfigDecision))
                return false;
        return true;
    }

    private static bool HasMembers(ReadOnlySpan<byte> decision) =>
        decision.IsEmpty || ReconfigDecision.Read(decision).Membership is not { IsEmpty: false } membership
        || Membership.TryDecode(membership, out _);
}
