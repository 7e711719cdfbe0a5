using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Quorate.Cli.Chaos;
using Quorate.Cli.Jobs;

namespace Quorate.Cli;

/// <summary>Parses and runs a command line: either the process's own, or one typed into quorate shell.</summary>
internal static class CommandLines
{
    public const string EmptyArgument = "An argument is empty. Specify a file or directory.";

    private const int Refused = 1, Failed = 2;

    /// <summary>Disables response files. By default the parser replaces any @word with a file's content, even in znode data.</summary>
    public static ParserConfiguration Literal { get; } = new() { ResponseFileTokenReplacer = null };

    /// <summary>
    /// Runs this process's command line and returns the exit code. Rejects arguments that are not valid UTF-8, because .NET has already
    /// replaced their invalid bytes.
    /// </summary>
    public static async Task<int> Run(ParseResult parsed, string[] arguments)
    {
        // Skip the arguments of the child program that lock, elect or register runs. They are passed on byte for byte, so they need not be
        // UTF-8.
        var ofProgram = parsed.CommandResult.Children.OfType<ArgumentResult>()
            .Where(static result => result.Argument.Name == JobOptions.ProgramName).Sum(static result => result.Tokens.Count);
        return InputText.FindCorrupt(arguments, arguments.Length - ofProgram) is { } index
            ? Fail($"argument {index + 1} is not valid UTF-8, so the command did not run. {InputText.Advice}", FailureOf(parsed, Refused))
            : await Run(parsed);
    }

    /// <summary>Runs a command, and returns its exit code.</summary>
    public static async Task<int> Run(ParseResult parsed)
    {
        if (parsed.Action is ParseErrorAction mistake && parsed.Tokens.Count > 0)
        {
            // Print only the parse error, which the full help text would bury. Also disable the parser's typo suggestions, because they go
            // to standard output and are offered even for paths.
            mistake.ShowHelp = false;
            mistake.ShowTypoCorrections = false;
        }
        var verb = parsed.CommandResult.Command;
        if (parsed.Action is ParseErrorAction
            && parsed.UnmatchedTokens.FirstOrDefault(token => verb.Options.Any(it => it.Name == token.Split('=')[0])) is { } early
            && parsed.Tokens.TakeWhile(it => it.Value != early).All(it => it.Value != verb.Name))
            return Fail($"{early.Split('=')[0]} is an option for {verb.Name}. Put it after the command name.", FailureOf(parsed, Refused));
        if (parsed.Action is ParseErrorAction or Help && UnknownWords.Describe(parsed) is { } unknown)
            return Fail(unknown, FailureOf(parsed, Refused));
        if (parsed.Action is not Help && UnknownWords.DescribeInData(parsed) is { } inData)
            return Fail(inData, Refused);
        try
        {
            foreach (var token in parsed.CommandResult.Children.Where(NamesFiles).SelectMany(static result => result.Tokens))
                if (token.Value.Contains('\0', StringComparison.Ordinal))
                    throw new StartRefusedException(
                        $"{token.Value} contains a null character, which is not allowed in file names. Remove it.");
                else if (SessionOptions.Shared is not null && (token.Value is "-" || PrivateFiles.DescriptorOf(token.Value) is "0"))
                    throw new StartRefusedException($"{token.Value} would take over the shell's input or output. Specify a file.");
                else if (Terminal.IsNotInherited(token.Value))
                    throw new StartRefusedException($"{token.Value} was not passed to quorate; sudo closes it. Use - or specify a file.");
                else
                    SafePaths.RefusePlanted(token.Value);
            var code = await parsed.InvokeAsync(new() { ProcessTerminationTimeout = null, EnableDefaultExceptionHandler = false });
            if (parsed.Action is ParseErrorAction)
                code = FailureOf(parsed, code);
            return Terminal.Failure is { } failure ? Fail(failure, code == 0 ? Failed : code) : code;
        }
        catch (Exception e) when (e is StartRefusedException or IOException or UnauthorizedAccessException
            || (e is ArgumentException { ParamName: "path" } && parsed.Tokens.Any(static token => token.Value.Length == 0)))
        {
            await Console.Error.WriteLineAsync($"quorate: {(e is ArgumentException ? EmptyArgument : e.Message)}");
            return FailureOf(parsed, Refused);
        }
        catch (Exception e)
        {
            // An unexpected exception is not necessarily a bug: a crafted input file with valid checksums can make its loader throw
            // anything. So report the failure instead of crashing.
            if (Environment.GetEnvironmentVariable("QUORATE_LOG_LEVEL") == "debug")
                Console.Error.WriteLines($"quorate: {e}".ReplaceLineEndings("\n  "));
            else
                await Console.Error.WriteLineAsync(
                    $"quorate: {parsed.CommandResult.Command.Name} failed: {e.GetBaseException().Reason().TrimEnd('.')}. Check the files "
                    + "it reads. If they are intact, rerun it with QUORATE_LOG_LEVEL=debug and report the output as a bug.");
            return FailureOf(parsed, Failed);
        }
    }

    /// <summary>Prints why a command has failed, and returns its exit code.</summary>
    public static int Fail(string reason, int code)
    {
        Console.Error.WriteLine($"quorate: {reason}");
        return code;
    }

    /// <summary>
    /// Returns the exception's message for an operator: .NET API names are removed, or replaced with their command-line equivalents.
    /// </summary>
    public static string Reason(this Exception e) => e.Message
        .Replace($" (Parameter '{(e as ArgumentException)?.ParamName}')", "", StringComparison.Ordinal)
        .Replace("(UseTls, Credential)", "(--tls, QUORATE_AUTH)", StringComparison.Ordinal)
        .Replace("(QuorateOptions.Credential adds", "(QUORATE_AUTH, or addauth in the shell, adds", StringComparison.Ordinal)
        .Replace(", or let the client do it: CreateChroot = true", " without the chroot: quorate create PATH", StringComparison.Ordinal)
        .Replace(" and QuorateOptions.MaxRequestBytes", "", StringComparison.Ordinal)
        .Replace("TLS, or neither.", "TLS, or neither. With TLS, the server may require a trusted client certificate (--tls-cert); "
            + "check its log.", StringComparison.Ordinal)
        .Replace(" (QuorateOptions.RequestTimeout)", "", StringComparison.Ordinal)
        .Replace("(QuorateOptions.ConnectTimeout)", "(--wait)", StringComparison.Ordinal);

    /// <summary>
    /// Returns the exit code for an error in quorate itself. Some commands cannot use the usual one: <c>simulate</c> and <c>chaos</c> exit
    /// with 1 when they find a bug, and <c>lock</c>, <c>elect</c> and <c>register</c> return their child program's exit code.
    /// </summary>
    private static int FailureOf(ParseResult parsed, int usual) => parsed.CommandResult.Command.Name switch
    {
        Simulate.Name => Simulate.Refused,
        ChaosCommand.Name => ChaosExit.Refused,
        "lock" or "elect" or "register" => JobOptions.Failed,
        _ => usual,
    };

    private static bool NamesFiles(SymbolResult result) => ((result as OptionResult)?.Option.HelpName
        ?? (result as ArgumentResult)?.Argument.Name) is "FILE" or "DIR" or "DATADIR" or "CONFIG" or "SOURCE" or "PEM_FILE";
}
