using System.Globalization;
using Dapper;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using NLog.Extensions.Logging;
using Serilog;
using ILogger = Microsoft.Extensions.Logging.ILogger;

namespace Quorate.Tests.Hosting;

/// <summary>Tests which logged or unobserved exceptions fail a chaos run, and how an application that never starts is reported.</summary>
[NeedsDotnet10]
public class ErrorTests
{
    private static readonly Dictionary<string, Action<WebApplicationBuilder>> Setups = new()
    {
        ["default"] = _ => { },
        ["AddSerilog"] = builder => builder.Services.AddSerilog(_ => { }),
        ["UseSerilog"] = builder => builder.Host.UseSerilog((_, _) => { }),
        ["NLog"] = builder => builder.Logging.ClearProviders().AddNLog(new NLogProviderOptions { ReplaceLoggerFactory = true }),
        ["filter"] = builder => builder.Logging.AddFilter(_ => false),
        ["no factory"] = builder => builder.Services.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance),
        ["no loggers"] = builder => builder.Services.AddSingleton(typeof(ILogger<>), typeof(NullLogger<>)),
    };

    private static readonly Dictionary<string, Action<Exception>> DirectCalls = new()
    {
        ["static Serilog"] = problem => Log.Error(problem, "Mail {Mail} is stuck", 7),
        ["own Serilog"] = problem => new LoggerConfiguration().CreateLogger().ForContext("Job", 1).Fatal(problem, "Mail 7 is stuck"),
        ["own factory"] = problem => NewLogger().LogError(problem, "Mail {Mail} is stuck", 7),
        ["NLog"] = problem =>
        {
            var settings = new NLog.Config.LoggingConfiguration();
            settings.AddRuleForAllLevels(new NLog.Targets.NullTarget());
            new NLog.LogFactory { Configuration = settings }.GetLogger("mail").Error(problem, "Mail 7 is stuck");
        },
        ["log4net"] = problem =>
        {
            var repository = log4net.LogManager.GetRepository(typeof(ErrorTests).Assembly);
            repository.Configured = true;
            log4net.LogManager.GetLogger(typeof(ErrorTests)).Error("Mail 7 is stuck", problem);
        },
    };

    public static TheoryData<string> SetupNames => [.. Setups.Keys];

    public static TheoryData<string> DirectCallNames => [.. DirectCalls.Keys];

    [Theory, MemberData(nameof(SetupNames))]
    public void An_endpoint_exception_before_any_injected_fault_fails_the_run_with_every_logging_setup(string setup)
    {
        var found = Assert.Throws<ChaosException>(() => RunPair("", world =>
        {
            world.Computer("a").RunApplication(_ => Serve(Setups[setup], (ILogger<ErrorTests> log) =>
            {
                log.LogInformation("Looking for a seat");
                return Array.Empty<int>().First();
            }));
            world.Computer("b").RunApplication(_ => CallEachSecond("http://a", NullLogger.Instance));
        }));
        Assert.Matches("(?s)a logged: Looking for a seat.*a failed: System.InvalidOperationException.*before any fault", found.Story);
    }

    [Theory, MemberData(nameof(DirectCallNames))]
    public void An_error_logged_directly_through_a_logging_library_fails_the_run(string call)
    {
        var found = Assert.Throws<ChaosException>(() => RunAlone(() => Task.Run(() => DirectCalls[call](new FormatException()))));
        Assert.Matches("(?s)app warned: Mail 7 is stuck.*app failed: System.FormatException", found.Story);
    }

    [Theory]
    [InlineData("No seat.", true)]
    [InlineData("The card is declined.", false)]
    public void A_logged_error_without_an_exception_fails_the_run_if_it_quotes_a_thrown_exception(string reason, bool fails)
    {
        var found = Record.Exception(() => RunAlone(async () =>
        {
            await Assert.ThrowsAsync<FormatException>(() => FailAfter(Seconds(1), new FormatException("No seat.")));
            NewLogger().LogError("The sale has failed: {Reason}", reason);
        }));
        Assert.Equal(fails ? "Exception" : null, (found as ChaosException)?.Verdict ?? found?.Message);
    }

    [Theory]
    [InlineData(500, true)]
    [InlineData(404, false)]
    public void An_exception_that_a_handler_turns_into_status_500_fails_the_run(int status, bool fails)
    {
        var found = Record.Exception(() => RunPair("", world =>
        {
            world.Computer("a").RunApplication(_ =>
            {
                var builder = WebApplication.CreateBuilder();
                builder.Services.AddProblemDetails().AddSingleton<IExceptionHandler>(new SilentHandler(status));
                var app = builder.Build();
                app.UseExceptionHandler();
                app.MapGet("/", () => FailAfter(Seconds(1), new KeyNotFoundException()));
                return app.RunAsync();
            });
            world.Computer("b").RunApplication(_ => CallEachSecond("http://a", NullLogger.Instance));
        }));
        Assert.Equal(fails ? "Exception" : null, (found as ChaosException)?.Verdict ?? found?.Message);
    }

    [Fact]
    public void A_failed_SQL_statement_that_nobody_awaits_fails_the_run()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Replay(seed: 1, async world =>
        {
            var database = world.SqlDatabase("hall");
            world.Computer("app").RunApplication(async computer =>
            {
                await using var connection = new SqliteConnection(database.ConnectionString);
                _ = connection.ExecuteAsync("DELETE FROM Seats");
                await Task.Delay(Seconds(1));
            });
            await world.CalmAsync(Seconds(5));
        }));
        Assert.Matches("a task that it does not await: .*no such table: Seats", found.Message);
    }

    [Fact]
    public void A_host_whose_logs_the_simulator_cannot_capture_fails_the_run()
    {
        var found = Assert.Throws<ChaosException>(
            () => RunAlone(() => Serve(builder => builder.Host.UseServiceProviderFactory(new SilentContainer()), () => "")));
        Assert.Contains("logs to NullLogger, where the test cannot see its errors", found.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", typeof(InvalidOperationException), true)]
    [InlineData("at 20s pause c2 for 1s", typeof(InvalidOperationException), true)]
    [InlineData("at 5s pause c2 for 1s", typeof(InvalidOperationException), false)]
    [InlineData("at 5s pause c2 for 1s", typeof(KeyNotFoundException), true)]
    [InlineData("", typeof(FormatException), false)]
    public void A_logged_exception_fails_the_run_unless_expected_or_explained_by_a_fault(string fault, Type type, bool fails)
    {
        var found = Record.Exception(() => RunPair(fault, world =>
        {
            world.Computer("b");
            world.Computer("a").RunApplication(async _ =>
            {
                await Task.Delay(Seconds(10));
                NewLogger().LogError(new AggregateException((Exception)Activator.CreateInstance(type)!), "Failed");
            }).ExpectException<FormatException>().ExpectException<InvalidOperationException>(problem => problem.Message == "Sold out.");
        }));
        Assert.Equal(fails ? "Exception" : null, (found as ChaosException)?.Verdict ?? found?.Message);
    }

    /// <summary>
    /// The fault injection phases (storms) last from 3 s to 13 s and from 93 s to 103 s, so the first minute without faults ends at 73 s.
    /// </summary>
    [Theory]
    [InlineData(70, typeof(InvalidOperationException), null)]
    [InlineData(75, typeof(InvalidOperationException), "Exception")]
    [InlineData(75, typeof(TimeoutException), null)]
    [InlineData(75, typeof(FormatException), null)]
    [InlineData(100, typeof(InvalidOperationException), null)]
    [InlineData(160, typeof(InvalidOperationException), null)]
    public void A_minute_after_faults_end_only_failed_calls_and_expected_errors_are_tolerated(int second, Type type, string? verdict) =>
        Assert.Equal(verdict, VerdictOf(() => Chaos.Replay("members 1\nclient 1 program=a\nat 5s pause c1 for 1s", async world =>
        {
            world.Computer("a").RunApplication(async _ =>
            {
                await Task.Delay(Seconds(second));
                NewLogger().LogError(new AggregateException((Exception)Activator.CreateInstance(type)!), "Failed");
            }).ExpectException<FormatException>();
            for (var round = 0; round < 2; round++)
            {
                await world.StormAsync(Faults.All, Seconds(10));
                await world.CalmAsync(Seconds(40));
                await world.CalmAsync(Seconds(40));
            }
        })));

    [Theory]
    [InlineData("http://a", false)]
    [InlineData("http://a:81", true)]
    [InlineData("http://nobody", true)]
    public void Without_faults_a_failed_HTTP_call_fails_the_run_unless_its_target_is_still_starting(string address, bool fails)
    {
        var found = Record.Exception(() => Chaos.Replay(seed: 1, async world =>
        {
            world.Ensemble(members: 1);
            world.Computer("a").RunApplication(async _ =>
            {
                await Task.Delay(Seconds(10));
                await Serve(_ => { }, () => "");
            });
            world.Computer("b").RunApplication(_ => CallEachSecond(address, NewLogger()));
            await world.CalmAsync(Seconds(80));
        }));
        Assert.Equal(fails ? "Exception" : null, (found as ChaosException)?.Verdict ?? found?.Message);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("at 5s pause c2 for 1s", false)]
    public void An_exception_in_a_task_that_nobody_awaits_fails_the_run(string fault, bool isKept)
    {
        var kept = new List<Task>();
        var found = Assert.Throws<ChaosException>(() => RunPair(fault, world =>
        {
            world.Computer("b");
            world.Computer("a").RunApplication(_ => HostOf(_ =>
            {
                var failing = FailAfter(Seconds(55), new InvalidOperationException("No seat."));
                if (isKept)
                    kept.Add(failing);
                return Task.CompletedTask;
            }).RunAsync());
        }));
        Assert.Contains("a failed in a task that it does not await: System.InvalidOperation", found.Story, StringComparison.Ordinal);
    }

    [Fact]
    public void A_faulted_task_awaited_late_or_abandoned_on_timeout_does_not_fail_the_run() => RunPair("at 5s pause c2 for 1s", world =>
    {
        world.Computer("b");
        world.Computer("a").RunApplication(async _ =>
        {
            await Assert.ThrowsAsync<TimeoutException>(() => FailAfter(Seconds(10), new IOException()).WaitAsync(Seconds(1)));
            var failing = FailAfter(Seconds(50), new FormatException());
            await Task.Delay(Seconds(80));
            await Assert.ThrowsAsync<FormatException>(() => failing);
        });
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_application_that_never_finishes_starting_fails_the_run(bool isBuilt)
    {
        var found = Assert.Throws<ChaosException>(() => StartAfter(Timeout.InfiniteTimeSpan, isBuilt));
        Assert.Equal("NeverStarts", found.Verdict);
        StartAfter(Seconds(30), isBuilt);

        static void StartAfter(TimeSpan delay, bool isBuilt) => Chaos.Replay("members 1\nclient 1 program=app", async world =>
        {
            world.Computer("app").RunApplication(async _ =>
            {
                var builder = Host.CreateApplicationBuilder();
                var host = isBuilt ? builder.Build() : null;
                await Task.Delay(delay);
                await (host ?? builder.Build()).RunAsync();
            });
            await world.CalmAsync(Seconds(5));
        });
    }

    [Fact]
    public void An_application_whose_connection_has_another_name_fails_the_run_until_UseSetting_points_it_to_the_cluster()
    {
        var found = Assert.Throws<ChaosException>(static () => RunWith(static _ => "localhost:2181"));
        Assert.Equal("NeverConnects", found.Verdict);
        Assert.Contains("UseSetting(\"ConnectionStrings:NAME\", ensemble.ConnectionString)", found.Message, StringComparison.Ordinal);
        RunWith(static ensemble => ensemble.ConnectionString);

        static void RunWith(Func<ChaosEnsemble, string> servers) => Chaos.Replay("members 1\nclient 1 program=app", async world =>
        {
            world.Computer("app").RunApplication(static async _ =>
            {
                var builder = Host.CreateApplicationBuilder();
                builder.AddQuorateClient("zookeeper");
                await builder.Build().RunAsync();
            }).UseSetting("ConnectionStrings:zookeeper", servers(world.Ensemble(members: 1)));
            await world.CalmAsync(Seconds(5));
        });
    }

    [Fact]
    public void The_failure_summary_shows_log_lines_about_a_lost_item_and_the_fault_that_followed()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Replay(
            "members 1\nclient 1 program=relay\nat 4s crash c1 for 1s keep\n"
            + string.Concat(Enumerable.Range(3, 6).Select(static tens => $"at {tens}0s pause c1 for 1s\n")),
            async world =>
            {
                var accepted = 0;
                world.Computer("relay").RunApplication(async _ =>
                {
                    for (var log = NewLogger(); ; await Task.Delay(Seconds(1)))
                        log.LogWarning("Accepted [M{Mail}]", ++accepted);
                });
                await world.StormAsync(Faults.All, Seconds(90));
                world.Require(Requirement.That("NoneIsLost", () => "Mail M3 has not arrived."));
            }));
        Assert.Matches(@"(?s)Accepted \[M3\].*relay crashed.*Mail M3 has not arrived", found.Story);
    }

    [Fact]
    public void Chaos_Check_prints_progress_while_running_seeds_and_shrinking_a_failure()
    {
        var original = Console.Error;
        using var printed = new StringWriter(CultureInfo.InvariantCulture);
        Console.SetError(printed);
        try
        {
            Assert.Throws<ChaosException>(() => Chaos.Check(seeds: 3, World, "search"));
        }
        finally
        {
            Console.SetError(original);
        }
        Assert.Matches("(?s)search: 1 of 3 seeds have passed.*search: seed 2 fails with Odd. Shrinking: 0 of", printed.ToString());

        static async Task World(ChaosWorld world)
        {
            world.Ensemble(members: 1);
            world.Computer("app").RunApplication(_ => Task.CompletedTask);
            await world.CalmAsync(Seconds(1));
            world.Require(Requirement.That("Odd", () => world.Seed == 2 ? "Even." : null));
        }
    }

    private static ILogger NewLogger() => LoggerFactory.Create(static logging => logging.AddConsole()).CreateLogger("test");

    private static Task Serve(Action<WebApplicationBuilder> setUp, Delegate endpoint)
    {
        var builder = WebApplication.CreateBuilder();
        setUp(builder);
        var app = builder.Build();
        app.MapGet("/", endpoint);
        return app.RunAsync();
    }

    private static async Task CallEachSecond(string address, ILogger log)
    {
        using var http = new HttpClient();
        for (; ; await Task.Delay(Seconds(1)))
            try
            {
                await http.GetStringAsync(address);
            }
            catch (HttpRequestException problem)
            {
                log.LogError(problem, "The call has failed");
            }
    }

    private static async Task FailAfter(TimeSpan delay, Exception problem)
    {
        await Task.Delay(delay);
        throw problem;
    }

    private sealed class SilentHandler(int status) : IExceptionHandler
    {
        public async ValueTask<bool> TryHandleAsync(HttpContext httpContext, Exception exception, CancellationToken cancellationToken)
        {
            httpContext.Response.StatusCode = status;
            await httpContext.Response.WriteAsync("Sorry.", cancellationToken);
            return true;
        }
    }

    /// <summary>A dependency injection container that replaces the logger factory, as a third-party container might.</summary>
    private sealed class SilentContainer : IServiceProviderFactory<IServiceCollection>
    {
        public IServiceCollection CreateBuilder(IServiceCollection services) => services;

        public IServiceProvider CreateServiceProvider(IServiceCollection containerBuilder) =>
            containerBuilder.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance).BuildServiceProvider();
    }
}
