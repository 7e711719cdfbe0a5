using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>An immutable image of a data directory. A change returns a new image that shares the unchanged files.</summary>
internal sealed class DiskImage(FileImage[] files)
{
    public IReadOnlyList<FileImage> Files => files;

    public bool IsFlushed => Array.TrueForAll(files, static file => file.IsFlushed);

    public ulong Hash => files.Aggregate(0UL, static (sum, file) => sum + file.Hash);

    /// <summary>Adds or replaces a file, or deletes it if <paramref name="file"/> is null.</summary>
    public DiskImage With(DiskFile name, FileImage? file)
    {
        var at = IndexOf(name);
        ReadOnlySpan<FileImage> replacement = file is null ? [] : [file];
        return at < 0 ? new([.. files, .. replacement]) : new([.. files.AsSpan(0, at), .. replacement, .. files.AsSpan(at + 1)]);
    }

    /// <summary>Returns the image that results from performing the given disk request.</summary>
    public DiskImage Perform(in Effect request, byte[] bytes)
    {
        var name = request.Place.File;
        var at = IndexOf(name);
        var file = at < 0 ? FileImage.Flushed(name, []) : files[at];
        return request.Kind switch
        {
            EffectKind.DiskWrite => With(name, file.Write((int)request.Place.Offset, bytes)),
            EffectKind.DiskFlush when !file.IsFlushed => With(name, FileImage.Flushed(name, file.Bytes)),
            EffectKind.DiskDrop => With(name, null),
            // Recovery never reads the backup copies made before a repair, only their names. Leaving them empty makes more disk states
            // equal, which shrinks the search.
            EffectKind.DiskSetAside => With(name.ToSetAside(), FileImage.Flushed(name.ToSetAside(), [])),
            _ => this,
        };
    }

    /// <summary>Returns the data that the given read or list request yields. Other requests yield nothing.</summary>
    public ReadOnlySpan<byte> Read(in Effect request) => request.Kind switch
    {
        EffectKind.DiskRead => SealedBlock.At(files[IndexOf(request.Place.File)].Bytes, (int)request.Place.Offset, request.Place.Length),
        EffectKind.DiskList => CrashingDisk.Listing(Array.ConvertAll(files, static file => (file.Name, file.Bytes.Length))),
        _ => [],
    };

    /// <summary>Returns every disk state that a power failure can leave: all combinations of each file's possible outcomes.</summary>
    public IEnumerable<(DiskImage Disk, string Loss)> AfterPowerFailure()
    {
        if (Array.Find(files, static file => !file.IsFlushed) is not { } unflushed)
            return [(this, "")];
        return from torn in unflushed.AfterPowerFailure()
               from rest in With(unflushed.Name, torn.File).AfterPowerFailure()
               select (rest.Disk, torn.Loss + rest.Loss);
    }

    private int IndexOf(DiskFile name)
    {
        for (var i = 0; i < files.Length; i++)
            if (files[i].Name == name)
                return i;
        return -1;
    }
}
