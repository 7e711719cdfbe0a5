using YamlDotNet.RepresentationModel;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Reads the manifests of hosts/deploy.</summary>
internal static class Manifest
{
    public static readonly string Folder = Path.Combine(DotnetCommand.Root, "hosts", "deploy");

    /// <summary>Reads the documents of a YAML file.</summary>
    public static IReadOnlyList<YamlNode> Read(string file) => Parse(File.ReadAllText(Path.Combine(Folder, file)));

    /// <summary>Checks the Helm chart with these values, and returns the documents that it renders.</summary>
    public static async Task<IReadOnlyList<YamlNode>> Render(string release, string values, CancellationToken cancel)
    {
        await Helm(cancel, "lint", "--strict", "chart", "--set", values);
        return Parse(await Helm(cancel, "template", release, "chart", "--set", values));
    }

    /// <summary>Runs a command of Helm in hosts/deploy, which must succeed. Returns its output.</summary>
    public static async Task<string> Helm(CancellationToken cancel, params string[] arguments)
    {
        var (code, output) = await Script.Run(DotnetCommand.Of(Folder, Tools.NeedFromCondaForge("helm"), arguments), cancel);
        Assert.True(code == 0, output);
        return output;
    }

    /// <summary>Returns the text at a path of keys.</summary>
    public static string Text(this YamlNode node, params string[] path) => ((YamlScalarNode)node.At(path)).Value!;

    /// <summary>Returns the items at a path of keys.</summary>
    public static IEnumerable<YamlNode> Nodes(this YamlNode node, params string[] path) => ((YamlSequenceNode)node.At(path)).Children;

    /// <summary>Returns the documents of a text in YAML.</summary>
    public static IReadOnlyList<YamlNode> Parse(string text)
    {
        var stream = new YamlStream();
        stream.Load(new StringReader(text));
        return [.. stream.Documents.Select(static document => document.RootNode)];
    }

    private static YamlNode At(this YamlNode node, string[] path) => path.Aggregate(node, static (at, key) => at[key]);
}
