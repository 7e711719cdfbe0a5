using Quorate.Simulation.Actors;
using Quorate.Simulation.Checking;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>
/// Tests the checker that compares a log entry's auth identities with those that the client authenticated, using hand-built histories.
/// </summary>
public class WriteIdentitiesTests
{
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_logged_write_must_carry_exactly_the_identities_that_its_connection_authenticated(bool isProven, bool isLogged)
    {
        var builder = new HistoryBuilder();
        var client = builder.AddClient(1);
        if (isProven)
            client.Return(client.Ask(RequestGenerator.Login), new(ErrorCode.Ok, Zxid.Zero));
        if (isLogged)
            builder.Identities = [.. builder.Identities, AccessRules.Digest(RequestGenerator.Login.Credentials, "SHA1")];
        client.Write(Requests.Create("/a"));
        Assert.Equal(isProven == isLogged, builder.Finding<WriteIdentities>() is null);
    }
}
