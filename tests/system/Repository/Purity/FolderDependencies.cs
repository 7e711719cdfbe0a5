namespace Quorate.Tests.Repository.Purity;

/// <summary>
/// The layering rules for the kernel's source folders: code may depend only on lower layers. For example, consensus knows nothing about
/// znodes, the state machine knows nothing about consensus, and storage handles only bytes.
/// </summary>
internal static class FolderDependencies
{
    private const string Root = "/kernel/";

    /// <summary>
    /// The top-level kernel/server folder. It contains the code that wires its subfolders together, and shared types that they may all use.
    /// </summary>
    private const string Server = "server";

    /// <summary>The offline tools for data directories. They may refer to any kernel folder, but no lower layer may use them.</summary>
    private const string Tools = "server/tools";

    private const string Primitives = "core/primitives", Wire = "core/wire", Client = "core/client";
    private const string Admission = "server/admission", Storage = "server/storage", Consensus = "server/consensus", Tree = "server/tree";
    private const string StateMachine = "server/statemachine", Frontend = "server/frontend", Member = "server/member";

    /// <summary>
    /// The types in kernel/server that wire the components together. Lower layers must not refer to them; only kernel/server itself, the
    /// tools and the hosts may.
    /// </summary>
    private static readonly string[] Wiring = ["Server", "Driver`1", "IPorts", "ClientScheduler`1", "IClientPorts", "ScheduledConnection"];

    /// <summary>Maps each kernel component to the lower-level components that it may depend on.</summary>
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

    /// <summary>
    /// The subfolders of each component, from the lowest layer to the highest. Files directly in the component's folder form the top layer,
    /// and may use all of its subfolders.
    /// </summary>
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

    /// <summary>Returns a description of each type reference that breaks the layering rules.</summary>
    public static IReadOnlyList<string> Violations(params CompiledAssembly[] kernel)
    {
        var folders = Folders(kernel);
        return
        [
            .. kernel.SelectMany(static assembly => assembly.TypeReferences()).Where(pair => !MayRefer(folders, pair.From, pair.To))
                .Select(pair => $"{pair.From.Name} ({folders[pair.From]}) refers to {pair.To.Name} ({folders[pair.To]})"),
        ];
    }

    /// <summary>Maps each type to its source folder, relative to kernel/.</summary>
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
        // Framework types and compiler-generated types have no source folder, so the layering rules do not apply to them.
        if (!folders.TryGetValue(from, out var fromFolder) || !folders.TryGetValue(to, out var toFolder))
            return true;
        var isWiring = toFolder is Server && Wiring.Contains(to.Name);
        return isWiring ? fromFolder is Server or Tools : MayRefer(fromFolder, toFolder);
    }

    private static string PartOf(string folder) => string.Join('/', folder.Split('/').Take(2));

    /// <summary>Returns the given folder's layer number within its kernel component, or null if <c>Layers</c> does not list it.</summary>
    private static int? LayerOf(string folder)
    {
        var part = PartOf(folder);
        if (folder == part)
            return int.MaxValue;
        var layer = Array.IndexOf(Layers.GetValueOrDefault(part, []), folder[(part.Length + 1)..]);
        return layer < 0 ? null : layer;
    }
}
