namespace Quorate.Kernel.StateMachine;

internal sealed partial class Machine
{
    /// <summary>Checks the session table. The tree is left to <see cref="CheckContent"/>.</summary>
    public void CheckInvariants() => Sessions.CheckInvariants();

    /// <summary>Checks the tree and recomputes all digests, which reads every stored byte.</summary>
    public void CheckContent()
    {
        Tree.CheckInvariants();
        Tree.Acls.CheckSizes();
        Sessions.CheckDigest();
        _members.CheckDigest();
        Invariant.Holds(_limitsDigest == _limits.Digest);
    }
}
