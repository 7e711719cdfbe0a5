namespace Quorate.Tests.Hosts.Recipes;

internal static class KnownServices
{
    /// <summary>Waits until the given registry has loaded the list of service names, and returns that list.</summary>
    public static async ValueTask<IReadOnlyList<string>> KnownNames(this ServiceRegistry registry, CancellationToken cancel)
    {
        while (true)
        {
            var (names, changed) = registry.WatchServices();
            if (names is not null)
                return names;
            await changed.WaitFor(cancel);
        }
    }
}
