namespace Quorate.Tests.Support;

/// <summary>The files of a running server's journal.</summary>
internal static class JournalFiles
{
    /// <summary>
    /// Waits until a new server has created its first journal segment. That can happen after it starts listening, and the server
    /// stops if a test has removed its data directory by then.
    /// </summary>
    public static async Task Created(string folder)
    {
        while (!Directory.Exists(folder) || !Directory.EnumerateFiles(folder, "journal-*").Any())
            await Task.Delay(10, TestContext.Current.CancellationToken);
    }
}
