namespace Quorate.Simulation.Checking;

/// <summary>Checks that members that have applied the same entry have the same zxid and the same digest of the tree.</summary>
/// <param name="zooKeeper">
/// The ZooKeeper that the members import from, or null. A fuzzy ZooKeeper snapshot can lack a znode that a later transaction deletes, which
/// an importer cannot detect without ZooKeeper's digest. So tree digests are not compared at the zxids that such a snapshot spans.
/// </param>
internal sealed class TreeAgreement(ZooKeeperEnsemble? zooKeeper = null) : Checker
{
    private readonly Dictionary<LogIndex, (Zxid Zxid, Digest Digest, ServerId First)> _states = [];

    /// <summary>
    /// The first index at which the members' states are compared. Before it, states imported from different ZooKeeper servers may differ.
    /// </summary>
    public LogIndex From { get; set; }

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _states.Clear();

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry) => Compare(member, entry.Index, entry.Zxid, entry.Digest);

    /// <inheritdoc/>
    public override void Imported(ServerId member, LogIndex index, Zxid zxid, Digest digest) => Compare(member, index, zxid, digest);

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) => Compare(member, index, zxid, digest);

    private void Compare(ServerId member, LogIndex index, Zxid zxid, Digest digest)
    {
        if (index < From)
            return;
        ref var state = ref CollectionsMarshal.GetValueRefOrAddDefault(_states, index, out var isKnown);
        if (!isKnown)
            state = (zxid, digest, member);
        var (knownZxid, knownDigest, first) = state;
        if (knownZxid != zxid)
            Report($"After entry {index} member {first} is at zxid {knownZxid} and member {member} at {zxid}.");
        else if (knownDigest != digest && zooKeeper?.IsFuzzyAt(zxid) != true)
            Report($"After entry {index} (zxid {zxid}) the state of member {first} has digest {knownDigest} "
                + $"and that of member {member} {digest}.");
    }
}
