using System.Reflection;
using Quorate.Kernel.Trees;
using Quorate.Tests.Repository.Documents;

namespace Quorate.Tests.Repository.Purity;

/// <summary>
/// Inspects the compiled kernel assemblies to check that they use no I/O or nondeterministic APIs, and that they follow the layering rules.
/// </summary>
public sealed class PurityTests
{
    /// <summary>
    /// The only assemblies that the kernel may reference. The I/O, clock, threading and random APIs in them are banned separately by
    /// <c>Forbidden</c>.
    /// </summary>
    private static readonly string[] AllowedAssemblies =
    [
        "Quorate.Core",
        "System.Collections",
        "System.Memory",
        "System.Numerics.Vectors",
        "System.Runtime",
        "System.Runtime.Extensions",
        "System.Runtime.InteropServices",
        "System.Runtime.Intrinsics",
        "System.Security.Cryptography",
        "System.Text.Encoding.Extensions",
    ];

    public static TheoryData<string> Assemblies => ["Quorate.Core", "Quorate.Kernel"];

    /// <summary>The test assembly itself. It uses forbidden APIs, so it serves to show that the checks detect violations.</summary>
    private static CompiledAssembly BadExample => new(typeof(PurityTests).Assembly.Location);

    [Theory, MemberData(nameof(Assemblies))]
    public void The_kernel_references_only_permitted_assemblies(string name)
    {
        using var assembly = Compiled(name);
        Assert.Empty(assembly.ReferencedAssemblies.Except(AllowedAssemblies));
    }

    [Theory, MemberData(nameof(Assemblies))]
    public void The_kernel_uses_no_IO_or_nondeterministic_APIs(string name)
    {
        using var assembly = Compiled(name);
        Assert.Empty(Forbidden.In(assembly));
    }

    [Theory, MemberData(nameof(Assemblies))]
    public void The_production_kernel_contains_no_planted_bugs(string name) =>
        Assert.DoesNotContain(Assembly.Load(name).GetTypes(), static type =>
            type.Name.StartsWith("Bug", StringComparison.Ordinal) || type.Name.StartsWith("Planted", StringComparison.Ordinal));

    /// <summary>Planted bugs belong in tests/planted-bugs/patches, not in <c>#if</c> blocks in production code.</summary>
    [Fact]
    public void Production_sources_use_no_conditional_compilation()
    {
        string[] folders = ["kernel", "simulation", "hosts"];
        var sources = MarkdownFile.Files("*.cs").Where(path =>
            folders.Contains(Path.GetRelativePath(DotnetCommand.Root, path).Split(Path.DirectorySeparatorChar)[0])).ToArray();
        Assert.NotEmpty(sources);
        Assert.DoesNotContain(sources, static path =>
            File.ReadLines(path).Any(static line => line.TrimStart().StartsWith("#if", StringComparison.Ordinal)));
    }

    [Fact]
    public void Only_the_state_and_tree_audits_call_the_invariant_check_methods_in_production()
    {
        string[] methods = ["CheckInvariants(", "CheckBaseline(", "CheckContent("];
        var callers =
            from path in MarkdownFile.Files("*.cs")
            let folders = Path.GetRelativePath(DotnetCommand.Root, path).Split(Path.DirectorySeparatorChar)
            where folders[0] is "kernel" or "hosts" && !folders.Contains("simulation.hosting")
            where !path.EndsWith(".Invariants.cs", StringComparison.Ordinal)
            let withoutDeclarations = File.ReadAllText(path).Replace("void Check", "", StringComparison.Ordinal)
            where methods.Any(method => withoutDeclarations.Contains(method, StringComparison.Ordinal))
            select Path.GetFileName(path);
        Assert.Equal(["StateAudit.cs", "Tree.Audit.cs"], callers.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Kernel_folders_depend_only_on_lower_layers()
    {
        using var core = Compiled("Quorate.Core");
        using var server = Compiled("Quorate.Kernel");
        var violations = FolderDependencies.Violations(core, server);
        Assert.True(violations.Count == 0, string.Join('\n', violations));
    }

    [Theory]
    [InlineData("server/frontend/watches", "server/frontend/connections")]
    [InlineData("server/frontend", "server/frontend/admin")]
    [InlineData("server/frontend/sessions", "server/storage/journal")]
    public void The_layering_rules_allow_dependencies_on_lower_layers_but_not_on_higher_ones(string upper, string lower)
    {
        Assert.True(FolderDependencies.MayRefer(upper, lower));
        Assert.False(FolderDependencies.MayRefer(lower, upper));
    }

    [Fact]
    public void The_layering_rules_deny_references_to_or_from_a_folder_that_they_do_not_list()
    {
        Assert.False(FolderDependencies.MayRefer("server/frontend", "server/frontend/new"));
        Assert.False(FolderDependencies.MayRefer("server/frontend/new", "server/frontend/connections"));
    }

    [Fact]
    public void The_kernel_build_enables_the_banned_API_analyzer()
    {
        var build = RepositoryFile("kernel", "Directory.Build.targets");
        Assert.Contains("Microsoft.CodeAnalysis.BannedApiAnalyzers", build, StringComparison.Ordinal);
        Assert.Contains("<AdditionalFiles Include=\"$(MSBuildThisFileDirectory)BannedSymbols.txt\" />", build, StringComparison.Ordinal);
        Assert.Contains("T:System.Threading.Tasks.Task;", RepositoryFile("kernel", "BannedSymbols.txt"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("System.Collections.Generic.Dictionary`2::GetEnumerator")]
    [InlineData("System.Collections.Generic.HashSet`1::GetEnumerator")]
    [InlineData("System.DateTime::get_UtcNow")]
    [InlineData("System.HashCode")]
    [InlineData("System.Random")]
    [InlineData("System.Threading.Tasks.Task")]
    [InlineData("System.IO.File")]
    [InlineData("System.Diagnostics.Stopwatch")]
    [InlineData("System.Environment")]
    public void An_assembly_that_uses_forbidden_members_is_detected(string what)
    {
        ForbiddenExamples.All();
        using var example = BadExample;
        Assert.Contains(what, Forbidden.In(example));
    }

    [Fact]
    public void The_dependency_scan_finds_type_references_in_bases_fields_signatures_and_method_bodies()
    {
        using var example = BadExample;
        var references = example.TypeReferences()
            .Where(static pair => pair.From.Name == nameof(Referrer) && pair.To.Namespace == pair.From.Namespace)
            .Select(static pair => pair.To.Name);
        Assert.Equal(["AsArgument", "AsBase", "AsCall", "AsField", "AsInterface", "AsLocal", "AsTypeArgument"], references);
    }

    [Fact]
    public void The_dependency_scan_finds_known_references_in_the_kernel()
    {
        // If the metadata scan found no references at all, the other purity tests would pass vacuously.
        using var core = Compiled("Quorate.Core");
        using var server = Compiled("Quorate.Kernel");
        Assert.Contains(core.TypeReferences(), static pair => pair is { From.Name: nameof(Stat), To.Name: nameof(Zxid) });
        Assert.Contains(server.TypeReferences(), static pair => pair is { From.Name: nameof(Tree), To.Name: nameof(Zxid) });
        var folders = FolderDependencies.Folders(core, server).Values;
        Assert.All(["core/primitives", "core/wire", "server/tree", "server"], folder => Assert.Contains(folder, folders));
        Assert.Contains(core.ReferencedMembers, static member => member.StartsWith("System.Span`1::", StringComparison.Ordinal));
    }

    private static CompiledAssembly Compiled(string name) => new(Path.Combine(AppContext.BaseDirectory, name + ".dll"));

    private static string RepositoryFile(string folder, string name)
    {
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root!.FullName, "Kernel.sln")))
            root = root.Parent;
        return File.ReadAllText(Path.Combine(root.FullName, folder, name));
    }
}
