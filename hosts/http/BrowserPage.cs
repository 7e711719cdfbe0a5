namespace Quorate.Hosts.Http;

/// <summary>The files of the page for browsers. They are part of the program.</summary>
internal static class BrowserPage
{
    /// <summary>Returns the file with a path; null if there is none.</summary>
    public static Page? Find(string path) => path switch
    {
        "/" => Read("index.html"),
        "/page.css" or "/page.js" => Read(path[1..]),
        _ => null,
    };

    private static Page Read(string name) => Page.OfFile(name, typeof(BrowserPage).Assembly.GetManifestResourceStream(name)!);
}
