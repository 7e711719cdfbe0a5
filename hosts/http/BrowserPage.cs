using Microsoft.AspNetCore.Http;

namespace Quorate.Hosts.Http;

/// <summary>The files of the page for browsers. They are part of the program.</summary>
internal static class BrowserPage
{
    /// <summary>Returns the file with a path; null if there is none.</summary>
    public static Page? Find(string path) => path switch
    {
        "/" => Read("index.html", "text/html"),
        "/page.css" => Read("page.css", "text/css"),
        "/page.js" => Read("page.js", "text/javascript"),
        _ => null,
    };

    private static Page Read(string name, string type)
    {
        using var file = typeof(BrowserPage).Assembly.GetManifestResourceStream(name)!;
        var bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        return new(StatusCodes.Status200OK, $"{type}; charset=utf-8", bytes);
    }
}
