using System.Globalization;
using Quorate.Kernel.Scans;
using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>
/// A scan for ephemeral znodes. Siblings come oldest first, so a truncated list omits waiters rather than the lock holder.
/// </summary>
/// <param name="owner">The session whose ephemeral znodes to list, or null to list all that could be part of a lock or an election.</param>
/// <param name="seesAll">Whether the caller may read every znode.</param>
internal sealed class EphemeralScan(SessionId? owner, bool seesAll) : TreeScan("/", seesAll)
{
    private const int EphemeralsMax = 5000;
    private const int SummaryBytesMax = 1024;

    private readonly List<(byte[] Path, byte[] Data, Stat Stat, bool IsInstance)> _found = [];
    private int _count, _bytes;

    /// <inheritdoc/>
    protected override bool IsFull => _count > EphemeralsMax || _bytes > ZnodePages.ListBytesMax;

    /// <summary>Returns the result of the complete scan.</summary>
    public Page ToPage() => Page.Json(json =>
    {
        json.WriteStartArray("znodes");
        foreach (var (path, data, stat, isInstance) in _found)
        {
            json.WriteStartObject();
            json.WriteString("path", path);
            json.WriteString("session", stat.EphemeralOwner.ToString());
            // Write the fencing token as a string, because a zxid can be too large for a JavaScript number.
            json.WriteString("token", stat.Czxid.Value.ToString(CultureInfo.InvariantCulture));
            json.WriteNumber("created", stat.Ctime);
            json.WriteBoolean("isInstance", isInstance);
            ZnodePages.WriteData(json, data);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteBoolean("hasHidden", HasHidden);
        json.WriteBoolean("isComplete", !IsFull);
    });

    /// <inheritdoc/>
    protected override int Visit(Tree tree, int slot, SubtreeTotals totals)
    {
        var session = tree.ZnodeOf(slot).EphemeralOwner;
        if (session == SessionId.None || (owner is not null && session != owner))
            return 0;
        var path = tree.PathOf(slot);
        var data = tree.DataOf(slot, out _);
        var isInstance = RegistryPaths.LooksLikeInstance(tree, slot);
        // When listing locks, skip service discovery registrations. Otherwise a large registry would fill the list and crowd out the locks.
        var couldBeLock = !isInstance || tree.IsContender(slot) || tree.ChildCountOf(tree.ParentOf(slot)) == 1;
        if (owner is null && !couldBeLock)
            return path.Length + data.Length;
        var summary = ZnodePages.Beginning(data, SummaryBytesMax);
        _count++;
        _bytes += path.Length + summary.Length;
        if (!IsFull)
            _found.Add((path.ToArray(), summary.ToArray(), tree.StatOf(slot), isInstance));
        return path.Length + data.Length;
    }
}
