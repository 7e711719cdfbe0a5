namespace Quorate.Tests.Support;

/// <summary>The files of a running server's journal.</summary>
internal static class JournalFiles
{
    /// <summary>
    /// Waits until a new server needs no further file. It may create its first segment after it has begun to listen, and stops if a test
    /// has taken its folder away by then.
    /// </summary>
    public static async Task Created(string folder)
    {
        while (!Directory.Exists(folder) || !Directory.EnumerateFiles(folder, "journal-*").Any())
            await Task.Delay(10, TestContext.Current.CancellationToken);
    }
}
