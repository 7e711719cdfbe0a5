namespace Quorate.Kernel;

/// <summary>The compression of a snapshot file, from its suffix.</summary>
internal enum SnapshotCompression
{
    /// <summary>Not compressed.</summary>
    None,
    /// <summary>gzip. The caller must decompress the file before passing its bytes.</summary>
    Gzip,
    /// <summary>Snappy, which is not supported.</summary>
    Snappy,
}
