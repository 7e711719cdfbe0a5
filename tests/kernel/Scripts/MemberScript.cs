using System.Globalization;
using Quorate.Kernel;

namespace Quorate.Tests.Scripts;

/// <summary>The common part of scripts for several members. A command is a line of words, and its result is a list of lines.</summary>
internal abstract class MemberScript
{
    private readonly List<string> _output = [];

    /// <summary>Runs a command. Returns its result.</summary>
    public IEnumerable<string> Execute(string line)
    {
        _output.Clear();
        var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        Execute(words[0], words[1..]);
        return [.. _output];
    }

    protected abstract void Execute(string verb, string[] words);

    protected void Print(string line) => _output.Add(line);

    /// <summary>Adds a line about a member. Entries that are committed together are one line.</summary>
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

    /// <summary>Returns the number in a word name=number, or a default.</summary>
    protected static int NumberOf(string name, string[] words, int otherwise) =>
        words.FirstOrDefault(word => word.StartsWith(name + "=", StringComparison.Ordinal)) is { } word
            ? Number(word[(name.Length + 1)..])
            : otherwise;

    protected static int Number(string word) => int.Parse(word, CultureInfo.InvariantCulture);

    protected static TimeSpan Span(string word) => TimeSpan.FromMilliseconds(Number(word.Replace("ms", "", StringComparison.Ordinal)));
}
