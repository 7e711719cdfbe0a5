using System.Buffers;
using System.Text.Unicode;
using Quorate.Kernel.Trees;
using Quorate.Kernel.Wire;

namespace Quorate.Hosts.Http;

/// <summary>
/// Builds the web console's JSON for a single znode and for the cluster status. The console has no login, so it shows only what an
/// unauthenticated client may read. Znodes are read on the kernel thread, so the data size and the number of children are capped to avoid
/// stalling the server.
/// </summary>
internal sealed class ZnodePages(ServerOptions options)
{
    public const int ChildrenMax = 500;
    private const int DataBytesMax = 64 << 10;

    /// <summary>The number of bytes that can follow the first byte of a UTF-8 character.</summary>
    private const int ContinuationBytesMax = 3;

    /// <summary>
    /// The maximum total size of the names, paths and data in one listing. Limiting the number of items is not enough: a single name can be
    /// a megabyte long, and six times that when JSON-escaped.
    /// </summary>
    public const int ListBytesMax = 1 << 20;

    /// <summary>The control characters except tab and line breaks. A browser hides them, so the number 55 would look like "7".</summary>
    private static readonly SearchValues<byte> ControlBytes =
        SearchValues.Create([.. Enumerable.Range(0, ' ').Except(['\t', '\n', '\r']).Select(static code => (byte)code), 0x7F]);

    /// <summary>Returns a znode: its data, Stat, access control list and children.</summary>
    public Page Znode(Server server, string path)
    {
        var tree = server.Machine.Tree;
        var access = new CallerAccess(tree, [], options.Settings.SkipAcl);
        var slot = tree.Find(Encoding.UTF8.GetBytes(path));
        if (slot == Tree.None)
            return Page.Text(StatusCodes.Status404NotFound, $"Znode {path} does not exist.");
        if (!access.MayRead(slot))
            return Page.Text(
                StatusCodes.Status403Forbidden, $"Only authenticated clients may read {path}. Use quorate get.");
        return Page.Json(json =>
        {
            json.WriteString("path", path);
            var data = tree.DataOf(slot, out _);
            WriteData(json, Beginning(data, DataBytesMax));
            json.WriteBoolean("isCut", data.Length > DataBytesMax);
            WriteStat(json, tree.StatOf(slot));
            json.WriteStartArray("acl");
            foreach (var entry in tree.Acls[tree.AclOf(slot)])
                json.WriteStringValue($"{Text(entry.Scheme)}:{IdOf(entry)}:{Letters(entry.Permissions)}");
            json.WriteEndArray();
            json.WriteNumber("childCount", tree.ChildCountOf(slot));
            json.WriteStartArray("children");
            var left = ChildrenMax;
            var bytes = ListBytesMax;
            for (var child = tree.FirstChild(slot); child != Tree.None && left > 0; child = tree.NextSibling(child), left--)
            {
                if ((bytes -= tree.NameOf(child).Length) < 0)
                    break;
                ListedChild.Of(tree, child, access.MayRead(child)).Write(json);
            }
            json.WriteEndArray();
        });
    }

    /// <summary>Returns the cluster status and the recent leader history, newest first, as JSON.</summary>
    public static Page Status(ServerStatus status, IReadOnlyList<LeaderRecord> leaders) => Page.Json(json =>
    {
        json.WritePropertyName("status");
        JsonSerializer.Serialize(json, status, ControlJson.Default.ServerStatus);
        json.WriteStartArray("leaders");
        for (var i = leaders.Count - 1; i >= 0; i--)
        {
            json.WriteStartObject();
            json.WriteNumber("since", leaders[i].Since.ToUnixTimeMilliseconds());
            json.WriteNumber("member", leaders[i].Leader.Value);
            json.WriteNumber("term", leaders[i].Term.Value);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    });

    /// <summary>Truncates data to at most <paramref name="max"/> bytes, without splitting a UTF-8 character.</summary>
    public static ReadOnlySpan<byte> Beginning(ReadOnlySpan<byte> data, int max)
    {
        var part = data[..Math.Min(data.Length, max)];
        // If the truncation split a UTF-8 character, back up to that character's start.
        for (var end = part.Length; end < data.Length && end >= Math.Max(0, max - ContinuationBytesMax); end--)
            if ((data[end] & 0xC0) != 0x80)
                return data[..end];
        return part;
    }

    /// <summary>Writes data as text if it is UTF-8 without control characters, and otherwise in Base64.</summary>
    public static void WriteData(Utf8JsonWriter json, ReadOnlySpan<byte> part)
    {
        if (Utf8.IsValid(part) && !part.ContainsAny(ControlBytes))
            json.WriteString("data", part);
        else
            json.WriteBase64String("dataBase64", part);
    }

    private static void WriteStat(Utf8JsonWriter json, Stat stat)
    {
        json.WriteStartObject("stat");
        json.WriteString("czxid", stat.Czxid.ToString());
        json.WriteString("mzxid", stat.Mzxid.ToString());
        json.WriteNumber("created", stat.Ctime);
        json.WriteNumber("modified", stat.Mtime);
        json.WriteNumber("version", stat.Version);
        json.WriteNumber("childrenVersion", stat.Cversion);
        json.WriteNumber("aclVersion", stat.Aversion);
        json.WriteNumber("dataLength", stat.DataLength);
        if (stat.EphemeralOwner != SessionId.None)
            json.WriteString("ephemeralOwner", stat.EphemeralOwner.ToString());
        json.WriteEndObject();
    }

    /// <summary>
    /// Returns the id of the given ACL entry. For the digest scheme, returns only the user name and omits the password hash.
    /// </summary>
    private static string IdOf(in AclEntry entry)
    {
        var id = Text(entry.Id);
        return entry.Scheme.SequenceEqual(Schemes.Digest) && id.IndexOf(':', StringComparison.Ordinal) is >= 0 and var colon
            ? id[..colon]
            : id;
    }

    /// <summary>Returns permissions as zkCli.sh writes them.</summary>
    private static string Letters(Permissions permissions) => string.Concat(
        "cdrwa".Zip((Permissions[])[Permissions.Create, Permissions.Delete, Permissions.Read, Permissions.Write, Permissions.Admin])
            .Where(it => permissions.HasFlag(it.Second)).Select(static it => it.First));

    private static string Text(ReadOnlySpan<byte> utf8) => Encoding.UTF8.GetString(utf8);
}
