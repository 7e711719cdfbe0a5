using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Quorate.Tests.Hosting;

/// <summary>An EF Core context for the sold seats of a concert hall.</summary>
internal sealed class Hall(DbContextOptions options) : DbContext(options)
{
    public const string Schema = "CREATE TABLE IF NOT EXISTS Seats (Id INTEGER PRIMARY KEY, Number INTEGER, Price TEXT DEFAULT '0')";

    public DbSet<Seat> Seats => Set<Seat>();

    public static Hall In(ChaosSqlDatabase database) => new(new DbContextOptionsBuilder().UseSqlite(database.ConnectionString).Options);

    /// <summary>
    /// Reads the highest sold seat number and sells the next one. Without a lock or a transaction, two callers can sell the same seat.
    /// </summary>
    public async Task SellAsync()
    {
        Add(new Seat { Number = 1 + (await Seats.MaxAsync(static seat => (int?)seat.Number) ?? 0) });
        await SaveChangesAsync();
    }
}

internal sealed class Seat
{
    public int Id { get; set; }

    public int Number { get; set; }

    public decimal Price { get; set; }
}

[DbContext(typeof(Hall)), Migration("20260101000000_Seats")]
internal sealed class SeatsMigration : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.Sql("CREATE TABLE Seats (Id INTEGER PRIMARY KEY, Number INTEGER, Price TEXT)");
        migrationBuilder.Sql("INSERT INTO Seats VALUES (1, 1, '0')");
    }
}
