using System.Globalization;
using System.Text.Unicode;
using Quorate.Kernel.Trees;
using Quorate.Kernel.Wire;

namespace Quorate.Hosts.Http;

/// <summary>
/// Znodes and sessions as JSON, for the page in the browser. There is no sign-in, so only what every client may read is shown. All methods
/// run on the thread of the kernel, so the amount that they read is limited.
/// </summary>
internal sealed class ZnodePages(ServerOptions options)
{
    private const int ChildrenMax = 500;
    private const int EphemeralsMax = 5000;
    private const int DataBytesMax = 64 << 10;
    private const int SummaryBytesMax = 1024;

    /// <summary>The bytes of the names, paths and data in a list. A name can have a megabyte, and JSON can take six times that.</summary>
    private const int ListBytesMax = 1 << 20;

    /// <summary>Returns a znode: its data, Stat, access control list and children.</summary>
    public Page Znode(Server server, string path)
    {
        var tree = server.Machine.Tree;
        var access = new CallerAccess(tree, [], options.Settings.SkipAcl);
        var slot = tree.Find(Encoding.UTF8.GetBytes(path));
        if (slot == Tree.None)
            return Page.Text(StatusCodes.Status404NotFound, $"There is no znode {path}.");
        if (!access.MayRead(slot))
            return Page.Text(
                StatusCodes.Status403Forbidden, $"Only clients that authenticate may read {path}. Use the command quorate get.");
        return Page.Json(json =>
        {
            json.WriteString("path", path);
            var data = tree.DataOf(slot, out _);
            WriteData(json, data, DataBytesMax);
            json.WriteBoolean("isCut", data.Length > DataBytesMax);
            WriteStat(json, tree.StatOf(slot));
            json.WriteStartArray("acl");
            foreach (var entry in tree.Acls[tree.AclOf(slot)])
                json.WriteStringValue($"{Text(entry.Scheme)}:{IdOf(entry)}:{Letters(entry.Permissions)}");
            json.WriteEndArray();
            json.WriteNumber("childCount", tree.ChildCountOf(slot));
            json.WriteStartArray("children");
            var (left, bytes) = (ChildrenMax, ListBytesMax);
            for (var child = tree.FirstChild(slot); child != Tree.None && left > 0; child = tree.NextSibling(child), left--)
            {
                if ((bytes -= tree.NameOf(child).Length) < 0)
                    break;
                json.WriteStartObject();
                json.WriteString("name", tree.NameOf(child));
                var isReadable = access.MayRead(child);
                json.WriteBoolean("isReadable", isReadable);
                if (isReadable)
                {
                    json.WriteNumber("children", tree.ChildCountOf(child));
                    json.WriteNumber("bytes", tree.DataOf(child, out _).Length);
                }
                json.WriteEndObject();
            }
            json.WriteEndArray();
        });
    }

    /// <summary>Returns the ephemeral znodes, from which the page derives locks, leaders and service instances.</summary>
    public Page Ephemerals(Server server) => Page.Json(json =>
    {
        var tree = server.Machine.Tree;
        var access = new CallerAccess(tree, [], options.Settings.SkipAcl);
        var (left, bytes) = (EphemeralsMax, ListBytesMax);
        json.WriteStartArray("znodes");
        foreach (var session in tree.EphemeralOwners())
            for (var slot = tree.FirstEphemeral(session); slot != Tree.None && left > 0; slot = tree.NextEphemeral(slot), left--)
                if ((bytes -= tree.PathOf(slot).Length + Math.Min(tree.DataOf(slot, out _).Length, SummaryBytesMax)) < 0)
                    left = 1;
                else if (access.MaySee(tree.PathOf(slot)))
                    WriteEphemeral(json, tree, slot);
        json.WriteEndArray();
        json.WriteBoolean("isComplete", left > 0);
    });

    /// <summary>Returns the connections of this member with their sessions.</summary>
    public static Page Sessions(Server server) => Page.Json(json =>
    {
        json.WriteStartArray("sessions");
        var listing = new SessionListing(json, ChildrenMax);
        server.Admin.ListConnections(listing);
        json.WriteEndArray();
        json.WriteBoolean("isComplete", !listing.IsFull);
    });

    /// <summary>Returns the state of the ensemble with its latest leaders.</summary>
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

    private static void WriteEphemeral(Utf8JsonWriter json, Tree tree, int slot)
    {
        var stat = tree.StatOf(slot);
        json.WriteStartObject();
        json.WriteString("path", tree.PathOf(slot));
        json.WriteString("session", stat.EphemeralOwner.ToString());
        json.WriteString("token", stat.Czxid.Value.ToString(CultureInfo.InvariantCulture));   // too large for a number of JavaScript
        json.WriteNumber("created", stat.Ctime);
        WriteData(json, tree.DataOf(slot, out _), SummaryBytesMax);
        json.WriteEndObject();
    }

    private static void WriteData(Utf8JsonWriter json, ReadOnlySpan<byte> data, int max)
    {
        var part = data[..Math.Min(data.Length, max)];
        // The cut may have split the last character.
        while (part.Length < data.Length && part.Length > 0 && (data[part.Length] & 0xC0) == 0x80)
            part = part[..^1];
        if (Utf8.IsValid(part))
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

    /// <summary>Returns the id of an entry, without the hash of a password.</summary>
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

    /// <summary>Writes the connections that have a session.</summary>
    private sealed class SessionListing(Utf8JsonWriter json, int max) : IAdminListing
    {
        private int _written;

        public bool IsFull => _written > max;

        public void Connection(in ConnectionView connection)
        {
            if (connection.Session == SessionId.None || ++_written > max)
                return;
            json.WriteStartObject();
            json.WriteString("id", connection.Session.ToString());
            json.WriteString("client", connection.Endpoint);
            json.WriteNumber("timeout", connection.TimeoutMilliseconds);
            json.WriteNumber("connected", connection.Established.Milliseconds);
            json.WriteEndObject();
        }
    }
}
