using System.Globalization;
using System.Text.Json;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Fencing tokens in other programs: as JSON, as text, and as a key.</summary>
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
        // A double cannot distinguish the token from its neighbors, so the documentation advises against it.
        Assert.True(token > 1L << 53);
    }
}
