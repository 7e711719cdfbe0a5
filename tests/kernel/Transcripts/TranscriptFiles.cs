namespace Quorate.Tests.Transcripts;

/// <summary>
/// Locates the recorded transcripts in the build output. <c>vectors</c> was recorded from ZooKeeper 3.9.5, and <c>vectors38</c> from the
/// Linux distribution's ZooKeeper 3.8.0 package.
/// </summary>
internal static class TranscriptFiles
{
    /// <summary>
    /// Transcripts for which Quorate replies differently on purpose (kernel/docs/semantics.md#differences-from-zookeeper).
    /// </summary>
    private static readonly string[] NotCopied =
        ["acl_invalid", "conn_reattach_wrong_password_kicks_open_connection", "setwatches_catch_up_not_filtered"];

    /// <summary>The names of all transcripts recorded from ZooKeeper 3.9.5.</summary>
    public static TheoryData<string> Recorded => [.. Names("vectors")];

    /// <summary>The transcripts that Quorate must reproduce.</summary>
    public static TheoryData<string> Expected => [.. Names("vectors").Except(NotCopied)];

    /// <summary>
    /// The names of the transcripts recorded from the Linux distribution's ZooKeeper 3.8.0, which that server must reproduce.
    /// </summary>
    public static TheoryData<string> Packaged => [.. Names("vectors38")];

    /// <summary>Loads a transcript recorded from ZooKeeper 3.9.5.</summary>
    public static Transcript Load(string name) => Transcript.Load(PathOf("vectors", name));

    /// <summary>Loads a transcript recorded from ZooKeeper 3.8.0.</summary>
    public static Transcript LoadPackaged(string name) => Transcript.Load(PathOf("vectors38", name));

    private static IEnumerable<string> Names(string folder) =>
        from file in Directory.EnumerateFiles(Folder(folder), "*.jsonl")
        let name = Path.GetFileNameWithoutExtension(file)
        orderby name
        select name;

    private static string PathOf(string folder, string name) => Path.Combine(Folder(folder), name + ".jsonl");

    private static string Folder(string name) => Path.Combine(AppContext.BaseDirectory, "Transcripts", name);
}
