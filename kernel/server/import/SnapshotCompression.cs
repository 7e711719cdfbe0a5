namespace Quorate.Kernel;

/// <summary>The compression of a snapshot file, from its suffix. The caller must decompress the file before passing its bytes.</summary>
internal enum SnapshotCompression
{
    /// <summary>Not compressed.</summary>
    None,
    /// <summary>gzip.</summary>
    Gzip,
    /// <summary>Snappy, in the stream format of snappy-java.</summary>
    Snappy,
}
