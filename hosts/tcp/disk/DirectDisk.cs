namespace Quorate.Hosts.Tcp;

/// <summary>Handles the result of a disk request, and adds any follow-up requests to <paramref name="next"/>.</summary>
internal delegate void DiskCompletion(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects next);

/// <summary>Executes disk requests synchronously on the caller's thread, for tools that work on a directory without a server.</summary>
internal sealed class DirectDisk(IDisk disk)
{
    private readonly Arena _listing = new();

    /// <summary>
    /// Executes the disk requests that <paramref name="begin"/> issues, and then the follow-up requests that <paramref name="completed"/>
    /// issues, until none are left.
    /// </summary>
    public void Run(Action<Effects> begin, DiskCompletion completed)
    {
        var effects = new Effects();
        begin(effects);
        for (var next = new Effects(); effects.Count > 0; (effects, next) = (next, effects))
        {
            for (var i = 0; i < effects.Count; i++)
                Perform(effects[i], effects.Bytes(effects[i]), completed, next);
            effects.Clear();
        }
    }

    private void Perform(in Effect request, ReadOnlySpan<byte> bytes, DiskCompletion completed, Effects next)
    {
        var file = request.Place.File;
        var offset = request.Place.Offset;
        var found = 0;
        var buffer = ArrayPool<byte>.Shared.Rent(request.Kind == EffectKind.DiskRead ? request.Place.Length : 0);
        _listing.Clear();
        var outcome = request.Kind switch
        {
            EffectKind.DiskWrite => disk.Write(file, offset, [bytes.ToArray()]),
            EffectKind.DiskRead => disk.Read(file, offset, buffer.AsSpan(0, request.Place.Length), out found),
            EffectKind.DiskFlush => disk.Flush(file),
            EffectKind.DiskDrop => disk.Drop(file),
            EffectKind.DiskList => disk.List(_listing),
            _ => throw new ArgumentException($"{request.Kind} is not a disk request.", nameof(request)),
        };
        completed(request.Ticket, outcome, request.Kind == EffectKind.DiskList ? _listing.Written : buffer.AsSpan(0, found), next);
        ArrayPool<byte>.Shared.Return(buffer);
    }
}
