using System.Data;
using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Configuration;

namespace Quorate.Tests.Hosting;

/// <summary>Tests how an application's SQL statements and transactions behave on the simulated database.</summary>
[NeedsDotnet10]
public class SqlTests
{
    private const string Pair = "members 1\nclient 1 program=a\nclient 2 program=b";
    private const string Next = "SELECT 1 + coalesce(max(Number), 0) FROM Seats", Insert = "INSERT INTO Seats (Number) VALUES (@number)";

    private static readonly Dictionary<string, Func<ChaosSqlDatabase, Task>> Races = new()
    {
        ["EF Core"] = async database =>
        {
            await using var hall = Hall.In(database);
            await hall.SellAsync();
        },
        ["Dapper"] = async database =>
        {
            await using var connection = new SqliteConnection(database.ConnectionString);
            await connection.ExecuteAsync(Insert, new { number = await connection.QuerySingleAsync<int>(Next) });
        },
        ["a statement of the schema first"] = async database =>
        {
            await using var connection = Open(database);
            await connection.ExecuteAsync(Hall.Schema);
            await connection.ExecuteAsync(
                $"{Hall.Schema}; {Insert}", new { number = await connection.ExecuteScalarAsync<int>($"{Hall.Schema}; {Next}") });
        },
    };

    private static readonly Dictionary<string, Func<ChaosSqlDatabase, Task>> Refused = new()
    {
        ["synchronously.*SELECT COUNT"] = database => Task.FromResult(Hall.In(database).Seats.Count()),
        ["synchronously.*SELECT 1"] = database => Task.FromResult(Open(database).Query<int>(Next)),
        ["synchronously.*COMMIT"] = async database =>
        {
            var transaction = Open(database).BeginTransaction();
            await transaction.Connection!.ExecuteAsync(Insert, new { number = 1 }, transaction);
            transaction.Commit();
        },
        ["SQLite that is not simulated"] = _ => new SqliteConnection("Data Source=:memory:").OpenAsync(),
        ["InMemory that is not simulated"] = _ => new Hall(new DbContextOptionsBuilder().UseInMemoryDatabase("hall").Options).SellAsync(),
        ["LiteDB that is not simulated"] = _ => Task.FromResult(new LiteDB.LiteDatabase(new MemoryStream())),
        ["without a statement"] = database => Task.FromResult(new SqliteBlob(Open(database), "Seats", "Price", rowid: 1)),
        ["has deleted hall"] = async database =>
        {
            await Hall.In(database).Database.EnsureDeletedAsync();
            await Hall.In(database).Database.EnsureCreatedAsync();
        },
    };

    private static readonly Dictionary<string, Func<Hall, Task>> Starts = new()
    {
        ["EnsureCreated"] = hall => Task.FromResult(hall.Database.EnsureCreated()),
        ["EnsureCreatedAsync"] = hall => hall.Database.EnsureCreatedAsync(),
        ["Migrate"] = hall => Task.Run(() => hall.Database.Migrate()),
        ["MigrateAsync"] = hall => hall.Database.MigrateAsync(),
        ["first data"] = hall => Task.FromResult(
            hall.Database.ExecuteSqlRaw($"{Hall.Schema}; INSERT OR IGNORE INTO Seats VALUES (1, 1, '0')")),
    };

    public static TheoryData<string> RaceNames => [.. Races.Keys];

    public static TheoryData<string> RefusedNames => [.. Refused.Keys];

    public static TheoryData<string> StartNames => [.. Starts.Keys];

    [Theory, MemberData(nameof(RaceNames))]
    public void A_missing_lock_is_detected_and_the_failure_summary_shows_the_SQL(string name)
    {
        var found = Assert.Throws<ChaosException>(() => RunBoxes(seed: 1, Races[name]));
        Assert.Matches(@"(?s)INSERT INTO Seats.*VALUES \((\d+).*INSERT INTO Seats.*VALUES \(\1.*Seat \1 is sold twice.$", found.Story);
    }

    [Fact]
    public void EF_Core_transactions_prevent_duplicate_sales_under_faults_and_replay_deterministically()
    {
        var histories = new List<string>();
        foreach (var seed in (int[])[1, 2, 1])
            histories.Add(RunBoxes(seed, async database =>
            {
                await using var hall = Hall.In(database);
                await using var transaction = await hall.Database.BeginTransactionAsync();
                await hall.SellAsync();
                await hall.Database.ExecuteSqlRawAsync("UPDATE Seats SET Price = abs(random() % 100) + unixepoch() WHERE Price + 0 = 0");
                await transaction.CommitAsync();
            }));
        Assert.Equal([0, 1, 0], histories.Select(history => histories.IndexOf(history)));
    }

    [Fact]
    public void Building_an_EF_Core_model_does_not_shift_the_applications_random_numbers()
    {
        var numbers = new HashSet<long>();
        for (var run = 0; run < 2; run++)
            RunCalm(async database =>
            {
                await using var context = new UnusedContext(new DbContextOptionsBuilder().UseSqlite(database.ConnectionString).Options);
                Assert.NotNull(context.Model);
                numbers.Add(Random.Shared.NextInt64());
            }, expected: "");
        Assert.Single(numbers);
    }

    /// <summary>
    /// A context type that no other test uses, so that EF Core has not cached its model and must build it during the first run.
    /// </summary>
    private sealed class UnusedContext(DbContextOptions options) : DbContext(options);

    [Fact]
    public void Injected_faults_drop_SQL_statements_drop_their_replies_or_execute_them_after_the_caller_gave_up()
    {
        var outcomes = new SortedSet<string>();
        RunStorm((world, database) =>
        {
            world.Computer("b");
            world.Computer("a").RunApplication(_ => Task.WhenAll(Enumerable.Range(0, 1500).Select(async number =>
            {
                await Task.Delay(Seconds(4 + number / 1000.0));
                await using var connection = Open(database);
                var error = await Record.ExceptionAsync(() => connection.ExecuteAsync(Insert, new { number }));
                if (error is not DbException { IsTransient: true })
                    return;
                await Task.Delay(100);
                var wasStored = await IsStored();
                await Task.Delay(Seconds(55));
                outcomes.Add($"{wasStored} {await IsStored()}");

                // The query mentions sqlite_schema because the simulator injects no faults into such statements.
                Task<bool> IsStored() => Open(database).ExecuteScalarAsync<bool>(
                    "SELECT count(*) > 0 FROM Seats, sqlite_schema WHERE Number = @number", new { number });
            })));
        });
        Assert.Equal(["False False", "False True", "True True"], outcomes);
    }

    [Theory]
    [InlineData(Next, false)]
    [InlineData($"-- update\nWITH \"Delete\" AS (SELECT replace('into', ';', '')) {Next}; {Next};", false)]
    [InlineData($"{Next}; DELETE FROM Seats", true)]
    [InlineData("WITH one AS (SELECT 1) UPDATE Seats SET Number = 7", true)]
    public void Under_read_committed_only_writes_take_the_database_write_lock(string first, bool locks) => RunCalm(async database =>
    {
        await using SqliteConnection one = Open(database), other = Open(database);
        await using var transaction = one.BeginTransaction(IsolationLevel.ReadCommitted);
        await one.ExecuteAsync(first, transaction: transaction);
        await Task.WhenAny(other.ExecuteAsync(Insert, new { number = 1 }), Task.Delay(Seconds(1)));
        Assert.Equal(locks ? 1 : 2, await one.ExecuteScalarAsync<int>(Next, transaction: transaction));
        await one.ExecuteAsync(Insert, new { number = 5 }, transaction);
        Assert.Equal(6, await one.ExecuteScalarAsync<int>(Next, transaction: transaction));
    }, "1");

    [Fact]
    public void Under_read_committed_a_read_transaction_can_commit_while_a_write_transaction_is_open() => RunCalm(async database =>
    {
        await using SqliteConnection writer = Open(database), reader = Open(database);
        await using var writing = writer.BeginTransaction();
        await writer.ExecuteAsync(Insert, new { number = 1 }, writing);
        await using var reading = reader.BeginTransaction(IsolationLevel.ReadCommitted);
        Assert.Equal(1, await reader.ExecuteScalarAsync<int>(Next, transaction: reading));
        await reading.CommitAsync();
        await writing.CommitAsync();
    }, "1");

    [Fact]
    public void Under_read_committed_losing_the_connection_during_a_read_aborts_the_transaction()
    {
        var losses = 0;
        RunStorm((world, database) =>
        {
            world.Computer("b");
            world.Computer("a").RunApplication(_ => Task.WhenAll(Enumerable.Range(0, 500).Select(async number =>
            {
                await Task.Delay(Seconds(4));
                await using var connection = Open(database);
                await using var transaction = connection.BeginTransaction(IsolationLevel.ReadCommitted);
                if (await Record.ExceptionAsync(() => connection.ExecuteAsync(Next, transaction: transaction)) is null)
                    return;
                await Assert.ThrowsAnyAsync<DbException>(() => connection.ExecuteAsync(Insert, new { number }, transaction));
                await Assert.ThrowsAnyAsync<DbException>(() => transaction.CommitAsync());
                losses++;
            })));
        });
        Assert.NotEqual(0, losses);
    }

    [Fact]
    public void A_transaction_that_loses_its_connection_is_never_partly_committed()
    {
        var errors = 0;
        RunStorm((world, database) =>
        {
            world.Computer("b");
            world.Computer("a").RunApplication(async _ =>
            {
                await using var connection = Open(database);
                for (var number = 0; ; number++, await Task.Delay(20))
                {
                    await using var transaction = connection.BeginTransaction();
                    await Try(() => connection.ExecuteAsync(Insert, new { number }, transaction));
                    transaction.Save("half");
                    await Try(() => connection.ExecuteAsync(Insert, new { number }, transaction));
                    await Try(() => transaction.CommitAsync());
                }
            });
            world.RequireAlways(database.NoRows("Whole", "SELECT 'A half.' FROM (SELECT count(*) n FROM Seats) WHERE n % 2"));
        }, Seconds(240));
        Assert.NotEqual(0, errors);

        async Task Try(Func<Task> call) => errors += await Record.ExceptionAsync(call) is DbException ? 1 : 0;
    }

    [Theory]
    [InlineData(false, "2")]
    [InlineData(true, "1 2")]
    public void Process_exit_rolls_back_an_open_transaction_unless_the_commit_was_already_sent(bool commits, string expected)
    {
        RunCalm(async (database, name) =>
        {
            await using var connection = Open(database);
            if (name == "b")
            {
                await Task.Delay(Seconds(1));
                await connection.ExecuteAsync(Insert, new { number = 2 });
                return;
            }
            if (await connection.ExecuteScalarAsync<long>(Next) > 1)
                return;
            var transaction = connection.BeginTransaction();
            await connection.ExecuteAsync(Insert, new { number = 1 }, transaction);
            await Task.Delay(Seconds(5));
            if (commits)
                _ = transaction.CommitAsync();
            Environment.Exit(1);
        }, expected);
    }

    [Fact]
    public void A_crash_frees_the_write_lock_and_invariants_see_committed_data_only() =>
        Chaos.Replay($"{Pair}\nat 10s crash c1 for 100s keep", async world =>
        {
            var database = NewDatabase(world);
            world.Computer("a").RunApplication(async _ =>
            {
                var transaction = Open(database).BeginTransaction();
                await transaction.Connection!.ExecuteAsync(Insert, new { number = 13 }, transaction);
                // Acting on a resource triggers an invariant check right here, while the insert is still uncommitted.
                world.Resource("ledger").Act(1);
            });
            world.Computer("b").RunApplication(async _ =>
            {
                await Task.Delay(Seconds(1));
                await Open(database).ExecuteAsync(Insert, new { number = 1 });
                world.Resource("done").Act(1);
            });
            world.RequireAlways(database.NoRows("Lucky", "SELECT NULL FROM Seats WHERE Number = 13"));
            await world.StormAsync(Faults.All, Seconds(20));
            Assert.Equal(10, Assert.Single(world.Resource("done").Acts).At.Ticks / TimeSpan.TicksPerSecond);
        });

    [Fact]
    public void A_writer_waits_for_the_database_lock_until_its_timeout_but_readers_are_not_blocked() => RunCalm(async database =>
    {
        await using SqliteConnection first = Open(database), second = Open(database);
        await first.ExecuteAsync("BEGIN IMMEDIATE");
        await first.ExecuteAsync(Insert, new { number = 1 });
        await second.ExecuteAsync("PRAGMA busy_timeout = 600000");
        Assert.Equal(1, await second.ExecuteScalarAsync<int>(Next));
        var error = await Assert.ThrowsAnyAsync<SqliteException>(() => second.ExecuteAsync(Insert, new { number = 2 }, commandTimeout: 5));
        Assert.Equal(5, error.SqliteErrorCode);
        var waiting = second.ExecuteAsync($"BEGIN; {Insert}; COMMIT", new { number = 3 });
        await Task.Delay(Seconds(1));
        await first.ExecuteAsync("COMMIT");
        await waiting;
    }, "1 3");

    [Fact]
    public void Savepoints_work_and_cancelled_or_partly_read_statements_still_take_effect() => RunCalm(async database =>
    {
        await using var connection = Open(database);
        await using (var transaction = await connection.BeginTransactionAsync())
        {
            await connection.ExecuteAsync(Insert, new { number = 1 }, transaction);
            await transaction.SaveAsync("one");
            await connection.ExecuteAsync(Insert, new { number = 2 }, transaction);
            await transaction.RollbackAsync("one");
            await transaction.CommitAsync();
        }
        await using (var disposed = connection.BeginTransaction())
            await connection.ExecuteAsync(Insert, new { number = 3 }, disposed);
        await using var command = new SqliteCommand($"{Next}; INSERT INTO Seats (Number) VALUES (4), (5) RETURNING Id", connection);
        var reader = await command.ExecuteReaderAsync();
        await reader.DisposeAsync();
        Assert.Equal(2, reader.RecordsAffected);
        var error = await Assert.ThrowsAsync<SqliteException>(() => connection.ExecuteAsync("INSERT INTO Seats (Id) VALUES (1)"));
        Assert.Equal(19, error.SqliteErrorCode);
        using var cancelling = new CancellationTokenSource();
        var sent = connection.ExecuteAsync(new CommandDefinition(Insert, new { number = 6 }, cancellationToken: cancelling.Token));
        await cancelling.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => sent);
    }, "1 4 5 6");

    [Fact]
    public void Simulated_query_results_have_the_same_values_and_types_as_in_real_SQLite() => RunCalm(async database =>
    {
        await using var connection = new SqliteConnection($"{database.ConnectionString};Foreign Keys=True");
        await connection.OpenAsync();
        connection.CreateFunction("twice", (int number) => 2 * number);
        await connection.ExecuteAsync("INSERT INTO Seats VALUES (1, NULL, '1.5'), (2, twice(4), '10.25')");
        using (var results = await connection.QueryMultipleAsync("SELECT Number FROM Seats; SELECT .1 + .2, x'', x'00FF', 'a' || char(0)"))
        {
            Assert.Equal([null, 8], await results.ReadAsync<int?>());
            var (real, empty, bytes, text) = await results.ReadSingleAsync<(double, byte[], byte[], string)>();
            Assert.Equal((0.1 + 0.2, "", "00FF", "a\0"), (real, Convert.ToHexString(empty), Convert.ToHexString(bytes), text));
        }
        using var table = new DataTable();
        table.Load(await connection.ExecuteReaderAsync("SELECT Number, Price FROM Seats"));
        Assert.Equal((typeof(long), 2), (table.Columns[0].DataType, table.Rows.Count));
        await using var hall = Hall.In(database);
        Assert.Equal(11.75m, await hall.Seats.SumAsync(static seat => seat.Price));
        Assert.Equal(1, await hall.Seats.Where(static seat => seat.Id == 1).ExecuteDeleteAsync());
        Assert.Equal("2023-11-14 22:13:20", await connection.ExecuteScalarAsync<string>("SELECT CURRENT_TIMESTAMP"));
    }, "8");

    [Fact]
    public void SqlFence_rejects_a_stale_token_and_KeepsAdvancing_ignores_uncommitted_transactions()
    {
        var found = Assert.Throws<ChaosException>(() => Chaos.Replay("members 1\nclient 1 program=a", async world =>
        {
            var database = NewDatabase(world);
            world.Computer("a").RunApplication(async _ =>
            {
                await using var connection = Open(database);
                await SqlFence.Sqlite.CreateTableAsync(connection);
                await Task.Delay(Seconds(4));
                await Sell(token: 2);
                Assert.IsType<StaleFencingTokenException>((await Record.ExceptionAsync(() => Sell(token: 1)))!.GetBaseException());
                await using var transaction = connection.BeginTransaction();
                await SqlFence.Sqlite.GuardAsync(transaction, "prices", token: 1);
            });
            await world.CalmAsync(Seconds(5));
            Assert.Equal([1], database.Query<int>("SELECT Number FROM Seats"));
            world.Require(database.NeverAcceptsOlder, database.Key("seats").KeepsAdvancing, database.Key("prices").KeepsAdvancing);

            async Task Sell(long token)
            {
                using var scope = FencingScope.Begin("seats", token);
                var options = new DbContextOptionsBuilder().UseSqlite(database.ConnectionString);
                await using var hall = new Hall(options.AddInterceptors(new FencingInterceptor(SqlFence.Sqlite)).Options);
                await hall.SellAsync();
            }
        }));
        Assert.Contains("No action on hall/prices", found.Story, StringComparison.Ordinal);
    }

    [Theory, MemberData(nameof(RefusedNames))]
    public void Database_access_that_would_hide_a_race_fails_the_run_even_if_the_error_is_caught(string what)
    {
        var found = Assert.Throws<ChaosException>(() => RunCalm(
            database => HostOf(async stopping =>
            {
                await Task.Delay(100, stopping);
                _ = await Record.ExceptionAsync(() => Refused[what](database));
            }).RunAsync(),
            expected: ""));
        Assert.Matches($"a left the simulation: it .*{what}", found.Message);
    }

    [Fact]
    public void An_app_without_an_IHost_fails_the_run_if_it_uses_synchronous_SQL_or_a_connection_opened_by_the_test()
    {
        Assert.Equal("Escape", Assert.Throws<ChaosException>(() => RunCalm(async database =>
        {
            await Task.Delay(100);
            Open(database).Execute(Next);
        }, "")).Verdict);
        using var shared = new SqliteConnection("Data Source=:memory:");
        shared.Open();
        Assert.Equal("Escape", Assert.Throws<ChaosException>(() => RunAlone(() => shared.ExecuteAsync("SELECT 1"))).Verdict);
    }

    [Theory, MemberData(nameof(StartNames))]
    public void Two_app_instances_can_create_the_schema_concurrently(string start) => Chaos.Replay(seed: 1, async world =>
    {
        world.Ensemble(members: 1);
        var database = world.SqlDatabase("hall");
        foreach (var name in (string[])["a", "b"])
            world.Computer(name).RunApplication(async _ =>
            {
                var builder = Host.CreateApplicationBuilder();
                Assert.Equal(database.ConnectionString, builder.Configuration.GetConnectionString("Default"));
                builder.Services.AddDbContext<Hall>(static options => options.UseInMemoryDatabase("a provider that the test replaces"));
                var host = builder.Build();
                await Task.Delay(Seconds(2));
                await using var scope = host.Services.CreateAsyncScope();
                var hall = scope.ServiceProvider.GetRequiredService<Hall>();
                await Starts[start](hall);
                await host.StartAsync();
                await hall.SellAsync();
            }).UseDatabase(database, "Default").UseDbContext<Hall>(database);
        world.RequireAlways(database.NoRows("Positive", "SELECT 1 FROM Seats WHERE Number < 1"));
        await world.CalmAsync(Seconds(90));
        using var check = Hall.In(database);
        Assert.InRange(check.Seats.Count(), 2, 3);
        await world.CalmAsync(Seconds(1));
    });

    [Fact]
    public void An_invariant_that_queries_a_nonexistent_table_fails_the_run()
    {
        var found = Assert.Throws<ChaosException>(() => RunStorm((world, database) =>
        {
            world.Computer("a");
            world.Computer("b");
            world.RequireAlways(database.NoRows("Typo", "SELECT 1 FROM Saets"));
        }));
        Assert.Contains("no such table: Saets", found.Message, StringComparison.Ordinal);
    }

    /// <summary>Leftover connections must be closed, because Windows cannot delete the database file while one is open.</summary>
    [Fact]
    public void SQL_connections_that_applications_leave_open_are_closed_when_the_simulation_ends()
    {
        List<SqliteConnection> opened = [];
        RunCalm(
            database =>
            {
                opened.Add(Open(database));
                return Task.Delay(Timeout.Infinite);
            },
            expected: "");
        Assert.NotEmpty(opened);
        Assert.All(opened, static connection => Assert.True(connection.Handle!.IsClosed));
    }

    private static SqliteConnection Open(ChaosSqlDatabase database)
    {
        var connection = new SqliteConnection(database.ConnectionString);
        connection.Open();
        return connection;
    }

    private static ChaosSqlDatabase NewDatabase(ChaosWorld world)
    {
        var database = world.SqlDatabase("hall");
        database.Query<string>(Hall.Schema);
        return database;
    }

    private static void RunStorm(Action<ChaosWorld, ChaosSqlDatabase> describe, TimeSpan? storm = null) =>
        Chaos.Replay(Pair, async world =>
        {
            describe(world, NewDatabase(world));
            await world.StormAsync(Faults.All, storm ?? Seconds(100));
        });

    private static void RunCalm(Func<ChaosSqlDatabase, Task> main, string expected) =>
        RunCalm((database, name) => name == "a" ? main(database) : Task.CompletedTask, expected);

    /// <summary>
    /// Runs <paramref name="main"/> on machines a and b without faults. Then asserts that the sold seat numbers, in order of sale, equal
    /// <paramref name="expected"/>.
    /// </summary>
    private static void RunCalm(Func<ChaosSqlDatabase, string, Task> main, string expected) =>
        Chaos.Replay(Pair, async world =>
        {
            var database = NewDatabase(world);
            foreach (var name in (string[])["a", "b"])
                world.Computer(name).RunApplication(_ => main(database, name));
            await world.CalmAsync(Seconds(30));
            Assert.Equal(expected, string.Join(' ', database.Query<long>("SELECT Number FROM Seats ORDER BY Id")));
        });

    /// <summary>
    /// Has two machines sell seats under injected faults, and checks that no seat is sold twice. Returns the stored prices, so that runs
    /// can be compared. An application that loses its database connection is restarted.
    /// </summary>
    private static string RunBoxes(int seed, Func<ChaosSqlDatabase, Task> sell)
    {
        var prices = "";
        Chaos.Replay($"seed {seed}\n{Pair}\nat 9s pause c1 for 40s\nat 60s crash c2 for 1s keep", World);
        return prices;

        async Task World(ChaosWorld world)
        {
            var database = NewDatabase(world);
            foreach (var name in (string[])["a", "b"])
                world.Computer(name).RunApplication(async _ =>
                {
                    for (; ; await Task.Delay(Random.Shared.Next(1000)))
                        await sell(database);
                });
            world.RequireAlways(database.NoRows(
                "SoldOnce", "SELECT format('Seat %d is sold twice.', Number) FROM Seats GROUP BY Number HAVING count(*) > 1"));
            await world.StormAsync(Faults.All, Seconds(120));
            prices = string.Join(' ', database.Query<string>("SELECT Price FROM Seats"));
            Assert.NotEmpty(prices);
        }
    }
}
