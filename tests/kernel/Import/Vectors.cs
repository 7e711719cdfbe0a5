using System.Text;
using System.Text.Json;
using Quorate.Kernel;
using Quorate.Kernel.Importing;

namespace Quorate.Tests.Import;

/// <summary>A small data folder of the real server, with a decoded .json file for each of its files.</summary>
internal static class Vectors
{
    public static readonly string[] Names = ["snapshot.0", "log.1", "snapshot.16"];

    public static byte[] Bytes(string name) =>
        File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Import", "vectors", name));

    public static JsonElement Json(string name) => JsonDocument.Parse(Bytes(name + ".json")).RootElement;

    /// <summary>Imports files in memory.</summary>
    public static ZooKeeperImport Import(Dictionary<string, byte[]> files, ImportOptions? options = null)
    {
        var import = new ZooKeeperImport(new(files.Keys, files.Keys), options ?? new());
        while (import.Wanted is { } file)
            import.Give(files[file.Name]);
        return import;
    }

    /// <summary>Imports some of the vectors.</summary>
    public static ZooKeeperImport ImportOf(params string[] names) => Import(names.ToDictionary(name => name, Bytes));

    /// <summary>Asserts that an error, a note or a line contains a text.</summary>
    public static void Says(string words, object? said) => Assert.Contains(words, said?.ToString(), StringComparison.Ordinal);

    /// <summary>Describes the whole content of an imported tree.</summary>
    public static string[] Lines(ImportedTree tree) =>
        [$"last {tree.LastZxid} digest {tree.Digest}", .. tree.Sessions.Select(session => session.ToString()), .. tree.Nodes.Select(Line)];

    public static string Line(ImportedNode node) =>
        $"{Encoding.UTF8.GetString(node.Path.Span)} data={Hex(node.Data, node.DataIsNull)} acl={node.Acl} "
        + $"czxid={node.Stored.Czxid.Value} mzxid={node.Stored.Mzxid.Value} ctime={node.Stored.Ctime} mtime={node.Stored.Mtime} "
        + $"version={node.Stored.Version} cversion={node.Stored.Cversion} "
        + $"aversion={node.Stored.Aversion} owner={node.Owner} pzxid={node.Stored.Pzxid.Value}";

    /// <summary>Returns the same description from the decoded snapshot.</summary>
    public static string Line(JsonElement node, JsonElement acls)
    {
        long Number(string name) => node.GetProperty(name).GetInt64();
        var acl = Number("acl") == -1 ? "31:world:anyone" : Acl(acls.GetProperty(node.GetProperty("acl").ToString()));
        return $"{node.GetProperty("path").GetString()} data={node.GetProperty("data").GetString() ?? "null"} acl={acl} "
            + $"czxid={Number("czxid")} mzxid={Number("mzxid")} ctime={Number("ctime")} mtime={Number("mtime")} "
            + $"version={Number("version")} cversion={Number("cversion")} aversion={Number("aversion")} "
            + $"owner={Number("ephemeralOwner")} pzxid={Number("pzxid")}";
    }

    public static string Acl(JsonElement acl) => string.Join(
        ' ', acl.EnumerateArray().Select(entry => $"{entry.GetProperty("perms")}:{entry.GetProperty("scheme")}:{entry.GetProperty("id")}"));

    public static string Acl(Kernel.Wire.AclList list)
    {
        var entries = new List<string>();
        foreach (var entry in list)
            entries.Add($"{(int)entry.Permissions}:{Encoding.UTF8.GetString(entry.Scheme)}:{Encoding.UTF8.GetString(entry.Id)}");
        return string.Join(' ', entries);
    }

    public static string Hex(ReadOnlyMemory<byte> data, bool isNull) => isNull ? "null" : Convert.ToHexStringLower(data.Span);

    /// <summary>Parses a hexadecimal number of the decoded files.</summary>
    public static long Long(JsonElement hex) => Convert.ToInt64(hex.GetString(), 16);
}
