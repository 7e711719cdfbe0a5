namespace Quorate.Kernel.Importing;

/// <summary>Why a ZooKeeper data directory cannot be imported, with the location of the problem and a remedy.</summary>
/// <param name="File">The name of the file; empty if the error concerns the whole directory.</param>
/// <param name="Offset">The position in the file in bytes; null if there is no single position.</param>
/// <param name="What">The error.</param>
/// <param name="Remedy">What the operator can do.</param>
internal sealed record ImportError(string File, long? Offset, string What, string Remedy)
{
    /// <summary>The advice for corrupt files.</summary>
    public const string AnotherCopy = "Restore the file from a backup, or import another member's data directory.";

    /// <summary>The advice for a file that is named like a ZooKeeper file but has a different format.</summary>
    public const string Foreign = "If the file does not belong to ZooKeeper, remove it from the directory. " + AnotherCopy;

    /// <inheritdoc/>
    public override string ToString()
    {
        var place = Offset is { } offset ? string.Create(CultureInfo.InvariantCulture, $", byte {offset}") : "";
        var where = File.Length > 0 ? $"{File}{place}: " : "";
        return $"{where}{What}. {Remedy}";
    }
}
