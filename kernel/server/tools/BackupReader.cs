using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>
/// Reads and verifies a backup file. The loaded state may be used only after all checksums and a consistency check of the tree have passed.
/// </summary>
/// <remarks>
/// This class does no I/O. The caller reads <see cref="Wanted"/> bytes and passes them to <see cref="Give"/>, where fewer bytes mean the
/// end of the file. Lengths are verified by a checksum before memory is allocated for them.
/// </remarks>
internal sealed class BackupReader(uint newestFormat = FormatVersion.Newest)
{
    private enum Part : byte
    {
        Header,
        ChunkHeader,
        Payload,
        End,
    }

    /// <summary>The length of the header in front of the snapshot, in bytes.</summary>
    public const int HeaderBytes = BackupHeader.Bytes;

    private const string AnotherCopy = "Use another copy of this backup, or an older backup.";

    private readonly LoadingMachine _state = new(hashKey: 0x1D5BEC7);
    private Part _part = Part.Header;
    private BackupHeader? _header;
    private SnapshotChecks? _checks;
    private SnapshotChunk _chunk;
    private long _offset;   // the file offset of the next byte to read

    /// <summary>The number of bytes needed next; 0 when no more are needed.</summary>
    public int Wanted { get; private set; } = BackupHeader.Bytes;

    /// <summary>Why the file cannot be restored: position, error and remedy. Null while no error has been found.</summary>
    public string? Refusal { get; private set; }

    /// <summary>What the backup holds; null until the whole file has been verified.</summary>
    public BackupSummary? Summary { get; private set; }

    internal Machine Machine => _state.Machine;

    internal uint Format => _header!.Format;

    /// <summary>The longest timeout of a session that was opened after the backup.</summary>
    internal TimeSpan MaxSessionTimeout => _header!.MaxSessionTimeout ?? Cutover.AssumedSessionTimeout;

    /// <summary>Processes the next <c>Wanted</c> bytes of the backup file. Passing fewer signals the end of the file.</summary>
    public void Give(ReadOnlySpan<byte> bytes)
    {
        Invariant.Holds(Wanted > 0 && bytes.Length <= Wanted);
        if (_part == Part.Header)
            TakeHeader(bytes);
        else if (_part == Part.End && bytes.IsEmpty)
            Conclude();
        else if (_part == Part.End)
            Refuse("there is trailing data after the end of the backup");
        else if (bytes.Length < Wanted)
            Refuse($"chunk {_checks!.Next} is incomplete: the file ends inside it");
        else if (_part == Part.ChunkHeader)
            TakeChunkHeader(bytes);
        else
            TakePayload(bytes);
    }

    private void TakeHeader(ReadOnlySpan<byte> bytes)
    {
        switch (BackupHeader.Read(bytes, newestFormat, out _header))
        {
            case BlockCondition.Valid:
                _checks = new(_header!.Snapshot.Number, _state);
                Want(Part.ChunkHeader, SnapshotChunk.HeaderBytes, bytes.Length);
                break;
            case BlockCondition.Newer:
                RefuseNewer(SealedBlock.VersionOf(bytes));
                break;
            default:
                SetRefusal(
                    "the file is not a backup, or is truncated or corrupt. If compressed, decompress it. Otherwise use another backup.");
                break;
        }
    }

    private void TakeChunkHeader(ReadOnlySpan<byte> bytes)
    {
        switch (SnapshotChunk.Read(bytes, out _chunk))
        {
            case BlockCondition.Valid when !_checks!.IsNext(_chunk):
                Refuse($"chunk {_checks.Next} {SnapshotChecks.Unexpected}");
                break;
            case BlockCondition.Valid:
                Want(Part.Payload, _chunk.PayloadBytes, bytes.Length);
                if (Wanted == 0)
                    TakePayload([]);
                break;
            case BlockCondition.Newer:
                RefuseNewer(SnapshotChunk.VersionOf(bytes));
                break;
            default:
                Refuse($"chunk {_checks!.Next} is corrupt: its header is invalid");
                break;
        }
    }

    private void TakePayload(ReadOnlySpan<byte> bytes)
    {
        if (_checks!.Take(_chunk, bytes) is { } problem)
            Refuse($"chunk {_checks.Next} {problem}");
        else if (_chunk.Kind == SnapshotChunkKind.Trailer)
            Want(Part.End, 1, bytes.Length);
        else
            Want(Part.ChunkHeader, SnapshotChunk.HeaderBytes, bytes.Length);
    }

    private void Conclude()
    {
        var header = _header!;
        Wanted = 0;
        var matchesHeader = _checks!.Position == header.Snapshot.Position
            && Machine.Digest == header.Digest
            && _offset == BackupHeader.Bytes + header.SnapshotBytes;
        DeleteImportedOrphans();
        if (!matchesHeader)
            Refuse("the snapshot differs from the one in the header");
        else if (StateAudit.FlawOf(Machine, Machine.Zxid) is { } flaw)
            Refuse($"the file is intact, but its tree is inconsistent ({flaw})");
        else
            Summary = new(
                header.Ensemble, Membership.TryDecode(header.Membership, out var members) ? members.ToString() : "?", header.Member,
                header.Taken, header.IsConfirmed, header.LacksAcknowledged, header.Term, Machine.AppliedIndex, Machine.AppliedTerm,
                Machine.Zxid, Machine.Digest, Machine.Tree.Count, Machine.Tree.EphemeralCount, Machine.Sessions.Count, _offset,
                header.IsEarlier);
    }

    /// <summary>
    /// Deletes orphaned ephemerals from old backups. Up to format version 7, an import mistook an ephemeral for a TTL znode if its session
    /// id began with 0xff, so the znode could outlive its session.
    /// </summary>
    private void DeleteImportedOrphans()
    {
        var tree = Machine.Tree;
        foreach (var owner in new List<SessionId>(tree.EphemeralOwners()))
        {
            if (owner.Value >>> 56 != 0xff || Machine.Sessions.Find(owner) != Sessions.None)
                continue;
            while (tree.EphemeralCountOf(owner) > 0)
                tree.Delete(tree.FirstEphemeral(owner), Zxid.Zero);
        }
    }

    private void Want(Part part, int bytes, int taken)
    {
        _offset += taken;
        _part = part;
        Wanted = bytes;
    }

    private void RefuseNewer(uint version) =>
        SetRefusal($"the backup has format version {version}, but this binary reads up to {newestFormat}. Use a newer version.");

    private void Refuse(string what) => SetRefusal($"{what}. {AnotherCopy}");

    private void SetRefusal(string what)
    {
        Refusal = string.Create(CultureInfo.InvariantCulture, $"offset {_offset}: {what}");
        Wanted = 0;
    }
}
