namespace Quorate.Tests.Repository.Purity;

/// <summary>Tests that the source folders in hosts/tcp and hosts/server are layered: each depends only on lower layers.</summary>
public sealed class HostLayerTests
{
    private const string Root = "/hosts/";

    /// <summary>The source folders from the lowest layer to the highest, as in the diagram in hosts/README.md.</summary>
    private static readonly string[] Layers =
    [
        "shared", "tcp/primitives", "tcp/telemetry", "tcp/sockets", "tcp/admission", "tcp/queue", "tcp/disk", "tcp/options", "tcp/tls",
        "tcp/sasl", "tcp/clients", "tcp/peers", "tcp/loop",
        "server/config", "server/ports", "server/health", "server/admin", "server",
    ];

    [Fact]
    public void No_host_folder_depends_on_a_higher_layer() => Assert.Empty(UpwardReferences(Layers));

    [Fact]
    public void The_layer_check_reports_a_dependency_on_a_higher_layer() =>
        Assert.Contains("QuorateServer (server) refers to KernelThread (tcp/loop)", UpwardReferences([.. Enumerable.Reverse(Layers)]));

    [Fact]
    public void The_list_of_host_layers_matches_the_actual_source_folders()
    {
        using var tcp = Compiled("Quorate.Hosts.Tcp");
        using var server = Compiled("Quorate.Hosts.Server");
        Assert.Equal(Layers.Order(StringComparer.Ordinal), Folders(tcp, server).Values.Distinct().Order(StringComparer.Ordinal));
    }

    private static List<string> UpwardReferences(string[] layers)
    {
        using var tcp = Compiled("Quorate.Hosts.Tcp");
        using var server = Compiled("Quorate.Hosts.Server");
        var folders = Folders(tcp, server);
        var upward = new List<string>();
        foreach (var (from, to) in tcp.TypeReferences().Concat(server.TypeReferences()))
        {
            // Skip framework and kernel types, which do not belong to any host layer.
            if (!folders.TryGetValue(from, out var fromFolder) || !folders.TryGetValue(to, out var toFolder))
                continue;
            if (Array.IndexOf(layers, toFolder) > Array.IndexOf(layers, fromFolder))
                upward.Add($"{from.Name} ({fromFolder}) refers to {to.Name} ({toFolder})");
        }
        return upward;
    }

    /// <summary>Returns the folder of each type, relative to hosts/.</summary>
    private static Dictionary<TypeName, string> Folders(params CompiledAssembly[] assemblies)
    {
        var folders = new Dictionary<TypeName, string>();
        foreach (var (type, path) in assemblies.SelectMany(static assembly => assembly.Folders()))
        {
            var folder = path[(path.LastIndexOf(Root, StringComparison.Ordinal) + Root.Length)..];
            var isGenerated = folder.Contains("/obj/", StringComparison.Ordinal);
            if (!isGenerated)
                folders.Add(type, folder);
        }
        return folders;
    }

    private static CompiledAssembly Compiled(string name) => new(Path.Combine(AppContext.BaseDirectory, name + ".dll"));
}
