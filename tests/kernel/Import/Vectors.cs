using System.Text;
using System.Text.Json;
using Quorate.Kernel;
using Quorate.Kernel.Importing;

namespace Quorate.Tests.Import;

/// <summary>
/// Test vectors: the snapshots and log of a small data directory that a real ZooKeeper server wrote. Each file has a companion .json file
/// with its decoded contents.
/// </summary>
internal static class Vectors
{
    public static readonly string[] Names = ["snapshot.0", "log.1", "snapshot.16"];

    public static byte[] Bytes(string name) =>
        File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Import", "vectors", name));

    public static JsonElement Json(string name) => JsonDocument.Parse(Bytes(name + ".json")).RootElement;

    /// <summary>Runs an import over the given in-memory files, which are keyed by file name.</summary>
    public static ZooKeeperImport Import(Dictionary<string, byte[]> files, ImportOptions? options = null)
    {
        var import = new ZooKeeperImport(new(files.Keys, files.Keys), options ?? new());
        while (import.Wanted is { } file)
            import.Give(files[file.Name]);
        return import;
    }

    /// <summary>Runs an import over the test vector files with the given names.</summary>
    public static ZooKeeperImport ImportOf(params string[] names) => Import(names.ToDictionary(name => name, Bytes));

    /// <summary>Asserts that the text of <paramref name="said"/>, such as an import error, contains <paramref name="words"/>.</summary>
    public static void Says(string words, object? said) => Assert.Contains(words, said?.ToString(), StringComparison.Ordinal);

    /// <summary>Formats the given tree's last zxid, digest, sessions and znodes as lines of text, so that trees can be compared.</summary>
    public static string[] Lines(ImportedTree tree) =>
        [$"last {tree.LastZxid} digest {tree.Digest}", .. tree.Sessions.Select(session => session.ToString()), .. tree.Nodes.Select(Line)];

    public static string Line(ImportedNode node) =>
        $"{Encoding.UTF8.GetString(node.Path.Span)} data={Hex(node.Data, node.DataIsNull)} acl={node.Acl} "
        + $"czxid={node.Stored.Czxid.Value} mzxid={node.Stored.Mzxid.Value} ctime={node.Stored.Ctime} mtime={node.Stored.Mtime} "
        + $"version={node.Stored.Version} cversion={node.Stored.Cversion} "
        + $"aversion={node.Stored.Aversion} owner={node.Owner} pzxid={node.Stored.Pzxid.Value}";

    /// <summary>
    /// Formats a znode from a snapshot's .json file in the same way as an imported znode, so that the two can be compared.
    /// </summary>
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

    /// <summary>Parses a hexadecimal string from one of the .json files as a number.</summary>
    public static long Long(JsonElement hex) => Convert.ToInt64(hex.GetString(), 16);
}
