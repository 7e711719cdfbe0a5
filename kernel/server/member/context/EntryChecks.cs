using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Checks of entries that other members send or that a journal holds, before anything of them is used.</summary>
internal static class EntryChecks
{
    /// <summary>Returns whether this version can apply all entries of a message.</summary>
    public static bool CanApplyAll(in PeerMessage message)
    {
        if (message.Kind is not (PeerKind.Append or PeerKind.RepairEntries))
            return true;
        var entries = new AppendReader(message.Body);
        while (entries.TryNext(out var entry))
            if (!CanApply(entry.Body))
                return false;
        return true;
    }

    /// <summary>Returns whether this version can apply the body of an entry.</summary>
    public static bool CanApply(ReadOnlySpan<byte> body) =>
        CommandChecks.CanApply(body) && HasMembers(CommandCodec.Read(body).ReconfigDecision);

    /// <summary>Checks the body of an entry in a journal.</summary>
    /// <exception cref="InvalidContentException">This version cannot apply it.</exception>
    public static void Require(ReadOnlySpan<byte> body) =>
        InvalidContentException.ThrowUnless(CanApply(body), "its command is unknown or malformed");

    private static bool HasMembers(ReadOnlySpan<byte> decision) =>
        decision.IsEmpty || ReconfigDecision.Read(decision).Membership is not { IsEmpty: false } membership
        || Membership.TryDecode(membership, out _);
}
