namespace Quorate.Simulation.Programs;

/// <summary>The attempts of the programs on a computer to open a session. Failures that a fault can cause are ignored.</summary>
internal sealed class ConnectionAttempts
{
    /// <summary>A host from the first connection string that names no member, or null.</summary>
    public string? UnknownServer { get; set; }

    /// <summary>The connection strings that have opened a session.</summary>
    public HashSet<string> Opened { get; } = new(StringComparer.Ordinal);

    /// <summary>The connection strings that have failed for a mistake such as a missing chroot, each with the error message.</summary>
    public OrderedDictionary<string, string> Mistakes { get; } = new(StringComparer.Ordinal);

    public void Ended(string servers, Exception? problem)
    {
        if (problem is null)
            Opened.Add(servers);
        else if (problem is ArgumentException or AuthFailedException)
            Mistakes[servers] = problem.Message;
    }
}
