namespace Quorate.Kernel.StateMachine;

internal sealed partial class ProposalSequences
{
    public void CheckDigest()
    {
        var digest = Digest.Empty;
        for (var member = 0; member < _members.Length; member++)
            digest += Contribution(new((byte)member), _members[member]);
        Invariant.Holds(digest == Digest);
    }
}
