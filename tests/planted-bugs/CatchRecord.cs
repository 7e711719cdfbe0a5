using System.Globalization;
using System.IO;
using System.Text;
using Quorate.Simulation;

namespace Quorate.PlantedBugs;

/// <summary>
/// Reads and writes <c>tests/planted-bugs/catches.txt</c>, which records for each planted bug a simulator seed that exposes it.
/// </summary>
internal static class CatchRecord
{
    private const string Heading =
        "# What the swarm caught, where: bug, checker, world, seed, members. Written by quorate-planted-bugs --record.";
    private const string TableHead = "| planted bug | after | caught by | world |\n|---|---|---|---|\n";
    private const string NoWorld = "-";
    private static readonly Lock Gate = new();

    /// <summary>The root of the repository.</summary>
    public static string Root { get; } = FindRoot();

    private static string Catches => Path.Combine(Root, "tests", "planted-bugs", "catches.txt");

    /// <summary>Returns the entries of catches.txt, which are sorted by bug. Lines for bugs that no longer exist are skipped.</summary>
    public static List<Catch> Read() =>
        File.Exists(Catches)
            ? [.. File.ReadLines(Catches).Where(static line => Enum.IsDefined(typeof(Bug), line.Split(' ')[0])).Select(Parse)]
            : [];

    /// <summary>Saves the given entry to catches.txt, replacing any earlier entry for the same bug.</summary>
    public static void Add(Catch caught)
    {
        lock (Gate)
        {
            var all = Read();
            all.RemoveAll(old => old.Bug == caught.Bug);
            all.Add(caught);
            all.Sort(static (a, b) => a.Bug.CompareTo(b.Bug));
            File.WriteAllText(Catches, $"{Heading}\n{string.Concat(all.Select(static line => Print(line) + "\n"))}");
        }
    }

    /// <summary>Formats the records as the Markdown table that <c>--table</c> prints.</summary>
    public static string Table(IReadOnlyList<Catch> all)
    {
        var text = new StringBuilder(TableHead);
        foreach (var caught in all)
            text.Append(
                CultureInfo.InvariantCulture,
                $"| `{caught.Bug}`: {caught.Bug.Planted().What} | {caught.Bug.Planted().After} | `{caught.Checker}` | "
                + $"{caught.World?.Name ?? NoWorld} |\n");
        return text.ToString();
    }

    private static string Print(Catch caught) => string.Create(
        CultureInfo.InvariantCulture, $"{caught.Bug} {caught.Checker} {caught.World?.Name ?? NoWorld} {caught.Seed} {caught.Members}");

    private static Catch Parse(string line)
    {
        if (line.Split(' ') is not [var bug, var checker, var name, var seed, var members])
            throw new FormatException($"A line of {Catches} needs a bug, a checker, a world, a seed and the members: {line}");
        var world = name == NoWorld ? null : WorldKinds.Named(name);
        return new(
            Enum.Parse<Bug>(bug), checker, world, ulong.Parse(seed, CultureInfo.InvariantCulture),
            int.Parse(members, CultureInfo.InvariantCulture));
    }

    private static string FindRoot()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder!.FullName, "Kernel.sln")))
            folder = folder.Parent;
        return folder.FullName;
    }
}
