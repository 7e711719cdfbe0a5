using System.Text.RegularExpressions;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Repository.Documents;

/// <summary>
/// Tests that all C# examples in the documentation compile. The examples in the README, the package pages and the short guides must also
/// work: each either prints the output shown in its comments, or is an excerpt from a sample that has its own tests.
/// </summary>
[Slow]
public sealed partial class SnippetTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<string> Documents =>
        [.. MarkdownFile.All.Where(static document => document.Snippets.Any()).Select(static document => document.Name)];

    public static TheoryData<string> PackagePages =>
        [.. Documents.Select(static row => row.Data).Where(static name => name.EndsWith("PACKAGE.md", StringComparison.Ordinal))];

    [Theory, MemberData(nameof(Documents))]
    public void Snippets_compile(string document)
    {
        var number = 0;
        var errors = new List<string>();
        foreach (var snippet in MarkdownFile.Find(Path.Combine(DotnetCommand.Root, document))!.Snippets)
        {
            number++;
            if ((SampleFile().IsMatch(snippet) ? DifferenceFromSample(snippet) : Snippet.Errors(snippet)) is { } found)
                errors.Add($"{document}, snippet {number}:\n{snippet}\n{found}");
        }
        Assert.True(errors.Count == 0, string.Join("\n\n", errors));
    }

    [Fact]
    public async Task Programs_of_the_README_and_the_guides_print_what_their_comments_say()
    {
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(folder.Path, Cancel);
        string[] guides = ["getting-started", "locks", "discovery", "testing", "from-other-clients"];
        var programs = guides.Select(static guide => $"hosts/docs/dotnet/{guide}.md").Prepend("README.md")
            .SelectMany(static document => MarkdownFile.Find(Path.Combine(DotnetCommand.Root, document))!.Snippets)
            .Where(static snippet => !SampleFile().IsMatch(snippet)).ToList();
        Assert.True(programs.Count >= 7);
        foreach (var program in programs)
            Assert.Equal(Promised(program), await SnippetProcess.Run(program, server.Port, Cancel));
    }

    [Fact]
    public async Task The_job_guide_examples_for_testing_and_triggering_a_job_work()
    {
        const string Path = "/jobs/billing/record";
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(folder.Path, Cancel);
        await using var connection = new QuorateConnection($"127.0.0.1:{server.Port}");
        var schedule = JobSchedule.Parse("0 2 * * *", TimeZoneInfo.Utc);
        var now = DateTimeOffset.UtcNow;
        await connection.EnsureExistsAsync(Path, Cancel);
        await connection.SetDataAsync(Path, new JobRecord(schedule.Text, Through: now).ToBytes(), cancellationToken: Cancel);

        foreach (var recipe in MarkdownFile.Of("hosts/docs/dotnet/jobs-and-partitions.md").Snippets.Take(1..3))
            Assert.Equal(Promised(recipe), await SnippetProcess.Run(recipe, server.Port, Cancel));

        var record = JobRecord.Parse((await connection.GetDataAsync(Path, Cancel)).Data, Path);
        var attempt = Assert.IsType<JobStep.Attempt>(new JobRules(schedule, new()).Decide(record, new(now, now)));
        Assert.Equal((1, now), (attempt.Record.Pending!.Attempts, attempt.Record.Through));
    }

    [Fact]
    public async Task The_EF_Core_example_counts_each_payment_once_with_two_callers_and_retries()
    {
        const string TwoCallers = """
            builder.Services.AddDbContextFactory<BillingContext>(options => options
                .UseSqlite("Data Source=billing.db", sqlite => sqlite.ExecutionStrategy(needs => new Retries(needs)))
                .AddInterceptors(new FencingInterceptor(SqlFence.Sqlite), new LosesReplies()));
            var factory = builder.Build().Services.GetRequiredService<IDbContextFactory<BillingContext>>();
            var unfenced = new BillingContext(new DbContextOptionsBuilder<BillingContext>().UseSqlite("Data Source=billing.db").Options);
            unfenced.Database.EnsureCreated();
            unfenced.Database.ExecuteSqlRaw(SqlFence.Sqlite.CreateTableSql);
            unfenced.Add(new Invoice { Id = 7 });
            unfenced.SaveChanges();
            await Task.WhenAll(Task.Run(PayRepeatedly), Task.Run(PayRepeatedly));
            Console.WriteLine($"Paid {unfenced.Invoices.AsNoTracking().Single().Paid:0}");

            async Task PayRepeatedly()
            {
                await using var caller = new QuorateConnection("127.0.0.1:2181");
                for (var i = 0; i < 20; i++)
                    await new Payments(caller, factory).Pay(7, 1);
            }
            """;
        // Like EnableRetryOnFailure, which SQLite lacks. Every third commit succeeds but reports a failure.
        const string Retries = """
            class Retries(Microsoft.EntityFrameworkCore.Storage.ExecutionStrategyDependencies needs)
                : Microsoft.EntityFrameworkCore.Storage.ExecutionStrategy(needs, 100, TimeSpan.Zero)
            {
                protected override bool ShouldRetryOn(Exception problem) => problem is TimeoutException;
            }

            class LosesReplies : Microsoft.EntityFrameworkCore.Diagnostics.DbTransactionInterceptor
            {
                private int _commits;

                public override Task TransactionCommittedAsync(
                    System.Data.Common.DbTransaction transaction, Microsoft.EntityFrameworkCore.Diagnostics.TransactionEndEventData data,
                    CancellationToken cancel) => ++_commits % 3 == 0 ? throw new TimeoutException() : Task.CompletedTask;
            }
            """;
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(folder.Path, Cancel);
        var example = MarkdownFile.Of("hosts/docs/dotnet/fencing.md").Snippets
            .Single(static snippet => snippet.Contains("class Payments", StringComparison.Ordinal));
        var program = Snippet.Complete($"{TwoCallers}\n{example}\n{Retries}");
        Assert.Contains("Paid 40", await SnippetProcess.Run(program, server.Port, Cancel));
    }

    [Theory(Timeout = 300_000), MemberData(nameof(PackagePages))]
    public async Task Snippets_of_package_pages_run(string document)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(folder.Path, cancel);
        await using (var setup = new QuorateConnection($"127.0.0.1:{server.Port}"))
            // One package's example loads required configuration from this znode, so it must exist.
            await setup.EnsureExistsAsync("/config/orders", cancel);
        foreach (var snippet in MarkdownFile.Find(Path.Combine(DotnetCommand.Root, document))!.Snippets)
        {
            var program = Snippet.Complete(snippet.Replace("seeds: 100", "seeds: 2", StringComparison.Ordinal));
            Assert.Empty(Promised(snippet).Except(await SnippetProcess.Run(program, server.Port, cancel)));
        }
    }

    private static IEnumerable<string> Promised(string code) =>
        PrintedLine().Matches(code).Select(static line => line.Groups[1].Value.Trim());

    /// <summary>
    /// Checks that the snippet is an excerpt of the source file named in its first line: all other lines must appear in that file, in
    /// order. Returns an error message, or null if they do.
    /// </summary>
    private static string? DifferenceFromSample(string snippet)
    {
        var name = SampleFile().Match(snippet).Groups[1].Value;
        var isTest = name.StartsWith("tests/", StringComparison.Ordinal);
        var file = Path.Combine(DotnetCommand.Root, isTest ? "" : "hosts/samples", name);
        var (lines, next) = (File.ReadAllLines(file), 0);
        foreach (var line in snippet.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries).Skip(1))
            if ((next = Array.IndexOf(lines, line, next) + 1) == 0)
                return $"{file} does not have this line at this place: {line}";
        return null;
    }

    [GeneratedRegex(@"\A// (\S+\.cs)\s")]
    private static partial Regex SampleFile();

    [GeneratedRegex(@"Console\.WriteLine\(.*\);\s*// (.*)")]
    private static partial Regex PrintedLine();
}
