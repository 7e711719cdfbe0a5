namespace Quorate.Hosts.Embedded;

/// <summary>The progress of a rolling upgrade to a new format version.</summary>
/// <param name="Format">The format version that the cluster currently uses.</param>
/// <param name="NewestFormat">The newest format version that any member supports.</param>
/// <param name="Obstacles">Why the cluster cannot switch to the newest version now; empty if it can, or already has.</param>
/// <param name="Members">The versions of each member.</param>
internal sealed record UpgradeStatus(uint Format, uint NewestFormat, IReadOnlyList<string> Obstacles, IReadOnlyList<MemberFormats> Members)
{
    public bool IsCommitted => Format >= NewestFormat;

    /// <summary>
    /// Whether the responding members differ in the newest format version that they support, because they run different releases.
    /// </summary>
    public bool IsMixed => Members.Any(member => member.NewestFormat < NewestFormat);
}

/// <summary>The format versions of a member.</summary>
/// <param name="Id">The id of the member.</param>
/// <param name="Format">The version that its disk has recorded; null if it did not answer.</param>
/// <param name="NewestFormat">The newest version that it supports; null if it did not answer.</param>
internal sealed record MemberFormats(int Id, uint? Format, uint? NewestFormat);
