using System.CommandLine.Completions;

namespace Quorate.Cli.Shell;

/// <summary>Provides tab completion of znode paths, both for bash, zsh and fish and for the interactive quorate shell.</summary>
internal static class ZnodeCompletion
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Returns the znode paths that start with the word at the cursor. Returns none if no server answers within the timeout.
    /// </summary>
    public static IEnumerable<CompletionItem> Complete(SessionOptions session, CompletionContext context)
    {
        try
        {
            return Task.Run(() => Find(session, context)).GetAwaiter().GetResult();
        }
        catch (Exception e) when (e is QuorateException or ArgumentException or OperationCanceledException)
        {
            return [];
        }
    }

    private static async Task<CompletionItem[]> Find(SessionOptions session, CompletionContext context)
    {
        using var late = new CancellationTokenSource(Timeout);
        var word = context.WordToComplete is ['/', ..] path ? path : "/";
        var folder = word[..(word.LastIndexOf('/') + 1)];
        await using var opened = SessionOptions.Shared is null ? await session.ConnectAsync(context.ParseResult, late.Token) : null;
        var children = await (opened ?? SessionOptions.Shared!).GetChildrenAsync(folder.Length == 1 ? folder : folder[..^1], late.Token);
        // Skip names with control characters, because shells read one completion per line and print it to the terminal.
        return [.. children.Names.Select(name => folder + name)
            .Where(name => name.StartsWith(word, StringComparison.Ordinal) && PrintableText.Escape(name) == name)
            .Select(static name => new CompletionItem(name))];
    }
}
