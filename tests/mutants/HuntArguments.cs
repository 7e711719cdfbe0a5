using System.Globalization;

namespace Quorate.Planted;

/// <summary>The commands of the program.</summary>
internal enum HuntCommand
{
    Hunt,
    Record,
    Replay,
    Table,
    Compare,
}

/// <summary>The parsed arguments.</summary>
internal sealed class HuntArguments
{
    public HuntCommand Command { get; private set; }

    /// <summary>The bugs to search for.</summary>
    public List<Mutants> Names { get; } = [];

    /// <summary>The first seed.</summary>
    public ulong First { get; private set; } = 1;

    /// <summary>The maximum number of seeds.</summary>
    public ulong Seeds { get; private set; } = 2000;

    /// <summary>The number of members; null for the number that each bug needs.</summary>
    public int? Members { get; private set; }

    /// <summary>Whether to print the log of the last seed.</summary>
    public bool PrintsLog { get; private set; }

    /// <summary>Whether to vary the scenarios that reached rare events. Such a find has no seed that can be recorded.</summary>
    public bool Learns { get; private set; }

    /// <summary>The number of parallel searches.</summary>
    public int Jobs { get; private set; } = 1;

    /// <summary>The number of trials in a comparison.</summary>
    public int Trials { get; private set; } = 8;

    public static bool TryParse(string[] arguments, out HuntArguments parsed)
    {
        parsed = new();
        var isRead = true;
        for (var i = 0; i < arguments.Length && isRead; i++)
            isRead = parsed.TryTake(arguments[i], arguments, ref i);
        if (parsed.Command == HuntCommand.Record && parsed.Names.Count == 0)
            parsed.Names.AddRange(Enum.GetValues<Mutants>().Where(static mutant => mutant != Mutants.None));
        return isRead && (parsed.Command == HuntCommand.Hunt ? parsed.Names.Count > 0 : !parsed.Learns);
    }

    private bool TryTake(string argument, string[] arguments, ref int at)
    {
        if (Enum.TryParse<Mutants>(argument, out var mutant))
        {
            Names.Add(mutant);
            return true;
        }
        switch (argument)
        {
            case "--record":
                Command = HuntCommand.Record;
                return true;
            case "--replay":
                (Command, Seeds) = (HuntCommand.Replay, 300);
                return true;
            case "--table":
                Command = HuntCommand.Table;
                return true;
            case "--compare":
                Command = HuntCommand.Compare;
                return true;
            case "--learn":
                Learns = true;
                return true;
            case "--log":
                PrintsLog = true;
                return true;
        }
        if (++at == arguments.Length || !uint.TryParse(arguments[at], CultureInfo.InvariantCulture, out var number))
            return false;
        switch (argument)
        {
            case "--first":
                First = number;
                return true;
            case "--seeds":
                Seeds = number;
                return true;
            case "--members":
                Members = (int)number;
                return true;
            case "--trials":
                Trials = (int)number;
                return true;
            case "--jobs":
                Jobs = (int)number;
                return true;
            default:
                return false;
        }
    }
}
