using System.Net;
using System.Net.Http.Json;
using Quorate.Simulation;

namespace Quorate.Tests.Simulation.ChaosKit;

/// <summary>
/// Tests fencing tokens with the simulated web service and database. Elected leaders assign invoice numbers, which stay unique only if the
/// receiver rejects delayed requests from a previous leader.
/// </summary>
[Slow]
public class FencedReceiverTests
{
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void Late_requests_of_a_former_leader_are_refused(bool isHttp, bool cancels)
    {
        var refused = 0;
        Chaos.Check(seeds: 5, async world =>
        {
            var receiver = await Invoices(world, isHttp, cancels, comparesTokens: true);
            if (cancels)
                world.Require(receiver.NeverTwoActors);
            refused += receiver.Acts.Count(static act => !act.Accepted);
        });
        Assert.True(refused > 0, "No request was late, so these seeds prove nothing.");
    }

    [Fact]
    public void Without_fencing_token_checks_an_invoice_number_is_used_twice()
    {
        var found = Assert.Throws<ChaosException>(
            () => Chaos.Check(seeds: 20, world => Invoices(world, isHttp: true, cancels: true, comparesTokens: false)));
        Assert.Equal("Unique", found.Verdict);
        Assert.Contains($"QUORATE_SEED={found.Seed}<", File.ReadAllText(found.Page!), StringComparison.Ordinal);
        Assert.Matches("receiver accepted \"POST /invoices\" from billing-. with token .\n.*twice", found.Story);
    }

    [Fact]
    public void A_request_sent_after_its_lease_ended_is_detected_by_its_fencing_token()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 20, async world =>
            world.Require((await Invoices(world, isHttp: false, cancels: false, comparesTokens: true)).NeverTwoActors)));
        Assert.EndsWith("after its lease had ended", found.Story, StringComparison.Ordinal);
    }

    private static async Task<ChaosResource> Invoices(ChaosWorld world, bool isHttp, bool cancels, bool comparesTokens)
    {
        var (ensemble, numbers) = (world.Ensemble(members: 1), new List<string>());
        ChaosResource receiver = isHttp
            ? world.WebService("receiver", Respond, comparesTokens)
            : world.Database("receiver", comparesTokens);
        foreach (var name in (string[])["billing-1", "billing-2"])
            world.Computer(name).Run(async computer =>
            {
                await using var connection = new QuorateConnection(computer.Options(ensemble));
                await connection.Election("/billing").RunAsync(leadership => isHttp
                    ? OverHttp(leadership, computer.Time, cancels ? leadership.CancellationToken : default)
                    : InDatabase(leadership, computer.Time, cancels ? leadership.CancellationToken : default));
            });
        await world.StormAsync(Faults.All, TimeSpan.FromMinutes(5));
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        world.Require(
            receiver.KeepsAdvancing, Requirement.That("Unique", () => numbers.Distinct().Count() < numbers.Count ? "Used twice." : null));
        return receiver;

        bool GoesOn(Leadership leadership) => !cancels || leadership.MayAct;

        HttpResponseMessage Respond(HttpRequestMessage request, string body)
        {
            if (request.Method == HttpMethod.Post)
                numbers.Add(body);
            return new() { Content = JsonContent.Create(numbers.Count) };
        }

        async ValueTask OverHttp(Leadership leadership, TimeProvider time, CancellationToken cancel)
        {
            using var http = world.WebService("receiver").CreateClient();
            Assert.Equal(HttpStatusCode.PreconditionRequired, (await http.GetAsync("/count", cancel)).StatusCode);
            if (!GoesOn(leadership))
                return;
            using var scope = FencingScope.Begin("invoices", leadership.FencingToken);
            for (var next = await http.GetFromJsonAsync<int>("/count", cancel); GoesOn(leadership); next++)
            {
                (await http.PostAsJsonAsync("/invoices", next, cancel)).EnsureSuccessStatusCode();
                await Task.Delay(TimeSpan.FromSeconds(1), time, cancel);
            }
        }

        async ValueTask InDatabase(Leadership leadership, TimeProvider time, CancellationToken cancel)
        {
            var database = world.Database("receiver");
            var token = leadership.FencingToken;
            for (var next = await database.TransactAsync(token, "count", () => numbers.Count, cancel); GoesOn(leadership); next++)
            {
                await database.TransactAsync(token, "add", () => numbers.Add($"{next}"), cancel);
                await Task.Delay(TimeSpan.FromSeconds(1), time, cancel);
            }
        }
    }
}
