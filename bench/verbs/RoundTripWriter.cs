using System.Globalization;

namespace Quorate.Bench;

/// <summary>
/// The .NET client's write loop for <c>compare/roundtrips</c>. It creates numbered znodes, and prints each number that is acknowledged.
/// Usage: <c>writer SERVERS PATH TIMEOUT_MS</c>.
/// </summary>
internal static class RoundTripWriter
{
    public static async Task<int> Run(string[] args)
    {
        var timeout = TimeSpan.FromMilliseconds(int.Parse(args[2], CultureInfo.InvariantCulture));
        var options = new QuorateOptions { ConnectionString = args[0], SessionTimeout = timeout };
        await using var connection = new QuorateConnection(options);
        var session = await connection.GetSessionAsync();
        await session.CreateAsync($"{args[1]}/session", "x"u8.ToArray(), ZnodeKind.Ephemeral);
        for (var number = 0L; ; number++)
        {
            try
            {
                await session.CreateAsync(string.Create(CultureInfo.InvariantCulture, $"{args[1]}/{number}"), "x"u8.ToArray());
                Console.WriteLine(number);
            }
            catch (QuorateException e) when (e is ConnectionLossException or UnknownOutcomeException)
            {
                // The write may or may not have happened.
            }
            await Task.Delay(2);
        }
    }
}
