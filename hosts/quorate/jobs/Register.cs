using System.CommandLine;
using Quorate.Cli.Data;
using Quorate.Hosts.Tcp;

namespace Quorate.Cli.Jobs;

/// <summary>quorate register: runs a program, and registers it as an instance of a service while it runs.</summary>
internal static class Register
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    public static Command Command()
    {
        var service = new Argument<string>("SERVICE") { Description = "The name of the service." };
        var url = new Argument<string>("URL")
        {
            Description = "The address at which clients reach the program, as in http://10.0.0.7:8080.",
        };
        var program = new Argument<string[]>("COMMAND")
        {
            Description = "The program and its arguments, after --.",
            Arity = ArgumentArity.OneOrMore,
        };
        var command = new Command("register", """
            Runs a program, and registers it as an instance of a service while it runs.

            Clients find it with ServiceRegistry of the .NET client, or as the data of the znodes below /services/SERVICE. If quorate is killed,
            the program ends as well.

            The exit code is that of the program. 125: quorate failed; the message says why. 127: the program was not found.
            """) { service, url, program };
        var session = new SessionOptions(command);
        command.SetAction(async (parsed, _) =>
        {
            using var interrupt = new InterruptSignal();
            try
            {
                if (!Uri.TryCreate(parsed.GetRequiredValue(url), UriKind.Absolute, out var endpoint))
                    throw new StartRefusedException(
                        $"'{parsed.GetRequiredValue(url)}' is not an absolute URL, such as http://10.0.0.7:8080.");
                await using var connection = new QuorateConnection(session.OptionsOf(parsed));
                await using var registration = await new ServiceRegistry(connection)
                    .RegisterAsync(new() { Service = parsed.GetRequiredValue(service), Endpoint = endpoint }, interrupt.Token);
                using var job = new Job(parsed.GetRequiredValue(program), [], static () => TimeSpan.MaxValue, Grace);
                var code = await job.Run(interrupt.Token);
                return interrupt.ExitCode ?? code;
            }
            catch (OperationCanceledException) when (interrupt.ExitCode is { } code)
            {
                return code;
            }
            catch (Exception e) when (e is ZooException or ArgumentException or StartRefusedException)
            {
                await Console.Error.WriteLineAsync($"quorate: {e.Message}");
                return JobCommands.Failed;
            }
        });
        return command;
    }
}
