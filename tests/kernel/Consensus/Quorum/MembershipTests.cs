using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;

namespace Quorate.Tests.Consensus;

public class MembershipTests
{
    private static readonly Gen<Member> Anyone =
        Gen.Select(Gen.Byte[1, 255], Gen.String[Gen.Char['!', 'z'], 0, 20], Gen.String[Gen.Char['à', 'ö'], 0, 10], Gen.ULong)
            .Select((id, peer, client, diskId) => new Member(new(id), peer, client, diskId));

    private static readonly Gen<(Member[] Voters, Member[] Observers)> Everyone =
        Gen.Select(Anyone.Array[0, 12], Gen.Int[0, 12]).Select((all, voters) =>
        {
            var distinct = all.DistinctBy(member => member.Id).ToArray();
            voters = Math.Min(voters, distinct.Length);
            return (distinct[..voters], distinct[voters..]);
        });

    [Fact]
    public void A_membership_survives_encoding() => Everyone.Sample((voters, observers) =>
    {
        var membership = new Membership(voters, observers);
        var decoded = Membership.Decode(membership.Encode());
        Assert.Equal(membership, decoded);
        Assert.Equal(membership.GetHashCode(), decoded.GetHashCode());
        Assert.Equal(voters.OrderBy(member => member.Id.Value), decoded.Voters);
        Assert.Equal(observers.OrderBy(member => member.Id.Value), decoded.Observers);
    });

    [Fact]
    public void Membership_encoding_does_not_depend_on_the_order_of_the_members() => Everyone.Sample((voters, observers) =>
    {
        var backwards = new Membership(voters.AsEnumerable().Reverse().ToArray(), observers.AsEnumerable().Reverse().ToArray());
        Assert.Equal(new Membership(voters, observers).Encode(), backwards.Encode());
        Assert.Equal(new Membership(voters, observers), backwards);
    });

    [Fact]
    public void Any_difference_makes_memberships_unequal()
    {
        var one = new Membership([NewMember(1), NewMember(2)], [NewMember(3)]);
        Assert.NotEqual(one, new([NewMember(1)], [NewMember(3)]));
        Assert.NotEqual(one, new([NewMember(1), NewMember(2)], []));
        Assert.NotEqual(one, new([NewMember(1), NewMember(2), NewMember(3)], []));
        Assert.NotEqual(one, new([NewMember(1), NewMember(2) with { PeerAddress = "elsewhere" }], [NewMember(3)]));
        Assert.NotEqual(one, new([NewMember(1), NewMember(2)], [NewMember(3) with { ClientAddress = "elsewhere" }]));
        Assert.False(one.Equals(null));
    }

    [Fact]
    public void Membership_encoding_matches_the_documented_byte_layout() =>
        Assert.Equal("02 02 00 02 01 0500000000000000 0300 61 3A 31 0100 63 07 06 0000000000000000 0000 0000".Replace(
            " ", "", StringComparison.Ordinal),
            Convert.ToHexString(new Membership([new(new(2), "a:1", "c", 5)], [new(new(7))], [new(new(7))]).Encode()));

    [Fact]
    public void An_ensemble_of_one_has_a_sole_voter()
    {
        var alone = Membership.Of(new(4), diskId: 9);
        Assert.True(alone.IsSoleVoter(new(4), diskId: 9));
        Assert.False(alone.IsSoleVoter(new(5), diskId: 9));
        Assert.False(new Membership([NewMember(4), NewMember(5)], []).IsSoleVoter(new(4), NewMember(4).DiskId));
        Assert.False(new Membership([NewMember(4)], [NewMember(5)]).IsSoleVoter(new(5), NewMember(5).DiskId));
        Assert.False(Membership.Empty.IsSoleVoter(new(4), diskId: 0));
        Assert.Equal("4", alone.ToString());
    }

    [Fact]
    public void A_member_is_identified_by_its_id_and_its_disk()
    {
        var alone = Membership.Of(new(4), diskId: 9);
        Assert.False(alone.IsSoleVoter(new(4), diskId: 8));
        Assert.False(alone.IsAlone(new(4), diskId: 8));
        Assert.False(alone.Includes(new(4), diskId: 8));
        Assert.True(alone.Includes(new(4), diskId: 9));
    }

    /// <summary>
    /// Checks every change between memberships of up to three servers, where each server has one of two disk ids, or none yet.
    /// </summary>
    [Fact]
    public void Quorums_of_consecutive_memberships_always_intersect_in_a_member_with_the_same_disk_id()
    {
        var all = Enumerable.Range(1, 63).Select(Numbered).ToArray();
        foreach (var before in all)
            foreach (var after in all.Where(before.MayBecome))
            {
                var joint = before.EnterJoint(after);
                Assert.True(AlwaysMeet(before, joint), $"{Text(before)}, then {Text(joint)}");
                Assert.True(AlwaysMeet(joint, after), $"{Text(joint)}, then {Text(after)}");
            }
        foreach (var before in all)
            foreach (var disk in (ulong[])[1, 2])
                Assert.True(AlwaysMeet(before, before.WithDiskIds(_ => disk)), Text(before));
    }

    /// <summary>Decodes a membership from two bits per server: 0 means absent, 1 and 2 are disk ids, and 3 means no disk id.</summary>
    private static Membership Numbered(int number) => new(
        [.. Enumerable.Range(0, 3).Select(place => (Id: place + 1, Disk: number >> (2 * place) & 3)).Where(member => member.Disk != 0)
            .Select(member => new Member(new((byte)member.Id), DiskId: member.Disk == 3 ? 0 : (ulong)member.Disk))], []);

    /// <summary>
    /// Whether every quorum of the first membership intersects every quorum of the second, in a member with the same server id and disk id.
    /// </summary>
    private static bool AlwaysMeet(Membership one, Membership other) =>
        !Enumerable.Range(0, 64).Any(disks => IsMajority(one, disks) && IsMajority(other, 63 - disks));

    private static bool IsMajority(Membership membership, int disks)
    {
        bool Has(Member voter) => voter.DiskId != 0 && (disks >> (2 * (voter.Id.Value - 1) + (int)voter.DiskId - 1) & 1) != 0;
        return membership.Voters.Count(Has) >= Quorum.Majority(membership.Voters.Count)
            && (!membership.IsJoint || membership.Outgoing.Count(Has) >= Quorum.Majority(membership.Outgoing.Count));
    }

    private static string Text(Membership membership) =>
        string.Join(' ', membership.Members.Select(member => $"{member.Id}:{member.DiskId}"));

    [Fact]
    public void Observers_are_members_without_a_vote()
    {
        var membership = new Membership([NewMember(2), NewMember(1)], [NewMember(9), NewMember(5)]);
        Assert.True(membership.IsVoter(new(2)));
        Assert.False(membership.IsVoter(new(9)));
        Assert.Equal(NewMember(9), membership.Find(new(9)));
        Assert.Null(membership.Find(new(3)));
        Assert.Equal("1 2 (5) (9)", membership.ToString());
    }

    [Fact]
    public void Duplicate_and_too_many_members_are_refused()
    {
        Assert.Throws<BrokenInvariantException>(() => new Membership([NewMember(1), NewMember(1)], []));
        Assert.Throws<BrokenInvariantException>(() => new Membership([NewMember(1)], [NewMember(1)]));
        Assert.Throws<BrokenInvariantException>(() => new Membership([NewMember(0)], []));
        Assert.Throws<BrokenInvariantException>(() => new Membership(Voters(Quorum.VotersMax + 1), []));
        Assert.Throws<BrokenInvariantException>(() => new Membership([new(new(1), new string('x', Membership.BytesMax))], []));
        Assert.Equal(Quorum.VotersMax, new Membership(Voters(Quorum.VotersMax), []).Voters.Count);
    }

    [Fact]
    public void Membership_decoding_rejects_truncated_input_and_trailing_bytes()
    {
        var bytes = new Membership([NewMember(1), NewMember(2)], [NewMember(3)]).Encode();
        for (var length = 0; length < bytes.Length; length++)
            Assert.False(Membership.TryDecode(bytes.AsSpan(0, length), out _));
        Assert.False(Membership.TryDecode([.. bytes, 0], out _));
    }

    [Fact]
    public void Any_bytes_that_decode_as_a_membership_encode_back_identically() =>
        Gen.Select(Everyone, Gen.Int[0, 400], Gen.Byte, Gen.Byte.Array[0, 40]).Sample((everyone, at, value, random) =>
        {
            var bytes = new Membership(everyone.Voters, everyone.Observers).Encode();
            bytes[at % bytes.Length] = value;
            foreach (var candidate in (ReadOnlySpan<byte[]>)[bytes, random])
                if (Membership.TryDecode(candidate, out var membership))
                    Assert.Equal(candidate, membership.Encode());
        }, iter: 2000);

    private static Member[] Voters(int count) => Enumerable.Range(1, count).Select(id => NewMember((byte)id)).ToArray();

    private static Member NewMember(byte id) => new(new(id), $"10.0.0.{id}:2888:3888", $"10.0.0.{id}:2181");
}
