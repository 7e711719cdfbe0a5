namespace Quorate.Simulation.Checking;

/// <summary>A value and the zxid at which it took effect, linked to the previous value, so that any past state can be read.</summary>
internal sealed class VersionChain<T>(Zxid from, T? value, VersionChain<T>? before) where T : class
{
    public Zxid From => from;

    public T? Value => value;

    public VersionChain<T>? Before => before;
}

/// <summary>Extension methods for version chains. A null chain is treated as empty.</summary>
internal static class VersionChains
{
    /// <summary>Returns the value as of <paramref name="zxid"/>, inclusive. The search starts at the newest version.</summary>
    public static T? At<T>(this VersionChain<T>? newest, Zxid zxid) where T : class
    {
        var version = newest;
        while (version is not null && version.From > zxid)
            version = version.Before;
        return version?.Value;
    }
}
