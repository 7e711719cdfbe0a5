using Quorate.Kernel;
using Quorate.Kernel.Primitives;

namespace Quorate.Simulation.Costs;

/// <summary>A search for expensive requests. It keeps the worst case for each request and objective, and mutates those cases.</summary>
/// <param name="seed">Decides all variations.</param>
/// <param name="sizeMax">The largest <see cref="CostCase.Size"/> to try.</param>
internal sealed class CostSearch(ulong seed, long sizeMax)
{
    private static readonly CostRequest[] Requests = Enum.GetValues<CostRequest>();

    /// <summary>What the search maximises.</summary>
    private static readonly Func<Cost, double>[] Objectives = [static cost => cost.ShareOfBudget, static cost => cost.WorkPerByte];

    private readonly SeededRandom _random = new(seed);
    private readonly Dictionary<(CostRequest, Func<Cost, double>), Cost> _worst = [];

    /// <summary>Runs trials, and stops at the first that exceeds its budget.</summary>
    /// <returns>
    /// The cost of the over-budget case, after shrinking the dimensions that do not contribute; null if all trials stayed within budget.
    /// </returns>
    public Cost? Run(int trials)
    {
        for (var trial = 0; trial < trials; trial++)
        {
            var cost = new CostTrial(Draw()).Measure();
            if (cost.IsOverBudget)
                return Simplified(cost, static other => other.IsOverBudget);
            foreach (var objective in Objectives)
                if (!_worst.TryGetValue((cost.Case.Request, objective), out var known) || objective(cost) >= objective(known))
                    _worst[(cost.Case.Request, objective)] = cost;
        }
        return null;
    }

    /// <summary>
    /// Returns the worst case found for each request kind, worst first. A dimension is reset to its minimum if the case still reaches 99%
    /// of its score.
    /// </summary>
    public IEnumerable<Cost> Worst(Func<Cost, double> objective) => _worst.Values.OrderByDescending(objective)
        .DistinctBy(static cost => cost.Case.Request).Select(cost => Simplified(cost, other => objective(other) >= 0.99 * objective(cost)));

    private static Cost Simplified(Cost cost, Func<Cost, bool> isAsBad)
    {
        foreach (var dimension in CostCase.Dimensions)
            if (new CostTrial(cost.Case.With(dimension, 0)).Measure() is var simpler && isAsBad(simpler))
                cost = simpler;
        return cost;
    }

    /// <summary>
    /// Picks the next case: usually a mutation of a known worst case, and sometimes a fresh random one, because a hidden cost often appears
    /// only when several dimensions are large together.
    /// </summary>
    private CostCase Draw()
    {
        var isFresh = !_worst.TryGetValue((Any(Requests), Any(Objectives)), out var known) || _random.Below(3) == 0;
        var drawn = isFresh ? new(Any(Requests)) : _random.Below(4) == 0 ? known!.Case.With(Any(Requests)) : known!.Case;
        foreach (var dimension in CostCase.Dimensions)
            if (_random.Below(isFresh ? 2u : 8u) == 0)
                drawn = Varied(drawn, dimension);
        while (drawn.Size > sizeMax)
        {
            // The case is too large. Of eight random dimensions, halve the one that shrinks it most, so that cheap dimensions stay large.
            var halved = Enumerable.Range(0, 8).Select(_ => Any(CostCase.Dimensions)).Select(cut => drawn.With(cut, drawn[cut] / 2));
            drawn = halved.Prepend(drawn).MinBy(static smaller => smaller.Size)!;
        }
        return drawn;
    }

    private CostCase Varied(CostCase drawn, Dimension dimension)
    {
        var most = CostCase.RangeOf(dimension).Most;
        return drawn.With(dimension, _random.Below(4) switch
        {
            0 => drawn[dimension] * 2L + 1,
            1 => most >> (int)_random.Below((ulong)int.Log2(most) + 2),
            _ => (long)_random.Below((ulong)most + 1),
        });
    }

    private T Any<T>(T[] items) => items[_random.Below((ulong)items.Length)];
}
