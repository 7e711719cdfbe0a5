namespace Quorate.Hosts.Http;

/// <summary>The files of the web console. They are part of the program.</summary>
internal static class BrowserPage
{
    private static readonly string[] Names = typeof(BrowserPage).Assembly.GetManifestResourceNames();

    /// <summary>Returns the file with a path; null if there is none.</summary>
    public static Page? Find(string path) => path switch
    {
        "/" => Read("index.html"),
        ['/', .. var name] when Names.Contains(name) => Read(name),
        _ => null,
    };

    private static Page Read(string name) => Page.OfFile(name, typeof(BrowserPage).Assembly.GetManifestResourceStream(name)!);
}
