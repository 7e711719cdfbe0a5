namespace Quorate.Hosts.Embedded;

/// <summary>The progress of an upgrade.</summary>
/// <param name="Format">The format version that the ensemble has committed.</param>
/// <param name="NewestFormat">The newest format version that a member supports.</param>
/// <param name="Obstacles">Why that version cannot be committed now; none if it is committed.</param>
/// <param name="Members">The versions of each member.</param>
internal sealed record UpgradeStatus(uint Format, uint NewestFormat, IReadOnlyList<string> Obstacles, IReadOnlyList<MemberFormats> Members)
{
    public bool IsCommitted => Format >= NewestFormat;

    /// <summary>Whether the members that answered support different versions.</summary>
    public bool IsMixed => Members.Any(member => member.NewestFormat < NewestFormat);
}

/// <summary>The format versions of a member.</summary>
/// <param name="Id">The id of the member.</param>
/// <param name="Format">The version that its disk has recorded; null if it did not answer.</param>
/// <param name="NewestFormat">The newest version that it supports; null if it did not answer.</param>
internal sealed record MemberFormats(int Id, uint? Format, uint? NewestFormat);
