using System.CommandLine.Help;
using Quorate.Cli.Chaos;
using Quorate.Cli.Jobs;
using Quorate.Cli.NameServer;
using Quorate.Cli.Shell;

namespace Quorate.Cli;

/// <summary>All commands of quorate, in the groups in which the help lists them.</summary>
internal static class Verbs
{
    public static RootCommand Root()
    {
        var root = new RootCommand("Quorate is a coordination service that speaks the ZooKeeper protocol.");
        var znodes = new VerbGroup("Read and write znodes",
        [
            List.Command(), Get.Command(), Create.Command(), Set.Command(), Delete.Command(), Watch.Command(), Acl.Command(),
            Quota.Command(),
        ]);
        VerbGroup[] groups =
        [
            new("Get started", [Serve.Command(), Ensemble.Command(), ShellCommand.Command(root), PlayCommand.Command()]),
            znodes,
            new("Coordinate any program",
                [JobCommands.Lock(), JobCommands.Elect(), Register.Command(), WitnessCommand.Command(), DnsCommand.Command()]),
            new("Operate servers",
                [
                    Status.Command(), Top.Command(), MembersCommand.Command(), Leader.Command(), Upgrade.Command(),
                    LogLevelCommand.Command(),
                ]),
            new("Back up and migrate", [Snapshot.Command(), Restore.Command(), ImportCommand.Command(), Export.Command()]),
            new("Investigate",
                [
                    Rankings.Sessions(), Rankings.Subtrees(), Inspect.Command(), History.Command(), ChaosCommand.Command(),
                    Simulate.Command(),
                ]),
            new("Other commands", [Help.Command(root), Version(root), Completion.Command()]),
        ];
        foreach (var verb in groups.SelectMany(static group => group.Verbs))
            root.Add(verb);

        var help = root.Options.OfType<HelpOption>().Single();
        help.Action = new Help(groups, znodes, (HelpAction)help.Action!);
        // Remove the Windows-style help aliases, because they are valid znode paths.
        foreach (var alias in (string[])["/h", "/?"])
            help.Aliases.Remove(alias);
        return root;
    }

    private static Command Version(RootCommand root)
    {
        var command = new Command("version", "Prints the version.");
        command.SetAction(_ => root.Parse(["--version"]).Invoke());
        return command;
    }
}

/// <summary>Commands that the help lists under one heading.</summary>
internal sealed record VerbGroup(string Heading, Command[] Verbs);
