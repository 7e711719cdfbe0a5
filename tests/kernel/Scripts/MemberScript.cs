using System.Globalization;
using Quorate.Kernel;

namespace Quorate.Tests.Scripts;

/// <summary>
/// The base class of the interpreters for cluster test scripts. A command is one line of words, and produces lines of output.
/// </summary>
internal abstract class MemberScript
{
    private readonly List<string> _output = [];

    /// <summary>Runs one script command and returns its output lines.</summary>
    public IEnumerable<string> Execute(string line)
    {
        _output.Clear();
        var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        Execute(words[0], words[1..]);
        return [.. _output];
    }

    protected abstract void Execute(string verb, string[] words);

    protected void Print(string line) => _output.Add(line);

    /// <summary>
    /// Adds an output line prefixed with the member's id. Consecutive "committed" lines of one member are merged into a range.
    /// </summary>
    protected void Print(ServerId id, string text)
    {
        var beginning = $"{id} committed ";
        if (text.StartsWith("committed ", StringComparison.Ordinal) && _output.Count > 0
            && _output[^1].StartsWith(beginning, StringComparison.Ordinal))
            _output[^1] = $"{beginning}{_output[^1][beginning.Length..].Split(' ')[0]} to {text["committed ".Length..]}";
        else
            _output.Add($"{id} {text}");
    }

    protected void Quietly(Action act)
    {
        act();
        _output.Clear();
    }

    /// <summary>
    /// Returns the value of the <c>name=number</c> argument with the given name, or <paramref name="otherwise"/> if it is absent.
    /// </summary>
    protected static int NumberOf(string name, string[] words, int otherwise) =>
        words.FirstOrDefault(word => word.StartsWith(name + "=", StringComparison.Ordinal)) is { } word
            ? Number(word[(name.Length + 1)..])
            : otherwise;

    protected static int Number(string word) => int.Parse(word, CultureInfo.InvariantCulture);

    protected static TimeSpan Span(string word) => TimeSpan.FromMilliseconds(Number(word.Replace("ms", "", StringComparison.Ordinal)));
}
