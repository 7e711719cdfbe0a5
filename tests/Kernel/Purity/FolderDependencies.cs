namespace Quorate.Tests.Purity;

/// <summary>
/// Which folder of the kernel may refer to which: strictly downwards. Consensus does not know znodes, the machine does not know how entries
/// are agreed on, storage knows bytes only.
/// </summary>
internal static class FolderDependencies
{
    private const string Root = "/kernel/";

    /// <summary>The folder of the server itself. It connects the others, and has types that all of them may use.</summary>
    private const string Server = "server";

    /// <summary>The tools for data folders. They may refer to all folders, and no folder below refers to them.</summary>
    private const string Tools = "server/tools";

    /// <summary>What only the server itself may refer to, and hosts.</summary>
    private static readonly string[] Wiring = ["Server", "Driver`1", "IPorts", "ClientScheduler`1", "IClientPorts", "ScheduledConnection"];

    private static readonly Dictionary<string, string[]> Below = new()
    {
        ["core/ground"] = [],
        ["core/wire"] = ["core/ground"],
        ["core/client"] = ["core/ground", "core/wire"],
        ["core/discovery"] = ["core/ground"],
        ["core/recipes"] = ["core/ground", "core/wire", "core/client"],
        ["server/admission"] = ["core/ground", "core/wire", Server],
        ["server/storage"] = ["core/ground", Server],
        ["server/consensus"] = ["core/ground", "core/wire", "server/storage", Server],
        ["server/tree"] = ["core/ground", "core/wire", "server/storage", Server],
        ["server/machine"] = ["core/ground", "core/wire", "server/storage", "server/tree", Server],
        ["server/front"] = ["core/ground", "core/wire", "server/admission", "server/storage", "server/tree", "server/machine", Server],
        ["server/scans"] = ["core/ground", "core/wire", "server/tree", "server/machine", "server/front", Server],
        ["server/import"] = ["core/ground", "core/wire", "server/storage", "server/tree", "server/machine", Server],
        ["server/member"] =
        [
            "core/ground", "core/wire", "server/storage", "server/consensus", "server/tree", "server/machine", "server/front", Server,
        ],
    };

    /// <summary>The references that go sideways or up.</summary>
    public static IReadOnlyList<string> Violations(params CompiledAssembly[] kernel)
    {
        var folders = Folders(kernel);
        return
        [
            .. kernel.SelectMany(static assembly => assembly.TypeReferences()).Where(pair => !MayRefer(folders, pair.From, pair.To))
                .Select(static pair => $"{pair.From} refers to {pair.To}"),
        ];
    }

    /// <summary>The folder of each type, from the root of the kernel.</summary>
    public static Dictionary<TypeName, string> Folders(params CompiledAssembly[] kernel) =>
        kernel.SelectMany(static assembly => assembly.Folders()).ToDictionary(
            static pair => pair.Key, static pair => pair.Value[(pair.Value.LastIndexOf(Root, StringComparison.Ordinal) + Root.Length)..]);

    private static bool MayRefer(Dictionary<TypeName, string> folders, TypeName from, TypeName to)
    {
        // Types of .NET have no folder, and neither have those that the compiler adds.
        if (!folders.TryGetValue(from, out var folder) || !folders.TryGetValue(to, out var other) || folder is Server or Tools
            || folder == other)
            return true;
        // A folder that is not in the table has no place yet, which is a violation.
        return Below.TryGetValue(folder, out var below) && below.Contains(other) && !(other is Server && Wiring.Contains(to.Name));
    }
}
