namespace Quorate.Simulation;

/// <summary>
/// One server's entry in the autopilot's members file. Scenarios write it as <c>3</c>, <c>3:observer</c>, <c>3:moved</c> or
/// <c>3:observer:moved</c>.
/// </summary>
/// <param name="Id">The server.</param>
/// <param name="IsObserver">Whether the server should be a non-voting observer.</param>
/// <param name="HasMoved">Whether the entry lists the server's alternative address instead of its initial one.</param>
internal readonly record struct WantedLine(ServerId Id, bool IsObserver = false, bool HasMoved = false)
{
    private const string Observer = "observer", Moved = "moved";

    /// <exception cref="FormatException">The text is not a valid line.</exception>
    public static WantedLine Parse(string text)
    {
        var words = text.Split(':');
        if (words.Skip(1).Except([Observer, Moved]).FirstOrDefault() is { } unknown)
            throw new FormatException($"'{unknown}' is not valid for a wanted server, only {Observer} and {Moved}");
        return new(ScenarioValueText.ParseId(words[0]), words.Contains(Observer), words.Contains(Moved));
    }

    /// <summary>Returns a server's host name, which is the prefix of both of its addresses.</summary>
    public static string HostOf(ServerId id) => $"server-{id}";

    public EnsembleMember ToLine()
    {
        var host = HostOf(Id) + (HasMoved ? ".west" : ".east");
        return new(Id, $"{host}:2888:3888", $"{host}:2181", IsObserver);
    }

    public override string ToString() => Id + (IsObserver ? $":{Observer}" : "") + (HasMoved ? $":{Moved}" : "");
}
