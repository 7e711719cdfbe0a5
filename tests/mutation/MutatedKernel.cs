using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Quorate.Mutation;

/// <summary>
/// Compiles the kernel's two assemblies with all selected mutants built in. Each mutant can be switched on at run time, so one compilation
/// is enough.
/// </summary>
internal sealed class MutatedKernel
{
    private readonly CSharpCompilation[] _assemblies;

    /// <summary>
    /// Parses the kernel's sources under the given repository root. This needs a prior Release build, which generates the global usings and
    /// assembly attributes.
    /// </summary>
    public MutatedKernel(string root)
    {
        var core = Compile("Quorate.Core", Sources(root, "kernel/core"));
        var server = Compile("Quorate.Kernel", Sources(root, "kernel/server")).AddReferences(core.ToMetadataReference());
        _assemblies = [core, server];
        Sites = [.. _assemblies.SelectMany(static it => it.SyntaxTrees).SelectMany(MutationSite.In)];
    }

    /// <summary>All possible mutants, including those that do not compile.</summary>
    public IReadOnlyList<MutationSite> Sites { get; }

    /// <summary>Creates a library compilation of the given sources that references the .NET runtime and <c>MutantSwitch</c>.</summary>
    public static CSharpCompilation Compile(string name, IEnumerable<SyntaxTree> sources)
    {
        var runtime = Directory.GetFiles(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "System.*.dll")
            .Where(static path => !path.EndsWith(".Native.dll", StringComparison.Ordinal));
        var references = runtime.Append(typeof(MutantSwitch).Assembly.Location).Select(static it => MetadataReference.CreateFromFile(it));
        var options = new CSharpCompilationOptions(
            OutputKind.DynamicallyLinkedLibrary, optimizationLevel: OptimizationLevel.Release,
            nullableContextOptions: NullableContextOptions.Annotations);
        return CSharpCompilation.Create(name, sources, references, options);
    }

    /// <summary>Returns a uniform random sample of the mutants that compile.</summary>
    public List<MutationSite> Sample(int seed, int count)
    {
        var sites = Sites.ToArray();
        new Random(seed).Shuffle(sites);
        return [.. sites.Where(site => site.CompilesIn(_assemblies.First(it => it.ContainsSyntaxTree(site.Node.SyntaxTree)))).Take(count)];
    }

    /// <summary>Compiles the kernel with the given mutants, and overwrites its assemblies in the given directory.</summary>
    public void Write(IReadOnlyList<MutationSite> sample, string folder)
    {
        foreach (var assembly in _assemblies)
        {
            var mutated = assembly.RemoveAllSyntaxTrees().AddSyntaxTrees(assembly.SyntaxTrees.Select(it => MutationSite.Apply(it, sample)));
            var result = mutated.Emit(Path.Combine(folder, $"{assembly.AssemblyName}.dll"));
            if (result.Diagnostics.FirstOrDefault(static it => it.Severity == DiagnosticSeverity.Error) is { } error)
                throw new InvalidOperationException($"The mutated kernel does not compile: {error}");
        }
    }

    private static IEnumerable<SyntaxTree> Sources(string root, string project)
    {
        var written = Files(project, SearchOption.AllDirectories).Where(static path => !path.Contains("/obj/", StringComparison.Ordinal));
        var generated = Files($"{project}/obj/Release/net10.0", SearchOption.TopDirectoryOnly);
        return written.Concat(generated).Select(path => CSharpSyntaxTree.ParseText(File.ReadAllText(Path.Combine(root, path)), path: path));

        IEnumerable<string> Files(string folder, SearchOption depth) => Directory.GetFiles(Path.Combine(root, folder), "*.cs", depth)
            .Select(path => Path.GetRelativePath(root, path).Replace('\\', '/')).Order(StringComparer.Ordinal);
    }
}
