namespace Quorate.Cli.Operating;

/// <summary>quorate log-level: changes what a running server logs.</summary>
internal static class LogLevelCommand
{
    public static Command Command()
    {
        var level = new Argument<string>("LEVEL") { Description = $"One of {string.Join(", ", LogThreshold.Names)}." };
        level.AcceptOnlyFromAmong(LogThreshold.Names);
        return OperatorCommand.Create(
            "log-level", "Changes a running server's log level until it restarts.", [level],
            static async (member, parsed, output, cancel) =>
            {
                var name = parsed.GetRequiredValue<string>("LEVEL");
                await member.SetLogLevel(name, cancel);
                output.Line($"The server now logs messages at level {name} and above.");
                return 0;
            });
    }
}
