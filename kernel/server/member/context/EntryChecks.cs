using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Validates entries from other members or from the journal before they are used.</summary>
internal static class EntryChecks
{
    /// <summary>Returns whether this release can apply every log entry in the given message.</summary>
    public static bool CanApplyAll(in PeerMessage message)
    {
        if (message.Kind is not (PeerKind.Append or PeerKind.RepairEntries))
            return true;
        var entries = new AppendReader(message.Body);
        while (entries.TryNext(out var entry))
            if (!CanApply(entry.Body) || !IsInPlace(entry.Index, entry.Term, entry.Body))
                return false;
        return true;
    }

    /// <summary>Returns whether the given entry body is a well-formed command that this release can apply.</summary>
    public static bool CanApply(ReadOnlySpan<byte> body) =>
        CommandChecks.CanApply(body) && HasMembers(CommandCodec.Read(body).ReconfigDecision);

    /// <summary>Validates an entry read from the journal, including that its term is at least <paramref name="previousTerm"/>.</summary>
    /// <exception cref="InvalidContentException">This release cannot apply the entry.</exception>
    public static void Require(in JournalEntry entry, ReadOnlySpan<byte> body, Term previousTerm)
    {
        InvalidContentException.ThrowUnless(CanApply(body), "its command is unknown or malformed");
        InvalidContentException.ThrowUnless(IsInPlace(entry.Index, entry.Term, body), "its ZooKeeper transaction is out of place");
        InvalidContentException.ThrowUnless(entry.Term >= previousTerm, "its term is older than the previous entry's");
    }

    /// <summary>
    /// Returns false for an imported ZooKeeper transaction whose zxid does not match its log position. Applying it could move the zxid
    /// backward.
    /// </summary>
    private static bool IsInPlace(LogIndex index, Term term, ReadOnlySpan<byte> body)
    {
        var command = CommandCodec.Read(body);
        if (command.Kind != CommandKind.Imported)
            return true;
        var position = Chain.PositionOf(TxnHeader.Of(command.Body).Zxid);
        return position.Index == index && position.Term == term;
    }

    private static bool HasMembers(ReadOnlySpan<byte> decision) =>
        decision.IsEmpty || ReconfigDecision.Read(decision).Membership is not { IsEmpty: false } membership
        || Membership.TryDecode(membership, out _);
}
