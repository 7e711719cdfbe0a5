namespace Quorate.Tests.Repository.Purity;

/// <summary>
/// Which folder of the kernel may refer to which: strictly downwards. Consensus does not know znodes, the state machine does not know how
/// entries are agreed on, storage knows bytes only.
/// </summary>
internal static class FolderDependencies
{
    private const string Root = "/kernel/";

    /// <summary>The folder of the server itself. It connects the others, and has types that all of them may use.</summary>
    private const string Server = "server";

    /// <summary>The offline tools for data directories. They may refer to any kernel folder, but no lower layer may use them.</summary>
    private const string Tools = "server/tools";

    private const string Primitives = "core/primitives", Wire = "core/wire", Client = "core/client";
    private const string Admission = "server/admission", Storage = "server/storage", Consensus = "server/consensus", Tree = "server/tree";
    private const string StateMachine = "server/statemachine", Frontend = "server/frontend", Member = "server/member";

    /// <summary>The top-level types that only the server folder, the tools and the hosts may refer to.</summary>
    private static readonly string[] Wiring = ["Server", "Driver`1", "IPorts", "ClientScheduler`1", "IClientPorts", "ScheduledConnection"];

    /// <summary>The parts of the kernel, and the other parts to which each may refer.</summary>
    private static readonly Dictionary<string, string[]> Below = new()
    {
        [Primitives] = [],
        [Wire] = [Primitives],
        [Client] = [Primitives, Wire],
        ["core/discovery"] = [Primitives],
        ["core/recipes"] = [Primitives, Wire, Client],
        [Admission] = [Primitives, Wire, Server],
        [Storage] = [Primitives, Server],
        [Consensus] = [Primitives, Wire, Storage, Server],
        [Tree] = [Primitives, Wire, Storage, Server],
        [StateMachine] = [Primitives, Wire, Storage, Tree, Server],
        [Frontend] = [Primitives, Wire, Admission, Storage, Tree, StateMachine, Server],
        ["server/scans"] = [Primitives, Wire, Tree, StateMachine, Frontend, Server],
        ["server/import"] = [Primitives, Wire, Storage, Tree, StateMachine, Server],
        [Member] = [Primitives, Wire, Storage, Consensus, Tree, StateMachine, Frontend, Server],
    };

    /// <summary>The folders inside a part, from the bottom to the top. The files of the part's own folder are above all of them.</summary>
    private static readonly Dictionary<string, string[]> Layers = new()
    {
        [Storage] = ["files", "superblock", "journal", "snapshots", "recovery"],

        [Consensus] = ["log", "quorum", "messages", "tracker", "timing", "rounds", "placement", "corruption"],

        [Frontend] =
            ["statistics", "watches/table", "connections/state", "connections", "auth", "sessions", "flow", "watches", "requests", "admin"],

        [Member] =
        [
            "context", "lifecycle", "sessions", "proposals", "snapshots", "membership", "autopilot", "apply", "recovery", "takeover",
            "admin",
        ],
    };

    /// <summary>The references that go sideways or up.</summary>
    public static IReadOnlyList<string> Violations(params CompiledAssembly[] kernel)
    {
        var folders = Folders(kernel);
        return
        [
            .. kernel.SelectMany(static assembly => assembly.TypeReferences()).Where(pair => !MayRefer(folders, pair.From, pair.To))
                .Select(pair => $"{pair.From.Name} ({folders[pair.From]}) refers to {pair.To.Name} ({folders[pair.To]})"),
        ];
    }

    /// <summary>The folder of each type, from the root of the kernel.</summary>
    public static Dictionary<TypeName, string> Folders(params CompiledAssembly[] kernel) =>
        kernel.SelectMany(static assembly => assembly.Folders()).ToDictionary(
            static pair => pair.Key, static pair => pair.Value[(pair.Value.LastIndexOf(Root, StringComparison.Ordinal) + Root.Length)..]);

    /// <summary>Returns whether a type in one folder may refer to a type in another. Unlisted folders are denied.</summary>
    public static bool MayRefer(string from, string to)
    {
        if (from is Server or Tools || from == to)
            return true;
        var fromPart = PartOf(from);
        var toPart = PartOf(to);
        if (fromPart != toPart)
            return Below.TryGetValue(fromPart, out var below) && below.Contains(toPart);
        return LayerOf(to) < LayerOf(from);
    }

    private static bool MayRefer(Dictionary<TypeName, string> folders, TypeName from, TypeName to)
    {
        // Types of .NET have no folder, and neither have those that the compiler adds.
        if (!folders.TryGetValue(from, out var fromFolder) || !folders.TryGetValue(to, out var toFolder))
            return true;
        var isWiring = toFolder is Server && Wiring.Contains(to.Name);
        return isWiring ? fromFolder is Server or Tools : MayRefer(fromFolder, toFolder);
    }

    private static string PartOf(string folder) => string.Join('/', folder.Split('/').Take(2));

    /// <summary>Returns the layer number of a folder within its part, or null if <c>Layers</c> does not list it.</summary>
    private static int? LayerOf(string folder)
    {
        var part = PartOf(folder);
        if (folder == part)
            return int.MaxValue;
        var layer = Array.IndexOf(Layers.GetValueOrDefault(part, []), folder[(part.Length + 1)..]);
        return layer < 0 ? null : layer;
    }
}
