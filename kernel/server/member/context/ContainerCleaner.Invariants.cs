namespace Quorate.Kernel.Members;

internal sealed partial class ContainerCleaner
{
    public void CheckInvariants(int unappliedDeletions)
    {
        Invariant.Holds(_unapplied == unappliedDeletions && _credit >= 0);
        Invariant.Holds((_emptied.Count == 0) == (_emptiedBytes == 0));
        Invariant.Holds(_visitedInBatch <= Portion);
    }
}
