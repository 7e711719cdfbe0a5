namespace Quorate.Tests.Scripts;

/// <summary>
/// Runs a text script. A line without indentation is a command, and the indented lines after it are its expected result. Lines with # and
/// empty lines are comments.
/// </summary>
/// <remarks>QUORATE_REWRITE=1 replaces the expected results in the file by the actual ones. Review the difference.</remarks>
internal static class ScriptRunner
{
    private const string Indent = "  ";

    private static bool Rewrites => Environment.GetEnvironmentVariable("QUORATE_REWRITE") == "1";

    /// <summary>Runs a script.</summary>
    /// <param name="file">The path of the script.</param>
    /// <param name="command">Runs a command and returns its result.</param>
    public static void Run(string file, Func<string, IEnumerable<string>> command)
    {
        var script = File.ReadAllLines(file);
        Assert.True(script.Any(IsCommand), $"{Path.GetFileName(file)} has no commands: it would show nothing.");
        var outcome = new List<string>();
        for (var i = 0; i < script.Length; i++)
        {
            var line = script[i];
            if (line.StartsWith(Indent, StringComparison.Ordinal))
                continue;
            outcome.Add(line);
            if (!IsCommand(line))
                continue;
            var expected = script.Skip(i + 1).TakeWhile(next => next.StartsWith(Indent, StringComparison.Ordinal))
                .Select(next => next[Indent.Length..]).ToList();
            var actual = command(line).ToList();
            outcome.AddRange(actual.Select(text => Indent + text));
            if (!Rewrites && !expected.SequenceEqual(actual))
                Assert.Fail($"{Path.GetFileName(file)}, line {i + 1}: {line}\nexpected\n{Lines(expected)}\nbut it was\n{Lines(actual)}");
        }
        if (Rewrites)
            File.WriteAllText(file, string.Join('\n', outcome) + '\n');
    }

    private static bool IsCommand(string line) => line.Length > 0 && line[0] != '#' && !char.IsWhiteSpace(line[0]);

    private static string Lines(List<string> lines) => string.Join('\n', lines.Select(line => Indent + line));
}
