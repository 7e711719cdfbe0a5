using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Quorate.Tests.Hosting;

/// <summary>Tests how the simulator handles an application's startup, crashes and exits.</summary>
[NeedsDotnet10]
public class ProcessTests
{
    [Fact]
    public void A_crash_starts_Main_again_and_runs_no_finally_block()
    {
        ChaosResource ledger = null!;
        var threads = new List<Thread>();
        RunPair("at 10s crash c1 for 5s keep", world =>
        {
            ledger = world.Resource("ledger");
            world.Computer("b");
            world.Computer("a").RunApplication(async _ =>
            {
                await Task.Delay(100);
                threads.Add(Thread.CurrentThread);
                try
                {
                    HostOf(_ => Task.FromResult(ledger.Act(1, what: "started"))).Run();
                }
                finally
                {
                    ledger.Act(1, what: "finally");
                }
            });
        });
        Assert.Equal(["started", "started"], ledger.Acts.Select(static act => act.What));
        Assert.All(threads, static thread => Assert.True(thread.Join(TimeSpan.FromMinutes(2))));
    }

    [Theory]
    [InlineData("at 10s pause c1 for 20s", 30)]
    [InlineData("at 10s crash c1 for 5s keep", 35)]
    public void A_reply_from_a_simulated_resource_is_not_delivered_to_a_paused_or_crashed_process(string fault, int second)
    {
        ChaosResource answers = null!;
        RunPair(fault, world =>
        {
            answers = world.Resource("answers");
            world.Computer("b");
            world.Computer("a").RunApplication(async _ =>
            {
                await world.Resource("ledger").SendAsync(1, delay: Seconds(20));
                answers.Act(1);
            });
        });
        Assert.Equal(second, Assert.Single(answers.Acts).At.Ticks / TimeSpan.TicksPerSecond);
    }

    [Fact]
    public void A_process_that_exits_or_loses_its_lease_is_started_again()
    {
        var starts = new List<string>();
        RunPair("", world =>
        {
            world.Computer("a").RunApplication(_ => EndWith(() => Environment.Exit(1)));
            world.Computer("b").RunApplication(_ => EndWith(() => throw new StaleFencingTokenException("ledger", 1, 2)))
                .ExpectException<StaleFencingTokenException>();
        });
        Assert.Equal("aaabbb", string.Concat(starts.Order()));

        Task EndWith(Action end) => HostOf(async stopping =>
        {
            starts.Add(Environment.MachineName);
            await Task.Delay(Seconds(25), stopping);
            end();
        }).RunAsync();
    }

    [Fact]
    public void An_unexpected_exception_in_a_background_service_fails_the_run()
    {
        var found = Assert.Throws<ChaosException>(() => RunAlone(() => HostOf(_ => throw new FormatException("No number.")).RunAsync()));
        Assert.Matches("(?s)app warned: BackgroundService failed.*app failed: System.FormatException: No number.", found.Story);
    }

    [Fact]
    public void A_background_service_that_dies_of_a_timeout_fails_the_run()
    {
        var found = Assert.Throws<ChaosException>(
            () => RunAlone(() => HostOf(_ => Task.Delay(Timeout.Infinite, new CancellationTokenSource(100).Token)).RunAsync()));
        Assert.Contains("app failed: System.Threading.Tasks.TaskCanceledException", found.Story, StringComparison.Ordinal);
    }

    [Fact]
    public void A_programming_error_in_a_leader_service_fails_the_run()
    {
        var found = Assert.Throws<ChaosException>(() => RunAlone(() =>
        {
            using var bootstrap = LoggerFactory.Create(static logging => logging.AddConsole());
            var builder = Host.CreateApplicationBuilder();
            builder.AddQuorateClient("quorate");
            builder.Services.AddLeaderService<BrokenLeader>("/leader");
            return builder.Build().RunAsync();
        }));
        Assert.Contains("app failed: System.Collections.Generic.KeyNotFoundException", found.Story, StringComparison.Ordinal);
    }

    [Fact]
    public void An_application_that_keeps_failing_at_its_start_fails_the_run() =>
        Assert.Equal("CrashLoop", Assert.Throws<ChaosException>(() => RunAlone(() => throw new TimeoutException())).Verdict);

    [Fact]
    public void RequireAlways_catches_a_temporary_violation_even_when_no_transaction_runs()
    {
        var found = Assert.Throws<ChaosException>(() => RunPair("", world =>
        {
            var isWrong = false;
            world.Computer("b");
            world.Computer("a").RunApplication(async _ =>
            {
                await Task.Delay(Seconds(10));
                isWrong = true;
                await Task.Delay(Seconds(2));
                isWrong = false;
            });
            world.RequireAlways(Requirement.That("Right", () => isWrong ? "Wrong." : null));
        }));
        Assert.Equal("Right", found.Verdict);
    }

    [Fact]
    public void The_configuration_provider_picks_up_changes_and_waits_out_a_cluster_outage_at_startup()
    {
        var seen = new List<string?>();
        RunPair("at 5s kill 1 for 40s\nat 6s crash c1 for 1s keep", world =>
        {
            world.Computer("b").RunApplication(async _ =>
            {
                var quorate = new QuorateConnection("member-1");
                await quorate.EnsureExistsAsync("/settings");
                await Task.Delay(Seconds(2));
                await quorate.CreateAsync("/settings/Currency", "CHF"u8.ToArray());
            });
            world.Computer("a").RunApplication(async _ =>
            {
                await Task.Delay(Seconds(1));
                var settings = Host.CreateApplicationBuilder().Configuration;
                settings.AddQuorate("/settings");
                seen.Add(settings["Currency"]);
                await Task.Delay(Seconds(3));
                seen.Add(settings["Currency"]);
            }).UseSetting("Currency", "EUR");
        });
        Assert.Equal(["EUR", "CHF", "CHF", "CHF"], seen);
    }

    private sealed class BrokenLeader : ILeaderService
    {
        public ValueTask LeadAsync(Leadership leadership) => throw new KeyNotFoundException();
    }
}
