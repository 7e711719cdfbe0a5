using PrettyPrompt.Consoles;

namespace Quorate.Cli.Shell;

/// <summary>A terminal on which each pasted line is entered by itself.</summary>
/// <remarks>The prompt takes all keys that are available at once for one pasted text, and would put its line ends into the line.</remarks>
internal sealed class LineConsole : SystemConsole, IConsole
{
    private static readonly ConsoleKeyInfo Enter = new('\r', ConsoleKey.Enter, shift: false, alt: false, control: false);

    private ConsoleKeyInfo? _next;
    private bool _hasEntered;

    bool IConsole.KeyAvailable => !_hasEntered && (_next ??= KeyAvailable ? ReadKey(intercept: true) : null) is { } key && !EndsLine(key);

    ConsoleKeyInfo IConsole.ReadKey(bool intercept)
    {
        var key = _next ?? ReadKey(intercept);
        (_next, _hasEntered) = (null, EndsLine(key));
        return _hasEntered ? Enter : key;
    }

    private static bool EndsLine(ConsoleKeyInfo key) => key.KeyChar is '\r' or '\n';
}
