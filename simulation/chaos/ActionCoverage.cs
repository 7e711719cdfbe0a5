using System.Text.RegularExpressions;
using Check = (string Requirement, string Resource);

namespace Quorate.Simulation;

/// <summary>Finds a requirement that held in all seeds only because it saw no action, as one with a misspelt key does.</summary>
/// <remarks>
/// A seed may be quiet, so a name that only some seeds use is judged together with its counterparts: the names that differ from it only in
/// numbers and GUIDs, and those that other seeds require in its place.
/// </remarks>
internal sealed partial class ActionCoverage
{
    private readonly List<OrderedDictionary<Check, bool>> _seeds = [];

    /// <summary>Adds the requirements of a seed, in the order of their first check, and whether each saw an action.</summary>
    public void Add(OrderedDictionary<Check, bool> sawAction) => _seeds.Add(sawAction);

    /// <summary>Returns the first requirement that has checked nothing, or null.</summary>
    public Check? FindIdle()
    {
        var all = _seeds.SelectMany(static seed => seed).ToList();
        var active = all.Where(static use => use.Value).Select(static use => use.Key).ToHashSet();
        var constant = all.CountBy(static use => use.Key).Where(uses => uses.Value == _seeds.Count).Select(static uses => uses.Key)
            .ToHashSet();
        var varying = _seeds.SelectMany(seed => seed.Keys.Where(check => !constant.Contains(check)).Index()).ToList();
        var activeShapes = active.Select(ShapeOf).ToHashSet();
        var activePlaces = varying.Where(use => active.Contains(use.Item)).Select(static use => use.Index).ToHashSet();
        var excused = varying.Where(use => activePlaces.Contains(use.Index) || activeShapes.Contains(ShapeOf(use.Item)))
            .Select(static use => use.Item);
        return all.Select(static use => use.Key).Except(active).Except(excused).Select(static check => (Check?)check).FirstOrDefault();
    }

    private static Check ShapeOf(Check check) => (check.Requirement, GuidOrNumber().Replace(check.Resource, "#"));

    [GeneratedRegex("[0-9a-fA-F]{8}(-?[0-9a-fA-F]{4}){3}-?[0-9a-fA-F]{12}|[0-9]+")]
    private static partial Regex GuidOrNumber();
}
