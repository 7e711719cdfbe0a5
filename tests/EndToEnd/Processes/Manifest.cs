using System.Text.RegularExpressions;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Quorate.Tests.Processes;

/// <summary>Reads the manifests of hosts/deploy, and what its container image adds to them.</summary>
internal static partial class Manifest
{
    public static readonly string Folder = Path.Combine(DotnetCommand.Root, "hosts", "deploy");

    /// <summary>The variables, the command and the health check of the container image.</summary>
    public static (IReadOnlyList<(string Name, string Value)> Variables, string Command, string[] HealthCheck) Image { get; } = ReadImage();

    /// <summary>Reads the documents of a YAML file.</summary>
    public static IReadOnlyList<YamlNode> Read(string file) => Parse(File.ReadAllText(Path.Combine(Folder, file)));

    /// <summary>Checks the Helm chart with these values, and returns the documents that it renders.</summary>
    public static async Task<IReadOnlyList<YamlNode>> Render(string release, string values, CancellationToken cancel)
    {
        await Helm("lint", "--strict");
        return Parse(await Helm("template", release));

        async Task<string> Helm(params string[] arguments)
        {
            var start = DotnetCommand.Of(Folder, Tools.NeedFromCondaForge("helm"), [.. arguments, "chart", "--set", values]);
            var (code, output) = await Script.Run(start, cancel);
            Assert.True(code == 0, output);
            return output;
        }
    }

    /// <summary>Returns the text at a path of keys.</summary>
    public static string Text(this YamlNode node, params string[] path) => ((YamlScalarNode)node.At(path)).Value!;

    /// <summary>Returns the items at a path of keys.</summary>
    public static IEnumerable<YamlNode> Nodes(this YamlNode node, params string[] path) => ((YamlSequenceNode)node.At(path)).Children;

    /// <summary>Returns the names and values at a path of keys.</summary>
    public static IEnumerable<(string Name, YamlNode Value)> Entries(this YamlNode node, params string[] path) =>
        ((YamlMappingNode)node.At(path)).Children.Select(static entry => (entry.Key.Text(), entry.Value));

    private static IReadOnlyList<YamlNode> Parse(string text)
    {
        var stream = new YamlStream();
        stream.Load(new MergingParser(new Parser(new StringReader(text))));
        return [.. stream.Documents.Select(static document => document.RootNode)];
    }

    private static YamlNode At(this YamlNode node, string[] path) => path.Aggregate(node, static (at, key) => at[key]);

    private static (IReadOnlyList<(string, string)>, string, string[]) ReadImage()
    {
        var script = File.ReadAllText(Path.Combine(Folder, "build"));
        return (
            [.. Variable().Matches(script).Select(static match => (match.Groups[1].Value, match.Groups[2].Value))],
            Command().Match(script).Groups[1].Value,
            HealthCheck().Match(script).Groups[1].Value.Split(' '));
    }

    [GeneratedRegex(@"--env (\w+)=(\S+)")]
    private static partial Regex Variable();

    [GeneratedRegex(@"--cmd (\w+)")]
    private static partial Regex Command();

    [GeneratedRegex(@"--healthcheck 'CMD /usr/bin/quorate ([^']+)'")]
    private static partial Regex HealthCheck();
}
