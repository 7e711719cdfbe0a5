namespace Quorate.Simulation.Checking;

/// <summary>Checks that members that have applied the same entry have the same zxid and the same digest of the tree.</summary>
internal sealed class TreeAgreement : Checker
{
    // by index; empty at 0 and where no member was observed
    private readonly List<(Zxid Zxid, Digest Digest, ServerId First)> _states = [default];

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _states.Clear();

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry) => Compare(member, entry.Index, entry.Zxid, entry.Digest);

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) => Compare(member, index, zxid, digest);

    private void Compare(ServerId member, LogIndex index, Zxid zxid, Digest digest)
    {
        while ((ulong)_states.Count <= index.Value)
            _states.Add(default);
        ref var state = ref CollectionsMarshal.AsSpan(_states)[(int)index.Value];
        if (state.First == default)
            state = (zxid, digest, member);
        var (knownZxid, knownDigest, first) = state;
        if (knownZxid != zxid)
            Report($"After entry {index} member {first} is at zxid {knownZxid} and member {member} at {zxid}.");
        else if (knownDigest != digest)
            Report($"After entry {index} (zxid {zxid}) the state of member {first} has digest {knownDigest} "
                + $"and that of member {member} {digest}.");
    }
}
