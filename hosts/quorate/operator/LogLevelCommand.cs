namespace Quorate.Cli.Operating;

/// <summary>quorate log-level: changes what a running server logs.</summary>
internal static class LogLevelCommand
{
    public static Command Command()
    {
        var level = new Argument<string>("LEVEL") { Description = $"One of {string.Join(", ", LogThreshold.Names)}." };
        level.AcceptOnlyFromAmong(LogThreshold.Names);
        return OperatorCommand.Create(
            "log-level", "Changes the log level of a running server, until its next start.", [level],
            static async (member, parsed, output, cancel) =>
            {
                var name = parsed.GetRequiredValue<string>("LEVEL");
                await member.SetLogLevel(name, cancel);
                output.Line($"The server logs messages of the level {name} and above.");
                return 0;
            });
    }
}
