using System.Globalization;
using System.Text.Json;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests that a fencing token can be passed to other programs as a JSON number, as text, or as a dictionary key.</summary>
public sealed class FencingTokenTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_token_is_a_number_in_JSON_and_can_be_parsed()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(ensemble) }, Cancel);
        await using var lease = await client.Lock("/x").AcquireAsync(cancellationToken: Cancel);
        var token = lease.FencingToken;
        var text = token.ToString(CultureInfo.InvariantCulture);
        Assert.Equal(text, JsonSerializer.Serialize(token));
        Assert.Equal(token, JsonSerializer.Deserialize(text, token.GetType()));
        Assert.Equal($$"""{"Token":{{text}}}""", JsonSerializer.Serialize(new { Token = token }));
        var byToken = new[] { token }.ToDictionary(static key => key, static _ => "a job");
        Assert.Equal($$"""{"{{text}}":"a job"}""", JsonSerializer.Serialize(byToken));
        Assert.Equal(byToken, JsonSerializer.Deserialize(JsonSerializer.Serialize(byToken), byToken.GetType()));
        // Tokens exceed 2^53, so a double cannot represent them exactly. That is why the documentation advises against storing them as
        // doubles.
        Assert.True(token > 1L << 53);
    }
}
