using Quorate.Kernel.Primitives;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Fuzz;

/// <summary>
/// Fuzzes restoring a backup and serving from it. This also covers the snapshot reader that a server uses when it restarts or receives a
/// snapshot.
/// </summary>
/// <remarks>
/// The first input record is the payload of the backup header, the second is the payload of the snapshot's header chunk, and the rest are
/// snapshot records. The target adds valid checksums, sizes and a digest, so the file looks like the output of a buggy writer.
/// </remarks>
internal sealed class Backups : FuzzTarget
{
    private const ulong Magic = 0x5055_4B42_524F_5551;

    public override string Name => "backup";

    public override IEnumerable<byte[]> Seeds() => Conversations.All.Select(static requests =>
    {
        var disk = new MemoryDisk();
        using var ensemble = SmallServers.Start(disk);
        var member = ensemble.Members[0];
        SmallServers.Connect(member, requests);
        member.Ask(OperatorRequest.Backup);
        ensemble.Advance(TimeSpan.FromMilliseconds(50));
        var backup = member.Server.Backup;
        SealedBlock.Read([.. backup.HeaderBytes], Magic, out var header);
        return Records.Join([header.ToArray(), .. RecordsOf(disk.Read(new(DiskFileKind.Snapshot, backup.Snapshot)))]);
    });

    protected override string? Read(byte[] input)
    {
        if (Records.Split(input) is not [var headerPayload, var position, .. var records] || HeaderOf(headerPayload) is not { } header)
            return "The input has no header.";
        var reader = new BackupReader();
        for (var rest = FileOf(header, position, records).AsSpan(); reader.Wanted > 0;)
        {
            var length = Math.Min(reader.Wanted, rest.Length);
            reader.Give(rest[..length]);
            rest = rest[length..];
        }
        if (reader.Refusal is not null)
            return reader.Refusal;
        var restore = new FolderRestore(reader, seed: 7, SmallServers.WallTime, keepsSessions: input.Length % 2 == 0);
        if (restore.Refusal is null)
            SmallServers.ExerciseNewFolder(restore.Begin, restore.Completed);
        return restore.Refusal;
    }

    /// <summary>Returns the payload of a snapshot's header chunk, and then its records.</summary>
    private static IEnumerable<byte[]> RecordsOf(byte[] snapshot)
    {
        while (SnapshotChunk.Read(snapshot, out var chunk) == BlockCondition.Valid && chunk.Kind != SnapshotChunkKind.Trailer)
        {
            var payload = snapshot[SnapshotChunk.HeaderBytes..][..chunk.PayloadBytes];
            snapshot = snapshot[(SnapshotChunk.HeaderBytes + chunk.PayloadBytes)..];
            if (chunk.Kind == SnapshotChunkKind.Header)
                yield return payload;
            while (chunk.Kind == SnapshotChunkKind.Content && payload.Length > 0)
            {
                var end = sizeof(int) + BitConverter.ToInt32(payload);
                yield return payload[sizeof(int)..end];
                payload = payload[end..];
            }
        }
    }

    private static BackupHeader? HeaderOf(byte[] payload)
    {
        var block = new byte[BackupHeader.Bytes];
        if (!payload.AsSpan().TryCopyTo(SealedBlock.Payload(block)))
            return null;
        SealedBlock.Seal(block, Magic, payload.Length);
        BackupHeader.Read(block, FormatVersion.Newest, out var header);
        return header;
    }

    private static byte[] FileOf(BackupHeader header, byte[] position, List<byte[]> records)
    {
        var digest = DigestOf(records);
        var trailer = new byte[SnapshotFraming.TrailerLength];
        SnapshotFraming.WriteTrailer(trailer, digest);
        byte[] content = [.. records.SelectMany(static record => BitConverter.GetBytes(record.Length).Concat(record))];
        byte[] snapshot =
        [
            .. Chunk(SnapshotChunkKind.Header, 0, position),
            .. Chunk(SnapshotChunkKind.Content, 1, content),
            .. Chunk(SnapshotChunkKind.Trailer, 2, trailer),
        ];
        return [.. (header with { Digest = digest, SnapshotBytes = snapshot.Length }).Write(), .. snapshot];

        byte[] Chunk(SnapshotChunkKind kind, uint number, byte[] payload)
        {
            var chunk = new byte[SnapshotChunk.HeaderBytes];
            new SnapshotChunk(kind, header.Snapshot.Number, number, payload.Length, Crc32C.Of(payload)).Write(chunk);
            return [.. chunk, .. payload];
        }
    }

    private static Digest DigestOf(List<byte[]> records)
    {
        var machine = new Machine(hashKey: 1);
        try
        {
            records.ForEach(record => machine.Load(record));
            machine.FinishLoad();
        }
        catch (InvalidContentException)
        {
            // BackupReader will reject the same record, so the digest does not matter.
        }
        return machine.Digest;
    }
}
