namespace Quorate.Simulation;

/// <summary>A line in a file of wanted members, written as in 3, 3:observer, 3:moved and 3:observer:moved.</summary>
/// <param name="Id">The server.</param>
/// <param name="IsObserver">Whether the server is to have no vote.</param>
/// <param name="HasMoved">Whether the line has the second of the two addresses that each server can have.</param>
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
