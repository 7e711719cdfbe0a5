using PrettyPrompt;
using PrettyPrompt.Completion;
using PrettyPrompt.Consoles;
using PrettyPrompt.Documents;

namespace Quorate.Cli.Shell;

/// <summary>Reads the lines of quorate shell from the terminal. Tab completes a word, or opens the list of completions.</summary>
internal sealed class ShellPrompt(RootCommand root) : PromptCallbacks
{
    /// <summary>The fraction of the window height that is reserved below the prompt for the completion list.</summary>
    public const double ListHeight = 0.3;

    private Prompt? _prompt;
    private bool _isListOpen;

    /// <summary>Reads a line; empty if it was interrupted by Ctrl-C.</summary>
    public async Task<string> Read()
    {
        using var drawing = Terminal.Unescaped();
        _prompt ??= new(callbacks: this, console: new LineConsole(), configuration: new(
            prompt: "quorate> ", minCompletionItemsCount: 1, proportionOfWindowHeightForCompletionPane: ListHeight));
        var line = await _prompt.ReadLineAsync();
        return line.IsSuccess ? line.Text : "";
    }

    /// <summary>Ctrl-D in an empty line ends the shell.</summary>
    protected override IEnumerable<(KeyPressPattern Pattern, KeyPressCallbackAsync Callback)> GetKeyPressCallbacks() =>
        [(new(ConsoleModifiers.Control, ConsoleKey.D), static (text, _, _) =>
            Task.FromResult(text.Length > 0 ? null : new KeyPressCallbackResult(ShellCommand.Quit, null)))];

    protected override Task<KeyPress> TransformKeyPressAsync(
        string text, int caret, KeyPress keyPress, CancellationToken cancellationToken)
    {
        if (_isListOpen || keyPress.ConsoleKeyInfo.Key != ConsoleKey.Tab)
            return Task.FromResult(keyPress);
        // Translate Tab into one of PrettyPrompt's key bindings: Shift-Insert to paste the rest of a unique completion, or else Ctrl-Space
        // to open the completion list.
        var word = text[WordStart(text, caret)..caret];
        return Task.FromResult(Completions(text, caret).FindAll(it => it.StartsWith(word, StringComparison.Ordinal)) is [var only]
            ? new KeyPress(new('\0', ConsoleKey.Insert, shift: true, alt: false, control: false), only[word.Length..])
            : new KeyPress(new('\0', ConsoleKey.Spacebar, shift: false, alt: false, control: true)));
    }

    /// <summary>
    /// Never opens the completion list automatically while typing, so that Enter runs the line instead of accepting a completion. Only Tab
    /// opens the list.
    /// </summary>
    protected override Task<bool> ShouldOpenCompletionWindowAsync(
        string text, int caret, KeyPress keyPress, CancellationToken cancellationToken) => Task.FromResult(false);

    protected override Task CompletionWindowOpenedAsync(string text, int caret, CancellationToken cancellationToken)
    {
        _isListOpen = true;
        return Task.CompletedTask;
    }

    protected override Task CompletionWindowClosedAsync(string text, int caret, CancellationToken cancellationToken)
    {
        _isListOpen = false;
        return Task.CompletedTask;
    }

    protected override Task<TextSpan> GetSpanToReplaceByCompletionAsync(string text, int caret, CancellationToken cancellationToken) =>
        Task.FromResult(TextSpan.FromBounds(WordStart(text, caret), caret));

    protected override Task<IReadOnlyList<CompletionItem>> GetCompletionItemsAsync(
        string text, int caret, TextSpan spanToBeReplaced, CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<CompletionItem>>(Completions(text, caret).ConvertAll(static word => new CompletionItem(word)));

    private static int WordStart(string text, int caret) => text[..caret].LastIndexOf(' ') + 1;

    /// <summary>
    /// Returns the completions at the caret. Omits any that contain whitespace or double quotes, so that a znode name cannot inject
    /// arguments.
    /// </summary>
    private List<string> Completions(string text, int caret) =>
        [.. root.Parse(text, CommandLines.Literal).GetCompletions(caret).Select(static item => item.InsertText ?? item.Label)
            .Where(static word => !word.Any(static letter => letter == '"' || char.IsWhiteSpace(letter)))];
}
