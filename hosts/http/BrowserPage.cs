namespace Quorate.Hosts.Http;

/// <summary>Serves the web console's static files, which are embedded resources of this assembly.</summary>
internal static class BrowserPage
{
    private static readonly string[] Names = typeof(BrowserPage).Assembly.GetManifestResourceNames();

    /// <summary>Returns the static file for the given URL path, or null if there is none.</summary>
    public static Page? Find(string path) => path switch
    {
        "/" => Read("index.html"),
        ['/', .. var name] when Names.Contains(name) => Read(name),
        _ => null,
    };

    private static Page Read(string name) => Page.OfFile(name, typeof(BrowserPage).Assembly.GetManifestResourceStream(name)!);
}
