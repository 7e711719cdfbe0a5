using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;

namespace Quorate.Tests.Hosting;

/// <summary>Tests that Kestrel and HttpClient work over the simulated network and are affected by its faults.</summary>
[NeedsDotnet10]
public class HttpTests
{
    private static readonly HttpClient Shared = new() { Timeout = Seconds(30) };

    /// <summary>The HTTP call under test starts at 10 s and the endpoint takes 2 s, so without faults the reply arrives at 12 s.</summary>
    [Theory]
    [InlineData("", "b at 12 s")]
    [InlineData("at 9s cut c1 -> c2 for 11s", "b at 22 s")]
    [InlineData("at 11s clog c2 -> c1 for 9s", "b at 20 s")]
    [InlineData("at 9s pause c2 for 11s", "b at 22 s")]
    [InlineData("at 11s reset c2", "HttpRequestException at 11 s")]
    [InlineData("at 11s crash c2 for 1s keep", "TaskCanceledException at 40 s")]
    [InlineData("at 5s crash c2 for 1s keep", "HttpRequestException at 10 s")]
    public void Simulated_faults_delay_or_fail_an_HTTP_call(string fault, string expected)
    {
        var outcome = "";
        RunPair(fault, world =>
        {
            world.Computer("b").RunApplication(_ =>
            {
                var app = WebApplication.Create();
                app.MapPost("/", async () =>
                {
                    await Task.Delay(Seconds(2));
                    return Environment.MachineName;
                });
                return app.RunAsync();
            });
            world.Computer("a").RunApplication(async _ =>
            {
                var watch = Stopwatch.StartNew();
                await Task.WhenAll(Call(), Task.Delay(Seconds(10)));   // the first call leaves a pooled connection for the second
                var problem = await Record.ExceptionAsync(async () => outcome = await Call());
                outcome = $"{problem?.GetType().Name ?? outcome} at {watch.Elapsed.TotalSeconds:0} s";
            });
        });
        Assert.Equal(expected, outcome);

        static async Task<string> Call() => await (await Shared.PostAsJsonAsync("http://b", 1)).Content.ReadAsStringAsync();
    }

    [Fact]
    public void An_HTTP_call_to_a_closed_port_throws_and_one_to_an_unknown_host_fails_the_run()
    {
        RunAlone(() => Assert.ThrowsAsync<HttpRequestException>(() => Shared.GetAsync("http://app:81")));
        var found = Assert.Throws<ChaosException>(() => RunAlone(() => Shared.GetAsync("http://bank.example")));
        Assert.Contains("calls the host bank.example", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_web_app_with_controllers_and_authentication_echoes_a_large_body_and_shuts_down() => RunAlone(async () =>
    {
        var builder = WebApplication.CreateBuilder();
        builder.Services.AddMemoryCache().AddAuthentication().AddCookie();
        builder.Services.AddControllers();
        await using var app = builder.Build();
        app.MapControllers();
        app.MapPost("/", (HttpRequest request) => Results.Stream(request.Body));
        await app.StartAsync();
        var text = app.Services.GetDataProtector("test").Protect(new string('x', 200_000));
        Assert.Equal(text, await (await Shared.PostAsync("http://localhost", new StringContent(text))).Content.ReadAsStringAsync());
        await app.StopAsync();
    });

    [Fact]
    public void The_fencing_middleware_refuses_a_stale_token_after_a_crash_in_the_middle_of_a_request()
    {
        var statuses = new List<HttpStatusCode>();
        Chaos.Replay("members 1\nclient 1 program=a\nclient 2 program=b\nat 33s crash c2 for 1s keep", async world =>
        {
            world.Computer("b").RunApplication(_ =>
            {
                var builder = WebApplication.CreateBuilder();
                builder.Services.AddFencing(SqlFence.PostgreSql, _ => throw new InvalidOperationException("There is no real database."));
                var app = builder.Build();
                app.MapPost("/{seconds}", (int seconds) => Task.Delay(Seconds(seconds))).RequireFencingToken("charges");
                return app.RunAsync();
            }).UseFencingDatabase(world.Database("tokens"));
            world.Computer("a").RunApplication(async computer =>
            {
                _ = Charge(token: 2, seconds: 100);
                await Task.Delay(Seconds(45));
                await Charge(token: 1, seconds: 0);
                await Charge(token: 3, seconds: 0);
            });
            await world.StormAsync(Faults.All, Seconds(35));
            await world.CalmAsync(Seconds(20));
        });
        Assert.Equal([HttpStatusCode.Conflict, HttpStatusCode.OK], statuses);

        async Task Charge(int token, int seconds)
        {
            using var http = new HttpClient { DefaultRequestHeaders = { { "Fencing-Token", $"{token}" } } };
            statuses.Add((await http.PostAsync($"http://b/{seconds}", null)).StatusCode);
        }
    }
}
