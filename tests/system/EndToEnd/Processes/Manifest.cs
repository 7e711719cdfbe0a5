using YamlDotNet.RepresentationModel;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Helpers for reading the YAML deployment manifests in hosts/deploy and for rendering the Helm chart.</summary>
internal static class Manifest
{
    public static readonly string Folder = Path.Combine(DotnetCommand.Root, "hosts", "deploy");

    /// <summary>Reads the documents of a YAML file.</summary>
    public static IReadOnlyList<YamlNode> Read(string file) => Parse(File.ReadAllText(Path.Combine(Folder, file)));

    /// <summary>Lints the Helm chart with the given <c>--set</c> values, renders it, and returns the resulting YAML documents.</summary>
    public static async Task<IReadOnlyList<YamlNode>> Render(string release, string values, CancellationToken cancel)
    {
        await Helm(cancel, "lint", "--strict", "chart", "--set", values);
        return Parse(await Helm(cancel, "template", release, "chart", "--set", values));
    }

    /// <summary>Runs helm with the given arguments in hosts/deploy, asserts that it succeeds, and returns its output.</summary>
    public static async Task<string> Helm(CancellationToken cancel, params string[] arguments)
    {
        var (code, output) = await Script.Run(DotnetCommand.Of(Folder, Tools.NeedFromCondaForge("helm"), arguments), cancel);
        Assert.True(code == 0, output);
        return output;
    }

    /// <summary>Returns the YAML scalar found by following the given nested keys, such as "metadata", "name".</summary>
    public static string Text(this YamlNode node, params string[] path) => ((YamlScalarNode)node.At(path)).Value!;

    /// <summary>Returns the items of the YAML sequence found by following the given nested keys.</summary>
    public static IEnumerable<YamlNode> Nodes(this YamlNode node, params string[] path) => ((YamlSequenceNode)node.At(path)).Children;

    /// <summary>Parses multi-document YAML, and returns the root node of each document.</summary>
    public static IReadOnlyList<YamlNode> Parse(string text)
    {
        var stream = new YamlStream();
        stream.Load(new StringReader(text));
        return [.. stream.Documents.Select(static document => document.RootNode)];
    }

    private static YamlNode At(this YamlNode node, string[] path) => path.Aggregate(node, static (at, key) => at[key]);
}
