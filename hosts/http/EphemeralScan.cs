using System.Globalization;
using Quorate.Kernel.Scans;
using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>
/// A scan for ephemeral znodes. Siblings come oldest first, so a truncated list omits waiters rather than the lock holder.
/// </summary>
/// <param name="owner">The session whose ephemeral znodes to list, or null to list all that could be part of a lock or an election.</param>
/// <param name="search">A text that the path of a listed lock must contain, ignoring case.</param>
/// <param name="seesAll">Whether the caller may read every znode.</param>
internal sealed class EphemeralScan(SessionId? owner, string search, bool seesAll) : TreeScan("/", seesAll)
{
    private const int EphemeralsMax = 5000;
    private const int SummaryBytesMax = 1024;

    private readonly List<(byte[] Path, byte[] Data, Stat Stat, LockRole Role, int LockPathLength)> _found = [];
    private readonly LockPaths _locks = new();
    private readonly TextBuffer _lockPath = new();
    private int _count, _bytes;

    /// <inheritdoc/>
    protected override bool IsFull => _count > EphemeralsMax || _bytes > ZnodePages.ListBytesMax;

    /// <summary>Returns the result of the complete scan.</summary>
    public Page ToPage() => Page.Json(json =>
    {
        json.WriteStartArray("znodes");
        foreach (var (path, data, stat, role, lockPathLength) in _found)
        {
            json.WriteStartObject();
            json.WriteString("path", path);
            json.WriteString("session", stat.EphemeralOwner.ToString());
            // Write the fencing token as a string, because a zxid can be too large for a JavaScript number.
            json.WriteString("token", stat.Czxid.Value.ToString(CultureInfo.InvariantCulture));
            json.WriteNumber("created", stat.Ctime);
            json.WriteString("role", role.ToString());
            json.WriteString("lock", path.AsSpan(0, lockPathLength));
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
        var role = _locks.RoleOf(tree, slot, out var lockPath);
        // Filter before counting, so that registrations and other locks cannot fill the list and crowd out the wanted ones.
        if (owner is null && (role == LockRole.None || !_lockPath.Decode(lockPath).Contains(search, StringComparison.OrdinalIgnoreCase)))
            return path.Length + data.Length;
        var summary = ZnodePages.Beginning(data, SummaryBytesMax);
        _count++;
        _bytes += path.Length + lockPath.Length + summary.Length;
        if (!IsFull)
            _found.Add((path.ToArray(), summary.ToArray(), tree.StatOf(slot), role, lockPath.Length));
        return path.Length + data.Length;
    }
}
