using PrettyPrompt.Consoles;

namespace Quorate.Cli.Shell;

/// <summary>A console that submits each line of a multi-line paste separately.</summary>
/// <remarks>PrettyPrompt treats all buffered keys as a single paste, and would insert the line breaks into one command.</remarks>
internal sealed class LineConsole : SystemConsole, IConsole
{
    private static readonly ConsoleKeyInfo Enter = new('\r', ConsoleKey.Enter, shift: false, alt: false, control: false);

    private readonly List<ConsoleKeyInfo> _keys = [];
    private bool _hasEntered;

    /// <summary>
    /// Estimates the cursor's row by assuming that the prompt is as low as possible, just above the completion list. Asking the terminal
    /// for the real position is unsafe: if it does not answer, .NET adds random bytes to the input.
    /// </summary>
    int IConsole.CursorTop => Math.Max(0, WindowHeight - 1 - (int)(WindowHeight * ShellPrompt.ListHeight));

    bool IConsole.KeyAvailable => !_hasEntered && ReadAvailable() && !EndsLine(_keys[0]);

    ConsoleKeyInfo IConsole.ReadKey(bool intercept)
    {
        while (!ReadAvailable())
            _keys.Add(ReadKey(intercept));
        var key = _keys[0];
        _keys.RemoveAt(0);
        _hasEntered = EndsLine(key);
        return _hasEntered ? Enter : key;
    }

    /// <summary>
    /// Buffers pending keystrokes up to the end of a line, and returns whether any are buffered. Strips bracketed paste markers, because an
    /// earlier program may have left that terminal mode enabled.
    /// </summary>
    private bool ReadAvailable()
    {
        while (KeyAvailable && (_keys is [] || !EndsLine(_keys[^1])))
        {
            _keys.Add(ReadKey(intercept: true));
            if (string.Concat(_keys.TakeLast(6).Select(static key => key.KeyChar)) is "\e[200~" or "\e[201~")
                _keys.RemoveRange(_keys.Count - 6, 6);
        }
        return _keys.Count > 0;
    }

    private static bool EndsLine(ConsoleKeyInfo key) => key.KeyChar is '\r' or '\n';
}
