namespace Quorate.Tests.Support;

/// <summary>A helper for tests that depend on the journal files of a running server.</summary>
internal static class JournalFiles
{
    /// <summary>
    /// Waits until a new server has created its first journal segment. The server may do so after it starts listening, and it stops if the
    /// test has already removed its data directory.
    /// </summary>
    public static async Task Created(string folder)
    {
        while (!Directory.Exists(folder) || !Directory.EnumerateFiles(folder, "journal-*").Any())
            await Task.Delay(10, TestContext.Current.CancellationToken);
    }
}
