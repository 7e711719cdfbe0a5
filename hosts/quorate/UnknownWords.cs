using System.CommandLine.Parsing;

namespace Quorate.Cli;

/// <summary>The error messages for unknown commands and misspelled options.</summary>
internal static class UnknownWords
{
    /// <summary>
    /// Words shorter than this get no "did you mean" suggestion, because they are within one typo of too many command and option names.
    /// </summary>
    private const int SuggestedLengthMin = 3;

    private static string HelpCommand => SessionOptions.Shared is null ? $"quorate {Help.Name}" : Help.Name;

    /// <summary>Describes the first word that the parser did not match. Returns null if the parser's own message is enough.</summary>
    public static string? Describe(ParseResult parsed)
    {
        if (parsed.UnmatchedTokens is not [var word, ..])
            return null;
        // Find the command that precedes the unknown word. parsed.CommandResult is not reliable here: the parser skips unknown words, so it
        // may have matched a subcommand later on the line.
        var command = parsed.RootCommandResult.Command;
        foreach (var token in parsed.Tokens.TakeWhile(token => token.Value != word))
            command = command.Subcommands.FirstOrDefault(verb => verb.Name == token.Value) ?? command;
        if (word.StartsWith('-'))
            return parsed.Action is Help ? null : DescribeOption(command, word.Split('=')[0]);
        var isUnknownCommand = command.Subcommands.Count > 0 && command.Subcommands.All(verb => verb.Name != word);
        return isUnknownCommand ? DescribeCommand(command, word) : null;
    }

    /// <summary>
    /// Describes an unknown option that the parser took for a znode's data; null if there is none. The command would store the option, and
    /// succeed without its effect.
    /// </summary>
    public static string? DescribeInData(ParseResult parsed)
    {
        var data = parsed.CommandResult.Children.OfType<ArgumentResult>().FirstOrDefault(static it => it.Argument.Name == DataInput.Name);
        if (data?.Tokens is not [var token] || !parsed.Tokens.TakeWhile(static it => it.Type != TokenType.DoubleDash).Contains(token))
            return null;
        var word = token.Value.Split('=')[0];
        var command = parsed.CommandResult.Command;
        var lacksDash = word.StartsWith('-') && command.Options.Any(option => option.Name == $"-{word}");
        if (!lacksDash && !Regex.IsMatch(word, @"^(-[A-Za-z]|--[A-Za-z][A-Za-z-]*)\z"))
            return null;
        return $"{DescribeOption(command, word) ?? $"Unknown option: {word}."} If it is the data, put -- before it.";
    }

    public static string DescribeCommand(Command parent, string word)
    {
        var prefix = parent is RootCommand ? "" : $"{parent.Name} ";
        var suggestion = FindLikely(parent.Subcommands, word) is { } name ? $" Did you mean {prefix}{name}?" : "";
        return $"Unknown command: {prefix}{word}.{suggestion} See: {HelpCommand} {prefix}".TrimEnd();
    }

    private static string? DescribeOption(Command command, string word)
    {
        if (FindLikely(command.Options, word) is { } name)
            return $"Unknown option: {word}. Did you mean {name}?";
        return command is RootCommand ? $"Expected a command, but found the option {word}. See: {HelpCommand}" : null;
    }

    private static string? FindLikely(IEnumerable<Symbol> symbols, string word)
    {
        if (word.Length < SuggestedLengthMin)
            return null;
        var lower = word.ToLowerInvariant();
        // Require the same first letter, because otherwise the word is rarely a typo. For example, "stop" should not suggest "top".
        return symbols.Where(symbol => !symbol.Hidden && symbol.Name != word).Select(static symbol => symbol.Name)
            .FirstOrDefault(name => name[0] == lower[0] && Spelling.IsTypo(name, lower));
    }
}
