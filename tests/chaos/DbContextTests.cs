using System.ComponentModel.DataAnnotations;
using System.Data;
using System.Runtime.Loader;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace Quorate.Tests.Hosting;

/// <summary>Tests that EF Core contexts configured for PostgreSQL or SQL Server run against the simulated database.</summary>
[NeedsDotnet10]
public class DbContextTests
{
    private const string SeatsMigration = "20260101000000_Seats";

    private static readonly Dictionary<string, Action<IServiceCollection>> Retrying = new()
    {
        ["PostgreSQL"] = services => services.AddDbContext<Hall>(options =>
            options.UseNpgsql("Host=sql", sql => sql.EnableRetryOnFailure(3).CommandTimeout(7).SetPostgresVersion(15, 0))),
        ["SQL Server in a pool"] = services => services.AddDbContextPool<Hall>(options =>
            options.UseSqlServer("Server=sql", sql => sql.EnableRetryOnFailure(3).CommandTimeout(7).UseCompatibilityLevel(160))),
        ["a pooled factory"] = services => services.AddPooledDbContextFactory<Hall>(options =>
            options.UseNpgsql("Host=sql", sql => sql.EnableRetryOnFailure(3).CommandTimeout(7))),
    };

    private static readonly Dictionary<string, Action<ChaosWorld>> Reported = new()
    {
        ["no DbContextOptions<Hall>"] = world => Start<Hall>(world, _ => { }),
        ["EnumDefinitions is an option"] = world => Start<Hall>(world, services =>
            services.AddDbContext<Hall>(options => options.UseNpgsql("Host=sql", sql => sql.MapEnum<DayOfWeek>()))),
        ["NeverRetries would not retry"] = world => Start<Hall>(world, services =>
            services.AddDbContext<Hall>(options => options.UseNpgsql(sql => sql.ExecutionStrategy(needs => new NeverRetries(needs))))),
        ["OnConfiguring chooses"] = world => Start<SelfConfigured>(world, services => services.AddDbContext<SelfConfigured>()),
        ["not in OnConfiguring"] = world => Start<SelfConfigured>(world, OnPostgreSql<SelfConfigured>),
        ["Accounts.Version is a row version"] = world => Start<Till<uint>>(world, OnPostgreSql<Till<uint>>, createSchema: false),
        ["neither a byte array"] = world => Start<Till<DateTime>>(world, OnPostgreSql<Till<DateTime>>),
        ["without: [\"1_Sql\", \"2_Rows\", \"3_Index\"]"] = world => Start<Archive>(world, OnPostgreSql<Archive>),
        ["Seats is a table in several schemas"] = world =>
        {
            Start<Hall>(world, OnPostgreSql<Hall>);
            world.Computer("archive").RunApplication(_ => new HostBuilder().ConfigureServices(OnPostgreSql<Archive>).StartAsync())
                .UseDbContext<Archive>(world.SqlDatabase("hall"));
        },
    };

    public static TheoryData<string> RetryingNames => [.. Retrying.Keys];

    public static TheoryData<string> ReportedNames => [.. Reported.Keys];

    [Theory]
    [InlineData(IsolationLevel.Unspecified, "1 1"), InlineData(IsolationLevel.ReadCommitted, "1 1")]
    [InlineData(IsolationLevel.Serializable, "1 2"), InlineData(IsolationLevel.Snapshot, "1 2")]
    public void Read_then_insert_races_except_under_serializable_or_snapshot_isolation(IsolationLevel level, string seats) =>
        Run(world => Start<Hall>(world, OnPostgreSql<Hall>, hall => SellSlowly(hall, level)), "SELECT Number FROM Seats", seats);

    [Theory, InlineData(true), InlineData(false)]
    public void UseDbContext_keeps_the_FencingInterceptor_so_fenced_transactions_do_not_race(bool isPostgreSql)
    {
        var fence = isPostgreSql ? SqlFence.PostgreSql.WithIdleTimeout(Seconds(3)) : SqlFence.SqlServer;
        Run(world => Start<Hall>(world, Add, Sell), "SELECT Number FROM Seats", "1 2");

        void Add(IServiceCollection services) =>
            services.AddDbContext<Hall>(options => options.UseNpgsql().AddInterceptors(new FencingInterceptor(fence)));

        async Task Sell(Hall hall)
        {
            await hall.Database.OpenConnectionAsync();
            await fence.CreateTableAsync(hall.Database.GetDbConnection());
            using var scope = FencingScope.Begin("seats", 1);
            await SellSlowly(hall, IsolationLevel.Unspecified);
        }
    }

    [Theory, InlineData(""), InlineData("1_Fences")]
    public void A_migration_that_creates_the_token_table_is_carried_over(string without)
    {
        Run(world => Start<Fenced>(world, Add, Sell, without: without), "SELECT token FROM quorate_fences", "7");

        static void Add(IServiceCollection services) => services.AddDbContext<Fenced>(static options =>
            options.UseNpgsql("Host=sql").AddInterceptors(new FencingInterceptor(SqlFence.PostgreSql)));

        static async Task Sell(Fenced hall)
        {
            using var scope = FencingScope.Begin("seats", 7);
            hall.Add(new Seat());
            await hall.SaveChangesAsync();
        }
    }

    [Theory, InlineData("Npgsql", true), InlineData("Npgsql", false), InlineData("SqlClient", true)]
    public void Code_that_opens_the_simulated_database_with_another_driver_is_told_to_use_SQLite(string driver, bool isLogged)
    {
        var found = Assert.Throws<ChaosException>(() => Run(Describe, "SELECT 1", "1"));
        Assert.Contains("opens a SqliteConnection", found.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("ExpectException", found.Message, StringComparison.Ordinal);

        void Describe(ChaosWorld world)
        {
            var database = world.SqlDatabase("hall");
            world.Computer("a").RunApplication(_ => isLogged ? HostOf(Open).RunAsync() : Open(default));

            async Task Open(CancellationToken cancel)
            {
                await using System.Data.Common.DbConnection connection = driver == "Npgsql"
                    ? new Npgsql.NpgsqlConnection(database.ConnectionString)
                    : new Microsoft.Data.SqlClient.SqlConnection(database.ConnectionString);
                await connection.OpenAsync(cancel);
            }
        }
    }

    [Theory, MemberData(nameof(RetryingNames))]
    public void UseDbContext_keeps_retry_and_timeout_options_and_treats_migrations_as_applied(string name) => Run(
        world => Start<Hall>(world, Retrying[name], static async hall =>
        {
            await hall.Database.MigrateAsync();
            Assert.Equal(7, hall.Database.GetCommandTimeout());
            var attempts = 0;
            await Assert.ThrowsAsync<RetryLimitExceededException>(() => hall.Database.CreateExecutionStrategy().ExecuteAsync(() =>
            {
                attempts++;
                return Task.FromException(Simulation.Sql.TransientSqlException.ConnectionLost("hall"));
            }));
            hall.Add(new Seat { Number = attempts });
            await hall.SaveChangesAsync();
        }),
        "SELECT Number FROM Seats", "4 4");

    [Fact]
    public void A_row_version_rejects_the_second_of_two_concurrent_updates()
    {
        Run(static world => Start<Till<byte[]>>(world, OnPostgreSql<Till<byte[]>>, Deposit), "SELECT Balance FROM Accounts", "4");
        Run(static world => Start<Till<uint>>(world, OnPostgreSql<Till<uint>>, Deposit), "SELECT Balance FROM Accounts", "4");

        static async Task Deposit<T>(Till<T> till)
        {
            var account = await till.Accounts.SingleAsync();
            await Task.Delay(Seconds(Environment.MachineName == "a" ? 1 : 2));
            account.Balance++;
            if (Environment.MachineName == "b")
            {
                await Assert.ThrowsAsync<DbUpdateConcurrencyException>(() => till.SaveChangesAsync());
                await till.Entry(account).ReloadAsync();
                account.Balance++;
            }
            await till.SaveChangesAsync();
            // This second save succeeds only if the previous one refreshed the entity's row version.
            account.Balance++;
            await till.SaveChangesAsync();
        }
    }

    [Theory, MemberData(nameof(ReportedNames))]
    public void DbContext_features_that_cannot_be_simulated_are_reported(string message)
    {
        var found = Assert.Throws<ChaosException>(() => Run(Reported[message], "SELECT 1", "1"));
        Assert.Contains(message, found.Message, StringComparison.Ordinal);
        Assert.Equal("Escape", found.Verdict);
    }

    [Fact]
    public void The_chaos_assemblys_types_can_be_loaded_without_EF_Core() =>
        Assert.NotEmpty(new WithoutEntityFramework().LoadFromAssemblyPath(typeof(ChaosApplication).Assembly.Location).GetTypes());

    private static void OnPostgreSql<T>(IServiceCollection services) where T : DbContext =>
        services.AddDbContext<T>(static options => options.UseNpgsql("Host=sql"));

    private static async Task SellSlowly(Hall hall, IsolationLevel level)
    {
        await using var transaction = await hall.Database.BeginTransactionAsync(level);
        hall.Add(new Seat { Number = 1 + await hall.Seats.CountAsync() });
        await Task.Delay(Seconds(1));
        await hall.SaveChangesAsync();
        await transaction.CommitAsync();
    }

    /// <summary>Starts the same application on machines a and b. Each runs the given work once.</summary>
    private static void Start<T>(
        ChaosWorld world, Action<IServiceCollection> add, Func<T, Task>? work = null, bool createSchema = true,
        string without = SeatsMigration)
        where T : DbContext
    {
        foreach (var name in (string[])["a", "b"])
            world.Computer(name).RunApplication(async _ =>
            {
                var builder = Host.CreateEmptyApplicationBuilder(new());
                add(builder.Services);
                var host = builder.Build();
                await host.StartAsync();
                await using var scope = host.Services.CreateAsyncScope();
                if (work is not null)
                    await work(scope.ServiceProvider.GetRequiredService<T>());
            }).UseDbContext<T>(world.SqlDatabase("hall"), createSchema, [without]);
    }

    private static void Run(Action<ChaosWorld> describe, string query, string expected) => Chaos.Replay(seed: 1, async world =>
    {
        world.Ensemble(members: 1);
        describe(world);
        await world.CalmAsync(Seconds(20));
        Assert.Equal(expected, string.Join(' ', world.SqlDatabase("hall").Query<long>(query)));
    });

    private sealed class Account<T>
    {
        public int Id { get; set; }

        public int Balance { get; set; }

        [Timestamp, Required]
        public T Version { get; set; } = default!;
    }

    private sealed class Till<T>(DbContextOptions options) : DbContext(options)
    {
        public DbSet<Account<T>> Accounts => Set<Account<T>>();

        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.HasDefaultSchema("till").Entity<Account<T>>().HasData(new Account<T> { Id = 1 });
    }

    private sealed class Archive(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Seat>().ToTable("Seats", "old").HasIndex(static seat => seat.Number).IsUnique();
    }

    [DbContext(typeof(Archive)), Migration("1_Sql")]
    private sealed class ConditionalSql : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder)
        {
            if (migrationBuilder.IsNpgsql())
                migrationBuilder.Sql("CREATE EXTENSION citext");
        }
    }

    [DbContext(typeof(Archive)), Migration("2_Rows")]
    private sealed class OwnRows : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.InsertData("Seats", "Id", 1, "old");
    }

    [DbContext(typeof(Archive)), Migration("3_Index")]
    private sealed class OwnIndex : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.CreateIndex("a", "Seats", "Price", "old", true);
    }

    [DbContext(typeof(Archive)), Migration("4_IndexOfModel")]
    private sealed class IndexOfModel : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.CreateIndex("b", "Seats", "Number", "old", true);
    }

    private sealed class Fenced(DbContextOptions options) : DbContext(options)
    {
        public DbSet<Seat> Seats => Set<Seat>();
    }

    [DbContext(typeof(Fenced)), Migration("1_Fences")]
    private sealed class TokenTable : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql(SqlFence.PostgreSql.CreateTableSql);
    }

    private sealed class SelfConfigured(DbContextOptions options) : DbContext(options)
    {
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.UseNpgsql("Host=sql");
    }

    private sealed class NeverRetries(ExecutionStrategyDependencies needs) : ExecutionStrategy(needs, 3, Seconds(1))
    {
        protected override bool ShouldRetryOn(Exception exception) => false;
    }

    private sealed class WithoutEntityFramework : AssemblyLoadContext
    {
        protected override System.Reflection.Assembly? Load(System.Reflection.AssemblyName assemblyName) =>
            assemblyName.Name!.Contains("EntityFramework", StringComparison.Ordinal) ? throw new FileNotFoundException() : null;
    }
}
