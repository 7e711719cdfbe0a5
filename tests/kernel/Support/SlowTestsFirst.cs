using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

namespace Quorate.Tests.Support;

/// <summary>
/// Starts long-running tests first, so that no core is idle at the end of a run: collections of several classes, then slow classes, then
/// the rest. Within each group the order is random.
/// </summary>
internal sealed class SlowTestsFirst : ITestCollectionOrderer
{
    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection =>
        [.. testCollections.Shuffle().OrderBy(static collection => ClassOf(collection) switch
        {
            null => 0,
            var type when type.IsDefined(typeof(SlowAttribute), inherit: true) => 1,
            _ => 2,
        })];

    /// <summary>
    /// Returns the test class of a single-class collection, parsed from xUnit's display name "Test collection for CLASS (id: ...)". Returns
    /// null for any other collection.
    /// </summary>
    private static Type? ClassOf(ITestCollection collection) =>
        collection.TestCollectionDisplayName.Split(' ') is ["Test", "collection", "for", var name, ..]
            ? Assembly.GetEntryAssembly()!.GetType(name)
            : null;
}
