using System.Globalization;
using Quorate.Simulation.Costs;

namespace Quorate.Bench;

/// <summary>Searches for the requests that cost a server the most work, and prints the worst five.</summary>
internal static class WorstCases
{
    /// <summary>Runs the <c>work [TRIALS [KIB [SEED]]]</c> subcommand. The exit code is 1 if a request exceeds its work budget.</summary>
    public static int Run(string[] arguments)
    {
        int Argument(int at, int otherwise) => at < arguments.Length ? int.Parse(arguments[at], CultureInfo.InvariantCulture) : otherwise;

        var search = new CostSearch((ulong)Argument(2, 1), Argument(1, 4096) * 1024L);
        if (search.Run(Argument(0, 10_000)) is { } finding)
        {
            Console.WriteLine($"Above the budget: {finding}");
            return 1;
        }
        Print(search.Worst(static cost => cost.WorkPerByte));
        Print(search.Worst(static cost => cost.ShareOfBudget));
        return 0;
    }

    private static void Print(IEnumerable<Cost> costs)
    {
        Console.WriteLine("| request and state | traffic, bytes | touched, bytes | per byte | of the budget |\n|---|---:|---:|---:|---:|");
        foreach (var cost in costs.Take(5))
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"| {cost.Case} | {cost.Traffic:N0} | {cost.Work:N0} | {cost.WorkPerByte:N0} | {cost.ShareOfBudget:P0} |"));
        Console.WriteLine();
    }
}
