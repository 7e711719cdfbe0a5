using System.CommandLine.Help;
using System.CommandLine.Invocation;
using Quorate.Cli.Shell;

namespace Quorate.Cli;

/// <summary>Implements <c>quorate help</c> and <c>--help</c>, which list all commands or describe one.</summary>
/// <param name="groups">All commands.</param>
/// <param name="znodes">The znode commands, which help lists inside <c>quorate shell</c>.</param>
/// <param name="details">The parser's built-in help action, which describes a single command.</param>
internal sealed class Help(VerbGroup[] groups, VerbGroup znodes, HelpAction details) : SynchronousCommandLineAction
{
    public const string Name = "help";

    public override bool ClearsParseErrors => true;

    public static Command Command(RootCommand root)
    {
        var words = new Argument<string[]>("COMMAND") { Description = "A command, such as: members add", HelpName = "COMMAND" };
        words.CompletionSources.Add(_ => root.Subcommands.Select(static verb => verb.Name));
        var command = new Command(Name, "Lists all commands, or shows help for one.") { words };
        command.SetAction(parsed => Describe(root, parsed.GetValue(words) ?? []));
        return command;
    }

    public override int Invoke(ParseResult parseResult)
    {
        if (parseResult.CommandResult.Command is not RootCommand root)
            return details.Invoke(parseResult);
        if (SessionOptions.Shared is null)
            PrintOverview(root);
        else
            PrintShellOverview();
        return 0;
    }

    private static int Describe(RootCommand root, string[] words)
    {
        Command verb = root;
        foreach (var word in words)
            verb = verb.Subcommands.FirstOrDefault(it => it.Name == word)
                ?? throw new StartRefusedException(UnknownWords.DescribeCommand(verb, word));
        return root.Parse([.. words, "--help"], CommandLines.Literal).Invoke();
    }

    private void PrintOverview(RootCommand root)
    {
        Console.WriteLine(root.Description);
        Console.WriteLine();
        Console.WriteLine("Usage: quorate COMMAND [options]");
        Console.WriteLine();
        foreach (var group in groups)
        {
            PrintGroup(group);
            Console.WriteLine();
        }
        Console.WriteLine("Run quorate help COMMAND to see a command's arguments and options.");
    }

    private void PrintShellOverview()
    {
        PrintGroup(znodes);
        Console.WriteLine();
        Console.WriteLine("Shell commands:");
        PrintRow("addauth", "Adds credentials, for example: addauth digest user:password");
        PrintRow(Name, "Shows help for a command, for example: help create");
        PrintRow(ShellCommand.Quit, "Exits the shell and deletes its ephemeral znodes.");
        Console.WriteLine();
        Console.WriteLine("Try: create /greeting hello, and then: get /greeting");
        Console.WriteLine("All other quorate commands and the common zkCli.sh commands also work here.");
    }

    private static void PrintGroup(VerbGroup group)
    {
        Console.WriteLine($"{group.Heading}:");
        foreach (var verb in group.Verbs)
            PrintRow(verb.Name, FirstSentence(verb.Description!));
    }

    private static void PrintRow(string name, string summary) => Console.WriteLine($"  {name,-12}{summary}");

    private static string FirstSentence(string text) => text.ReplaceLineEndings("\n").Split('\n')[0].Split(". ")[0].TrimEnd('.') + ".";
}
